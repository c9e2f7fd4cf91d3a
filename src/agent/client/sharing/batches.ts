/** Identical reads that arrive in one turn of the event loop share one upstream request, which is sent after that turn. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Read } from './read.ts'
import type { Group, Reader } from './reader.ts'
import type { Question } from './recent-bodies.ts'

export interface BatchTransport {
  ask(question: Question): Promise<ApiReply>
  /** Passes the reply to the readers. `cancellation` belongs to the upstream request. */
  answer(readers: readonly Reader[], reply: ApiReply, cancellation: Cancellation): void
}

class Batch implements Group, Question {
  readonly read: Read
  readonly query: string
  readonly cancellation = new Cancellation()
  readonly readers = new Set<Reader>()
  isSent = false

  constructor(read: Read) {
    this.read = read
    this.query = read.query
  }

  isShared(): boolean {
    return this.readers.size > 1
  }

  remove(reader: Reader): void {
    this.readers.delete(reader)
    if (this.isSent && this.readers.size === 0) this.cancellation.cancel()
  }
}

export class Batches {
  readonly #asker: BatchTransport
  readonly #clock: Clock
  /** The open batches by key. A batch is removed before its upstream request is sent, so no reader can join it later. */
  #open = new Map<string, Batch>()

  constructor(asker: BatchTransport, clock: Clock) {
    this.#asker = asker
    this.#clock = clock
  }

  /** The reader gets the current result, even if its read is a blocking query. */
  add(reader: Reader): void {
    const { read } = reader
    if (this.#open.size === 0) this.#clock.soon(this.#sendAll)
    let batch = this.#open.get(read.key)
    if (!batch) this.#open.set(read.key, (batch = new Batch(read)))
    batch.readers.add(reader)
    reader.group = batch
  }

  readonly #sendAll = (): void => {
    const batches = this.#open
    this.#open = new Map()
    for (const batch of batches.values()) {
      if (batch.readers.size === 0) continue
      batch.isSent = true
      void this.#asker
        .ask(batch)
        .then((reply) => this.#asker.answer([...batch.readers], reply, batch.cancellation))
    }
  }
}
