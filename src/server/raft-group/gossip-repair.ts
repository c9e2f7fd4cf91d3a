/** Raft and gossip each have a list of the servers. This module detects and repairs differences between them. */
import type { Joiner, Missing } from '../../agent/membership/joiner.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { formatAddress, parseAddress } from '../../base/address.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { RaftServer, Server } from '../../raft/index.ts'
import { canWork } from './raft-members.ts'

interface RepairParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly servers: Pick<ServerDirectory, 'byId' | 'nameOf'>
  readonly pool: GossipPool
  readonly clock: Clock
  readonly joiner: Pick<Joiner, 'add' | 'update'>
}

const lookEveryMs = 1_000
/** After a start or a network partition, gossip catches up with Raft in less time. */
const graceMs = 10_000
/** Once it has the servers again, gossip needs a moment for the other members. */
const settleMs = 5_000
/** Without a leader for this long, a server may have been cut off while it began to suspect others. */
const isolationMs = 4_000

export class GossipRepair {
  readonly #parts: RepairParts
  /** The voters that gossip lacks, and since when. */
  #missingSinceMs: ReadonlyMap<string, number> = new Map()
  /** When gossip was last found to have, and to lack, a majority of the voters. */
  #agreedAtMs: number
  #disagreedAtMs = Number.NEGATIVE_INFINITY
  #hasHandedOver = false
  #wasLeadingBlind = false
  #leaderSeenAtMs: number | undefined

  constructor(parts: RepairParts) {
    this.#parts = parts
    this.#agreedAtMs = parts.clock.nowMs()
  }

  start(): Stop {
    const look = (): void => {
      cancel = this.#parts.clock.after(lookEveryMs, look)
      this.#parts.joiner.update()
      this.#compare()
      this.#syncAfterIsolation()
      this.#syncWithFollowers()
    }
    let cancel = this.#parts.clock.after(lookEveryMs, look)
    return stopAll([() => cancel(), this.#parts.joiner.add(() => this.#missingVoters())])
  }

  /** A leader is in contact with a majority of the voters. If its gossip pool is not, gossip is not evidence that any node has failed. */
  readonly isGossipReliable = (): boolean =>
    this.#seesMajority() && this.#parts.clock.nowMs() >= this.#disagreedAtMs + settleMs

  /** Whether the leader should hand over now. Only once until gossip has recovered, because the successor may see no more. */
  takeHandover(): boolean {
    if (this.#hasHandedOver || !this.#isBlindLeader()) return false
    return (this.#hasHandedOver = true)
  }

  conditions(): readonly Condition[] {
    if (!this.#isBlindLeader()) return []
    const { servers } = this.#parts
    const unseen = this.#voters().filter(({ id }) => !this.#isSeen(id))
    const names = unseen.map(({ id, address }) => servers.nameOf(id) ?? address).join(', ')
    const problem = `this server is the leader, but its gossip pool does not list ${names} as alive, so it marks no node as failed`
    const remedy =
      'check the gossip port (8301, UDP and TCP) and the gossip key, or run proconsul join ADDRESS here'
    return [{ code: 'gossip-lacks-voters', message: `${problem}; ${remedy}` }]
  }

  #voters(): readonly Server[] {
    const { id: self, configuration } = this.#parts.raft.status()
    const isMember = configuration.servers.some(({ id }) => id === self)
    return isMember ? configuration.servers.filter(({ voter }) => voter) : []
  }

  readonly #isSeen = (id: string): boolean => {
    const status = this.#parts.servers.byId(id)?.status
    // A server that leaves is still in the group for a moment.
    return status !== undefined && status !== 'failed'
  }

  #seesMajority(): boolean {
    return canWork(this.#parts.raft.status().configuration, this.#isSeen)
  }

  #isBlindLeader(): boolean {
    const { raft, clock } = this.#parts
    return (
      raft.status().role === 'leader' && !this.#seesMajority() && clock.nowMs() - this.#agreedAtMs >= graceMs
    )
  }

  /** Gossip itself retries failed members, but not those that it has reaped. */
  #missingVoters(): readonly Missing[] {
    const { servers, pool, clock } = this.#parts
    const nowMs = clock.nowMs()
    const lacking = this.#voters().filter(({ id }) => !servers.byId(id))
    const sinceMs = (id: string): number => this.#missingSinceMs.get(id) ?? nowMs
    this.#missingSinceMs = new Map(lacking.map(({ id }) => [id, sinceMs(id)]))
    return lacking.flatMap(({ id, address }) => {
      const host = parseAddress(address, 0)?.host
      if (host === undefined || nowMs - sinceMs(id) < graceMs) return []
      const name = `the voter ${servers.nameOf(id) ?? id}`
      // Raft knows no gossip ports. They are usually equal, and `retry_join` has the others.
      return [{ name, address: formatAddress({ host, port: pool.self().port }) }, { name }]
    })
  }

  /**
   * A server that was cut off suspects members that were up all along, and the others consider it failed, so its suspicions may expire
   * unrefuted. An exchange of state with the leader ends both. If it has become the leader itself, it takes the other voters.
   */
  #syncAfterIsolation(): void {
    const { raft, clock } = this.#parts
    const { id, leader } = raft.status()
    const nowMs = clock.nowMs()
    const wasIsolated = nowMs - (this.#leaderSeenAtMs ?? nowMs) >= isolationMs
    if (wasIsolated) this.#disagreedAtMs = nowMs
    if (leader === undefined) return
    this.#leaderSeenAtMs = nowMs
    if (!wasIsolated) return
    const partners = leader === id ? this.#voters().map((voter) => voter.id) : [leader]
    for (const partner of partners) if (partner !== id) this.#syncWith(partner)
  }

  /** A leader reaches a majority over Raft, so some voters that its gossip pool lists as failed are up. Only isolated ones call it. */
  #syncWithFollowers(): void {
    const isLeadingBlind = this.#parts.raft.status().role === 'leader' && !this.#seesMajority()
    if (isLeadingBlind && !this.#wasLeadingBlind)
      for (const { id } of this.#voters()) if (!this.#isSeen(id)) this.#syncWith(id)
    this.#wasLeadingBlind = isLeadingBlind
  }

  #syncWith(id: string): void {
    const { servers, pool } = this.#parts
    const name = servers.nameOf(id)
    const member = pool.members().find((each) => each.name === name)
    // If it fails, gossip reconnects by itself, only later.
    if (member) pool.join([formatAddress(member)]).catch(() => {})
  }

  #compare(): void {
    const { raft, clock } = this.#parts
    if (this.#seesMajority()) {
      this.#agreedAtMs = clock.nowMs()
      this.#hasHandedOver = false
      return
    }
    this.#disagreedAtMs = clock.nowMs()
    // Without a leader, most voters may really be down.
    if (raft.status().leader === undefined) this.#agreedAtMs = clock.nowMs()
  }
}
