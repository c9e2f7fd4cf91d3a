/**
 * The leader's duties besides replication and the Raft group: it keeps the catalog consistent with gossip. Events
 * only say which member to check. Each write is derived from the current state when it is made, so that nothing is
 * lost or applied in the wrong order.
 */
import { TimeSlice } from '../../base/steps.ts'
import type { Clock } from '../../base/clock.ts'
import { isFailure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { GossipPool, PoolMember } from '../../gossip/index.ts'
import type { RaftServer } from '../../raft/index.ts'
import { levelOf, metadataTopic, type CommandResult, type VersionLimits } from '../../state/index.ts'
import { serverOf } from '../../agent/membership/tags.ts'
import { createClientAuthority } from '../../agent/tls/client-authority.ts'
import type { Credentials } from '../../rpc/credentials.ts'
import { announceLeader } from '../../agent/membership/user-events.ts'
import { formatFloor, noFloor } from '../quota/capacity.ts'
import type { Autopilot } from '../raft-group/autopilot.ts'
import { noteAllUseTls } from './all-use-tls.ts'
import { absentCommand, catalogCommand, releaseName, serfHealth } from './catalog-member.ts'
import { createMeshRoot } from './mesh-root.ts'
import { reapTombstones } from './reaper.ts'
import { areLower, sharedLimits } from './version-limits.ts'
import { leaderMoved, type ServerRegistry } from '../registry.ts'
import type { SessionKeeper } from './session-keeper.ts'

export interface LeaderParts {
  readonly raft: RaftServer
  readonly registry: ServerRegistry
  readonly autopilot: Autopilot
  readonly sessions: SessionKeeper
  /** Looks after access control until the function that it returns is called. */
  readonly keepAccess: () => () => void
  readonly pool: GossipPool
  readonly wan: GossipPool | undefined
  readonly credentials: Pick<Credentials, 'isClosed'>
  /** Whether servers issue certificates to clients. */
  readonly issuesCertificates: boolean
  /** How many versions of keys this server wants to keep. */
  readonly versionLimits: VersionLimits
  readonly clock: Clock
  readonly log: Logger
}

/** Everything is checked again at this interval, regardless of events. */
const fullPassMs = 60_000
/** About the time that gossip needs to detect a failed member. */
const memberGraceMs = 10_000
/** Delay after a failed write. */
const retryMs = 500

export class LeaderDuties {
  readonly #parts: LeaderParts
  /**
   * Members known from gossip, by name in lower case. With thousands of members, a linear search for each would take
   * seconds per pass.
   */
  #members = new Map<string, PoolMember>()
  readonly #pending = new Set<string>()
  /** Members that gossip has removed for good and that must be removed from the catalog. */
  readonly #reaped = new Set<string>()
  #leading = false
  #ledSinceMs = 0
  /** Whether members that gossip does not know may still appear, because this server has just started. */
  #isStarting = false
  #working = false
  #forget: (() => void)[] = []
  #cancelTimer = (): void => {}
  #endWatch = (): void => {}
  #endings: (() => void)[] = []

  constructor(parts: LeaderParts) {
    this.#parts = parts
  }

  start(): void {
    const { raft, pool } = this.#parts
    this.#watchRestores()
    this.#forget = [
      () => this.#endWatch(),
      raft.onStatus(({ role, ready }) => {
        this.#lead(role === 'leader' && ready)
        // The Raft group may have changed, and with it the servers that are considered gone.
        if (this.#leading) this.#fullPass()
      }),
      pool.onEvent(({ kind, member }) => {
        if (!this.#leading) return
        if (kind === 'reap') {
          this.#members.delete(member.name.toLowerCase())
          this.#reaped.add(member.name)
        } else {
          this.#members.set(member.name.toLowerCase(), member)
        }
        this.#pending.add(member.name)
        this.#work()
      }),
    ]
    const { role, ready } = raft.status()
    this.#lead(role === 'leader' && ready)
    if (this.#leading) this.#fullPass()
  }

  stop(): void {
    for (const forget of this.#forget) forget()
    this.#lead(false)
  }

  /**
   * A restored catalog contains old members and services, so all agents compare theirs with it. Metadata is written
   * only once, so later changes of it can only come from a restored snapshot.
   */
  #watchRestores(): void {
    this.#endWatch = this.#parts.registry.state.watch([metadataTopic], () => {
      this.#watchRestores()
      if (!this.#leading) return
      announceLeader(this.#parts.pool)
      this.#fullPass()
    })
  }

  #lead(leading: boolean): void {
    if (leading === this.#leading) return
    this.#leading = leading
    this.#cancelTimer()
    for (const end of this.#endings.splice(0)) end()
    this.#pending.clear()
    this.#reaped.clear()
    this.#ledSinceMs = this.#parts.clock.nowMs()
    if (!leading) return
    const { autopilot, sessions, pool, clock, keepAccess } = this.#parts
    announceLeader(pool)
    this.#isStarting = true
    const endPatience = clock.after(memberGraceMs, () => {
      this.#isStarting = false
      this.#fullPass()
    })
    this.#endings = [
      reapTombstones(this.#parts),
      autopilot.start(),
      sessions.start(),
      keepAccess(),
      endPatience,
    ]
  }

  #fullPass(): void {
    const { pool, registry } = this.#parts
    const members = pool.members()
    this.#members = new Map(members.map((member) => [member.name.toLowerCase(), member]))
    for (const { name } of members) this.#pending.add(name)
    for (const { id, node } of registry.state.checksInState('any').run().value) {
      if (id === serfHealth) this.#pending.add(node)
    }
    this.#work()
  }

  #work(): void {
    if (this.#working) return
    this.#working = true
    void this.#run().then((nextMs) => {
      this.#working = false
      this.#cancelTimer()
      if (!this.#leading) return
      this.#cancelTimer = this.#parts.clock.after(nextMs, () => this.#fullPass())
      // Some may have been added after the last check, when no run could start.
      if (nextMs === fullPassMs && this.#pending.size > 0) this.#work()
    })
  }

  /** Handles pending members. Resolves with the delay until the next run. */
  async #run(): Promise<number> {
    const { clock, log } = this.#parts
    try {
      await this.#foundCluster()
      await this.#recordQuotaFloor()
      await this.#limitVersions()
      const slice = new TimeSlice(clock)
      // Includes members that are added during the loop.
      for (const name of this.#pending) {
        if (!this.#leading) break
        this.#pending.delete(name)
        await this.#reconcile(name)
        if (slice.isUsedUp) await slice.renew()
      }
      if (!this.#isStarting) await noteAllUseTls(this.#parts)
      return fullPassMs
    } catch (error) {
      if (!leaderMoved(error)) log.warn('could not update the catalog; retrying', { error: String(error) })
      return retryMs
    }
  }

  /** Runs once in the life of a cluster. */
  async #foundCluster(): Promise<void> {
    const { registry, autopilot } = this.#parts
    if (registry.state.metadata('cluster-id') === undefined) {
      await registry.write({ type: 'set-metadata', key: 'quota-floor', value: formatFloor(noFloor) })
      await registry.write({ type: 'set-metadata', key: 'cluster-id', value: registry.newId() })
    }
    if (registry.state.metadata('mesh-root') === undefined) {
      const value = await createMeshRoot(registry.state.metadata('cluster-id') ?? '', registry.nowMs())
      await registry.write({ type: 'set-metadata', key: 'mesh-root', value })
    }
    if (this.#parts.issuesCertificates && registry.state.metadata('client-authority') === undefined) {
      const value = await createClientAuthority(registry.nowMs())
      await registry.write({ type: 'set-metadata', key: 'client-authority', value })
    }
    if (registry.state.autopilot().run().value === undefined) {
      await registry.write({ type: 'set-autopilot', settings: autopilot.settings, cas: 0 })
    }
  }

  /** Runs once after an upgrade from a release without quotas. */
  async #recordQuotaFloor(): Promise<void> {
    const { registry } = this.#parts
    const value = registry.quota.floorToRecord()
    if (value !== undefined) await registry.write({ type: 'set-metadata', key: 'quota-floor', value })
  }

  async #limitVersions(): Promise<void> {
    const { registry, versionLimits: own } = this.#parts
    const { versionLimits: current, formatLevel } = registry.state
    if (formatLevel < levelOf('limit-key-versions')) return
    const limits = sharedLimits(own, this.#members.values())
    // A server with higher limits may still appear.
    if (this.#isStarting && areLower(limits, current)) return
    if (current.perKey === limits.perKey && current.bytes === limits.bytes) return
    await registry.write({ type: 'limit-key-versions', limits })
  }

  async #reconcile(name: string): Promise<void> {
    const { pool, registry, clock, log } = this.#parts
    const member = this.#members.get(name.toLowerCase())
    // When this server leaves, its successor writes that. Without a successor, the entries must still exist when it
    // returns.
    if (member?.status === 'left' && member.name === pool.self().name) return
    if (member && this.#isGivenUp(member)) return pool.forceLeave(name, false)
    const release = member && releaseName(registry.state, member)
    if (release) await registry.write(release)
    const isReaped = this.#reaped.delete(name)
    if (!member && !isReaped && this.#isStarting) return
    const gone = isReaped || clock.nowMs() >= this.#ledSinceMs + fullPassMs
    const command = member
      ? catalogCommand(registry.state, member)
      : absentCommand(registry.state, name, gone)
    if (!command) return
    const { result } = await registry.write(command).catch(quotaAsRefusal)
    if ('refused' in result)
      log.warn('the catalog rejected a member', { member: name, reason: result.refused })
    else {
      // After a restore, gossip may not know a node yet. It becomes critical, and is removed only later.
      const status = member?.status ?? (gone ? 'reaped' : 'absent')
      log.info('updated a member in the catalog', { member: name, status })
    }
  }

  /** A failed server that was removed from the group counts as left. */
  #isGivenUp(member: PoolMember): boolean {
    const { raft, autopilot } = this.#parts
    const server = serverOf(member)
    if (server?.status !== 'failed' || !autopilot.settings.cleanupDeadServers) return false
    return !raft.status().configuration.servers.some(({ id }) => id === server.id)
  }
}

/** A member without room must not keep the leader from marking others as failed. The next full pass tries it again. */
function quotaAsRefusal(error: unknown): { readonly result: CommandResult } {
  if (!isFailure(error, 'limits.state-quota')) throw error
  return { result: { refused: error.message } }
}
