/** The cache of a client agent. It has the product's stream, but keeps no rows. */
import { systemClock as clock } from '../src/agent/system-clock.ts'
import type { Random } from '../src/base/random.ts'
import { Entry, type Contact } from '../src/features/cache/client/entry.ts'
import { Stream, type StreamOwner } from '../src/features/cache/client/stream.ts'
import { confirmMsMax, type Change, type Head, type Subject } from '../src/features/cache/protocol.ts'
import type { ApiHandler } from '../src/ports/request.ts'
import type { SimulatedLink } from './simulated-link.ts'

const [editsStart, editsEnd] = [Buffer.from(',"edits":['), Buffer.from(']}}\n')]

/** Cuts the rows out of a stream's changes. Parsing them would be most of the simulator's work in a storm. */
function editCutter(): (chunk: Buffer) => Buffer {
  let isInEdits = false
  return (chunk) => {
    const kept: Buffer[] = []
    for (let at = 0; at < chunk.length; isInEdits = !isInEdits) {
      const found = chunk.indexOf(isInEdits ? '\n' : editsStart, at)
      if (found < 0) {
        if (!isInEdits) kept.push(chunk.subarray(at))
        break
      }
      const end = found + (isInEdits ? 1 : editsStart.length)
      kept.push(isInEdits ? editsEnd : chunk.subarray(at, end))
      at = end
    }
    return kept.length === 1 ? (kept[0] as Buffer) : Buffer.concat(kept)
  }
}

function withoutEdits(ask: ApiHandler): ApiHandler {
  async function* cut(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const cutEdits = editCutter()
    for await (const chunk of stream) yield cutEdits(chunk)
  }
  return async (request) => {
    const reply = await ask(request)
    return reply.stream ? { ...reply, stream: cut(reply.stream) } : reply
  }
}

class TimedEntry extends Entry {
  /** Each index that arrived, and when. */
  readonly indexes: number[] = []
  readonly timesMs: number[] = []
  /** When a server first confirmed its current stream. */
  resumedAtMs = -Infinity
  #lastContact: Contact | undefined

  override apply(change: Omit<Change, 'subject'>, head: Head): void {
    super.apply({ ...change, edits: [] }, head)
    this.indexes.push(change.index)
    this.timesMs.push(performance.now())
  }

  /** Each stream gives its entries a new contact, and then wakes them. */
  override wake(): void {
    if (this.contact !== this.#lastContact) this.resumedAtMs = performance.now()
    this.#lastContact = this.contact
  }
}

export class SimulatedHost implements StreamOwner {
  readonly secret: string
  readonly #link: SimulatedLink
  readonly #entries: ReadonlyMap<Subject, TimedEntry>
  readonly #stream: Stream

  constructor(subjects: readonly Subject[], link: SimulatedLink, random: Random, secret = '') {
    this.secret = secret
    this.#link = link
    this.#stream = new Stream(
      { ask: withoutEdits(link.ask), clock, random, offer: { ms: confirmMsMax } },
      this,
    )
    this.#entries = new Map(subjects.map((subject) => [subject, new TimedEntry(subject, clock.nowMs())]))
    for (const entry of this.#entries.values()) this.#stream.entries.add(entry)
  }

  /** The host has every write up to this position of the log. */
  get position(): number {
    return this.#first.contact?.position ?? 0
  }

  get resumedAtMs(): number {
    return this.#first.resumedAtMs
  }

  /** The number of lists and changes that have arrived. */
  get updates(): number {
    return [...this.#entries.values()].reduce((sum, { indexes }) => sum + indexes.length, 0)
  }

  /** All entries share the stream, and so its contact. */
  get #first(): TimedEntry {
    return this.#entries.values().next().value as TimedEntry
  }

  start(): void {
    this.#stream.reopen()
  }

  /** Call it once a second. */
  tick(): void {
    this.#stream.tick(clock.nowMs())
  }

  stop(): void {
    this.#stream.stop()
    this.#link.close()
  }

  isConfirmedSince(atMs: number): boolean {
    return !this.#stream.isDown && (this.#first.contact?.heardAtMs ?? -Infinity) >= atMs
  }

  /** Undefined if the host does not follow the subject. Throws if it has missed the change. */
  learnedAtMs(subject: Subject, index: number): number | undefined {
    const entry = this.#entries.get(subject)
    if (!entry) return undefined
    const at = entry.indexes.findIndex((each) => each >= index)
    if (at < 0) throw new Error(`a host has ${subject} at index ${entry.indexes.at(-1)}, and lacks ${index}`)
    return entry.timesMs[at]
  }

  onRefusal(): void {
    throw new Error('the servers refuse the token of the cache')
  }

  onHead(): void {}
  onChange(): void {}
  onFailure(): void {}
}
