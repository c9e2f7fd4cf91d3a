/** The cache of a client agent with its own connection. It has the product's link, forwarder and stream, but keeps no rows. */
import { Forwarder } from '../src/agent/client/forwarder.ts'
import { AgentLink } from '../src/agent/link/index.ts'
import type { ClusterChoice } from '../src/agent/client/cluster/choice.ts'
import { systemClock as clock } from '../src/agent/system-clock.ts'
import { silentLogger as log } from '../src/base/logger.ts'
import { silentMetrics as metrics } from '../src/base/metrics.ts'
import type { Random } from '../src/base/random.ts'
import { Entry, type Contact } from '../src/features/cache/client/entry.ts'
import { Stream, type StreamOwner } from '../src/features/cache/client/stream.ts'
import type { Change, Head, Subject } from '../src/features/cache/protocol.ts'
import { plainText } from '../src/rpc/credentials.ts'
import { classified } from '../test/support/routes.ts'

/** The defaults of a client agent. */
const settings = {
  holdMs: 7_000,
  rebalanceMs: 120_000,
  raftMultiplier: 1,
  defaultWaitMs: 300_000,
  answerMs: 60_000,
  rate: () => ({ perSecond: Infinity, burst: 0 }),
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
  readonly secret = ''
  readonly #link = new AgentLink({ log, datacenter: 'dc1', credentials: plainText })
  readonly #entries: ReadonlyMap<Subject, TimedEntry>
  readonly #stream: Stream

  /** Without gossip, the servers at `addresses` always count as alive. */
  constructor(subjects: readonly Subject[], addresses: readonly string[], random: Random) {
    const members = addresses.map((address) => ({ id: address, node: address, address, status: 'alive' }))
    const servers = { alive: () => members } as unknown as ClusterChoice
    const parts = { link: this.#link, servers, clock, random, log, metrics, elsewhere: () => undefined }
    this.#stream = new Stream({ ask: classified(new Forwarder(parts, settings).handle), clock, random }, this)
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
