/**
 * Manages the Raft group while this server leads: tracks the health of its servers, adds new ones, and removes failed
 * ones. `raft-members.ts` decides what to change.
 */
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure, isFailure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { RaftServer, ServerId } from '../../raft/index.ts'
import type { AutopilotData, StateReader } from '../../state/index.ts'
import type { GroupHealth, GroupOperator } from '../../ports/operator.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { leaderMoved } from '../leader-moved.ts'
import type { FormatLevels } from './format-levels.ts'
import { canWork, nextChange, votes } from './raft-members.ts'
import { failureTolerance, evaluateHealth, type HealthView, type ServerHealth } from './server-health.ts'
import { statusChange } from './status-change.ts'
import { WaitingServers } from './waiting-servers.ts'

interface AutopilotParts {
  readonly raft: RaftServer
  readonly state: StateReader
  readonly servers: ServerDirectory
  readonly levels: FormatLevels
  /** While this server yields to another cluster, new servers belong to that one. */
  readonly yields?: () => boolean
  readonly clock: Clock
  readonly log: Logger
}

const lookEveryMs = 500
/** A running server that was removed by an operator is added again after this time, as in Consul. */
const barredMs = 60_000
/** How long an operator's change waits for changes in progress. */
const changeTimeoutMs = 5_000
const retryMs = 100

export class Autopilot implements GroupOperator {
  readonly #parts: AutopilotParts
  /** In effect until the first leader of the cluster has written them to the log. */
  readonly #initial: AutopilotData
  #health: ReadonlyMap<ServerId, ServerHealth> = new Map()
  readonly #barredUntilMs = new Map<ServerId, number>()
  readonly #waiting = new WaitingServers()

  constructor(parts: AutopilotParts, initial: AutopilotData) {
    this.#parts = parts
    this.#initial = initial
  }

  get settings(): AutopilotData {
    return this.#parts.state.autopilot().run().value ?? this.#initial
  }

  /** Call when this server becomes the leader. The returned function stops it. */
  start(): () => void {
    const { clock } = this.#parts
    let stopped = false
    let cancelTimer = (): void => {}
    this.#health = new Map()
    const look = async (): Promise<void> => {
      const changed = await this.#look()
      if (!stopped) cancelTimer = clock.after(changed ? 0 : lookEveryMs, () => void look())
    }
    void look()
    return () => {
      stopped = true
      cancelTimer()
      this.#waiting.update([], clock.nowMs())
    }
  }

  conditions(): readonly Condition[] {
    return this.#waiting.conditions(this.#parts.clock.nowMs(), this.settings.serverStabilizationMs)
  }

  health(): GroupHealth {
    const { raft, servers, clock } = this.#parts
    const { configuration, id: leader } = this.#lead()
    const health = evaluateHealth(this.#healthView(), this.#health)
    return {
      healthy: configuration.servers.every(({ id }) => health.get(id)?.healthy),
      failureTolerance: failureTolerance(configuration, health),
      servers: configuration.servers.map(({ id, address, voter }) => {
        const { healthy, silentMs, lastIndex, lastTerm, sinceMs } = health.get(id) as ServerHealth
        const member = servers.byId(id)
        return {
          id,
          node: servers.nameOf(id) ?? '(unknown)',
          address: servers.addressOf(id, address),
          status: member?.status ?? 'none',
          build: member?.build ?? '',
          leader: id === leader,
          voter,
          healthy,
          lastIndex: id === leader ? raft.status().lastIndex : lastIndex,
          lastTerm,
          silentMs,
          stableForMs: clock.nowMs() - sinceMs,
        }
      }),
    }
  }

  async removePeer(id: ServerId, untilMs = this.#parts.clock.nowMs() + changeTimeoutMs): Promise<void> {
    const { raft, servers, clock, log } = this.#parts
    const { configuration, id: self } = this.#lead()
    const isAlive = (server: ServerId): boolean => servers.byId(server)?.status === 'alive'
    const others = { servers: configuration.servers.filter((server) => server.id !== id) }
    if (!canWork(others, isAlive)) {
      const reason = 'too few of the other servers are alive to continue without it'
      throw failure('raft.change-refused', { reason })
    }
    if (id === self) {
      await raft.transferLeadership()
      // The request is forwarded to the new leader.
      throw failure('raft.not-leader')
    }
    if (isAlive(id)) this.#barredUntilMs.set(id, clock.nowMs() + barredMs)
    try {
      await raft.changeConfiguration(others)
    } catch (error) {
      if (!isFailure(error, 'raft.change-refused') || clock.nowMs() >= untilMs) throw error
      // An earlier change is not committed yet, and may affect this one.
      await statusChange({ raft, clock }, { limitMs: retryMs })
      return this.removePeer(id, untilMs)
    }
    log.info(`Raft group changed: an operator removed ${servers.nameOf(id) ?? id}`)
  }

  async transferLeadership(to: ServerId | undefined): Promise<void> {
    await this.#parts.raft.transferLeadership(to)
  }

  /** Makes at most one change. Resolves with true if there may be another. */
  async #look(): Promise<boolean> {
    if (this.#parts.yields?.()) return false
    const { raft, state, servers, levels, clock, log } = this.#parts
    const nowMs = clock.nowMs()
    this.#health = evaluateHealth(this.#healthView(), this.#health)
    for (const [id, untilMs] of this.#barredUntilMs) if (untilMs <= nowMs) this.#barredUntilMs.delete(id)
    const { configuration, id: self } = raft.status()
    this.#waiting.update(
      servers.alive().filter(({ id }) => !votes(id, configuration)),
      nowMs,
    )
    const change = nextChange({
      configuration,
      servers: [...servers.all(), ...servers.pruned()],
      nameOf: (id) => servers.nameOf(id),
      self,
      health: this.#health,
      settings: this.settings,
      nowMs,
      barred: new Set(this.#barredUntilMs.keys()),
      formatLevel: state.formatLevel,
      cluster: state.metadata('cluster-id'),
    })
    if (!change) {
      // Never together with another change: an added server must be able to read the new level.
      await levels.raise()
      return false
    }
    try {
      await raft.changeConfiguration(change.configuration)
      log.info(`Raft group changed: ${change.reason}`)
      return true
    } catch (error) {
      // Another change is in progress, or another server leads. The next check finds out.
      if (!leaderMoved(error) && !isFailure(error, 'raft.change-refused')) {
        log.warn('could not change the Raft group; retrying', { change: change.reason, error: String(error) })
      }
      return false
    }
  }

  #healthView(): HealthView {
    const { raft, servers, clock } = this.#parts
    const { configuration, id, commit, lastTerm } = raft.status()
    const replicas = new Map(raft.replicas()).set(id, { silentMs: 0, lastIndex: commit, lastTerm })
    return {
      configuration,
      replicas,
      member: (server) => servers.byId(server),
      leader: { commit, lastTerm },
      settings: this.settings,
      nowMs: clock.nowMs(),
    }
  }

  #lead(): ReturnType<RaftServer['status']> {
    const status = this.#parts.raft.status()
    if (status.role !== 'leader') throw failure('raft.not-leader')
    return status
  }
}
