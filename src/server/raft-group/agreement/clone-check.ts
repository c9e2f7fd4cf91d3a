/**
 * A clone of a server's machine has the same ID. Leaders send their entries to only one of the two, and the other would serve stale reads
 * from its old data forever.
 */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { poll } from '../../../base/poll.ts'
import type { Stop } from '../../../base/stop.ts'
import type { RaftServer } from '../../../raft/index.ts'
import type { Peers, Report } from './peers.ts'

const lookEveryMs = 2_000
/** Gossip learns the new address of a moved server within this time. */
const movedMs = 60_000

interface CloneCheckParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly peers: Pick<Peers, 'ask' | 'process'>
  readonly clock: Clock
  /** Where others reach this server. */
  readonly address: string
}

export class CloneCheck {
  readonly stop: Stop
  readonly #parts: CloneCheckParts
  /** The address of the server that has taken this server's place. */
  #twin: string | undefined
  /** The server started at a different address than the Raft group has for it, so it has either moved or been cloned. */
  #isUndecided: boolean
  /** Since when servers with a leader have reported this ID at another address. */
  #elsewhereSinceMs: number | undefined

  constructor(parts: CloneCheckParts) {
    this.#parts = parts
    this.#isUndecided = (this.#knownAddress ?? parts.address) !== parts.address
    this.stop = poll(parts.clock, lookEveryMs, () => this.#decide(), this.#isUndecided ? 0 : lookEveryMs)
  }

  /** True while this server must not serve its state. */
  get isOutside(): boolean {
    return this.#isUndecided || this.#twin !== undefined
  }

  conditions(): readonly Condition[] {
    if (this.#twin === undefined) return []
    const message =
      `the server at ${this.#twin} has the node ID of this one and its place in the cluster, so this one serves ` +
      'nothing from its old data; stop it, or move its data directory aside and start it with a name of its own'
    return [{ code: 'cloned', message }]
  }

  /** The data here does not become current when the twin stops, so only contact with a leader clears the condition. */
  async #decide(): Promise<void> {
    const hasLeader = (): boolean => this.#parts.raft.status().leader !== undefined
    if (!hasLeader()) this.#twin ??= await this.#findDuplicate()
    // The clone of a single server is its own leader; see `CopyCheck`.
    if (hasLeader()) this.#twin = this.#elsewhereSinceMs = undefined
    this.#isUndecided = false
  }

  async #findDuplicate(): Promise<string | undefined> {
    const { raft, peers, clock, address: own } = this.#parts
    const { id: self, configuration } = raft.status()
    const known = this.#knownAddress ?? own
    if (known !== own && (await this.#duplicateAt(known))) return known
    // Servers that are gone must not delay the responses of a server that has moved.
    this.#isUndecided = false
    const others = configuration.servers.filter(({ id }) => id !== self)
    const reports = await Promise.all(others.map(({ id, address }) => peers.ask(id, address)))
    for (const address of new Set(reports.map((report) => report?.askerAddress ?? own))) {
      if (address !== own && (await this.#duplicateAt(address))?.hasLeader) return address
    }
    // The twin may be unreachable.
    const elsewhere = reports.find(
      (report) => report?.hasLeader && (report.askerAddress ?? own) !== own,
    )?.askerAddress
    this.#elsewhereSinceMs = elsewhere === undefined ? undefined : (this.#elsewhereSinceMs ?? clock.nowMs())
    return clock.nowMs() >= (this.#elsewhereSinceMs ?? Infinity) + movedMs ? elsewhere : undefined
  }

  async #duplicateAt(address: string): Promise<Report | undefined> {
    const { raft, peers } = this.#parts
    const report = await peers.ask(raft.status().id, address)
    return report?.process === peers.process ? undefined : report
  }

  get #knownAddress(): string | undefined {
    const { id, configuration } = this.#parts.raft.status()
    return configuration.servers.find((server) => server.id === id)?.address
  }
}
