/** Sends the messages of one turn of the event loop to another thread, as one text and one block of bytes. */
import { ownBytes } from '../../../base/own-bytes.ts'
import { gzipBytesMin } from '../compression.ts'

/** Cloning objects is slow, and a cloned `Buffer` copies its entire backing store. */
export type Batch = readonly [rows: string, block?: ArrayBuffer]

type Post = (batch: Batch) => void

/**
 * `length` is the number of the row's bytes in the block. A body with a `shared` number is only included the first time. An empty row
 * means that the shared bodies are no longer needed.
 */
type Row<Message> = readonly [message: Message, length: number, shared?: number] | readonly []

const noBytes = Buffer.alloc(0)
const sharedBytesMax = 32 * 1_048_576
/** After this time without a shared body, the other thread frees its copies. */
const sharedMs = 5_000
/** From this length on, a body that arrives again is not copied while slow clients still hold the earlier copy. */
const trackedBytesMin = 65_536

export class Sender<Message> {
  /** The number of batches sent. */
  batches = 0
  readonly #post: Post
  #rows: Row<Message>[] = []
  #bodies: Buffer[] = []
  readonly #numbers = new WeakMap<Buffer, number>()
  /** The bodies that the other thread has now. */
  readonly #shared = new Set<number>()
  #sharedCount = 0
  #sharedBytes = 0
  /** The last batch that had a shared body. */
  #sharingBatch = -1
  #idle: NodeJS.Timeout | undefined

  constructor(post: Post) {
    this.#post = post
  }

  send(message: Message, bytes: Buffer = noBytes): void {
    this.#add([message, bytes.length], bytes)
  }

  /**
   * For a body that never changes. Thousands of blocking queries may get the same one, and the other thread copies and
   * compresses it once.
   */
  share(message: Message, body: Buffer): void {
    if (body.length < gzipBytesMin) return this.send(message, body)
    this.#idle = this.#idle?.refresh() ?? setTimeout(() => this.#forget(), sharedMs).unref()
    const number = this.#numbers.get(body) ?? ++this.#sharedCount
    const addedBytes = this.#shared.has(number) ? 0 : body.length
    // Not within a batch, which could otherwise have a body once for each of its readers.
    if (this.#sharingBatch !== this.batches && this.#sharedBytes + addedBytes > sharedBytesMax) this.#forget()
    this.#sharingBatch = this.batches
    if (this.#shared.has(number)) return this.#add([message, 0, number])
    this.#numbers.set(body, number)
    this.#shared.add(number)
    this.#sharedBytes += body.length
    this.#add([message, body.length, number], body)
  }

  readonly flush = (): void => {
    const [rows, bodies] = [this.#rows, this.#bodies]
    if (rows.length === 0) return
    this.#rows = []
    this.#bodies = []
    this.batches++
    if (bodies.length === 0) return this.#post([JSON.stringify(rows)])
    const block = Buffer.allocUnsafeSlow(bodies.reduce((sum, { length }) => sum + length, 0))
    let at = 0
    for (const body of bodies) at += body.copy(block, at)
    // Cloned, because a transferred block counts as memory of this thread until the other one collects its garbage.
    this.#post([JSON.stringify(rows), block.buffer])
  }

  #add(row: Row<Message>, bytes: Buffer = noBytes): void {
    if (bytes.length > 0) this.#bodies.push(bytes)
    if (this.#rows.push(row) === 1) setImmediate(this.flush)
  }

  #forget(): void {
    this.#shared.clear()
    this.#sharedBytes = 0
    this.#add([])
  }
}

/** Returns a function that reads the batches of one sender. Short bodies are slices of their block, so copy them before storing them. */
export function receiver<Message>(take: (message: Message, bytes: Buffer) => void): (batch: Batch) => void {
  const shared = new Map<number, Buffer>()
  const copies = new Map<number, WeakRef<Buffer>>()
  const collected = new FinalizationRegistry<number>((number) => {
    if (!copies.get(number)?.deref()) copies.delete(number)
  })
  const copyOf = (number: number, bytes: Buffer): Buffer => {
    if (bytes.length < trackedBytesMin) return ownBytes(bytes)
    const known = copies.get(number)?.deref()
    if (known) return known
    const copy = ownBytes(bytes)
    copies.set(number, new WeakRef(copy))
    collected.register(copy, number)
    return copy
  }
  return ([rows, block]) => {
    let at = 0
    for (const row of JSON.parse(rows) as Row<Message>[]) {
      if (row.length === 0) {
        shared.clear()
        continue
      }
      const [message, length, number] = row
      const bytes = block && length > 0 ? Buffer.from(block, at, length) : noBytes
      at += length
      if (number !== undefined && length > 0) shared.set(number, copyOf(number, bytes))
      take(message, number === undefined ? bytes : (shared.get(number) as Buffer))
    }
  }
}
