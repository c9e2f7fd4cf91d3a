/**
 * Determines which formats the servers of the Raft group may use; see "Format levels" in src/state/DESIGN.md. Each
 * server publishes the highest level it can read in gossip. The leader raises the level of the cluster when all
 * servers support it.
 */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import { floorLevel, newestLevel } from '../../domain/format-level.ts'
import { debounce } from '../../base/debounce.ts'
import type { Logger } from '../../base/logger.ts'
import type { RaftServer } from '../../raft/index.ts'
import { encodeCommand, formatLevelTopic, type StateReader } from '../../state/index.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { leaderMoved } from '../leader-moved.ts'

interface FormatLevelParts {
  readonly raft: RaftServer
  readonly state: Pick<StateReader, 'formatLevel' | 'watch'> & {
    readonly catalog: Pick<StateReader['catalog'], 'nodeById'>
  }
  readonly servers: Pick<ServerDirectory, 'alive' | 'byId' | 'nameOf'>
  readonly clock: Clock
  readonly log: Logger
}

/** An upgraded server rejoins within this time, so a shorter absence is not worth a warning. */
const warningDelayMs = 5_000

export class FormatLevels {
  readonly #parts: FormatLevelParts
  readonly #debounced: (blocker: string | undefined) => string | undefined
  #logged: string | undefined

  constructor(parts: FormatLevelParts) {
    this.#parts = parts
    this.#debounced = debounce(parts.clock, warningDelayMs)
  }

  /** Logs each increase. The returned function stops this. */
  follow(): () => void {
    const { state, log } = this.#parts
    let forget = (): void => {}
    let known = state.formatLevel
    const look = (): void => {
      const level = state.formatLevel
      if (level > known) {
        log.info(
          `raised the format level to ${level}; older releases can no longer run servers in this cluster`,
        )
      }
      known = level
      forget = state.watch([formatLevelTopic], look)
    }
    look()
    return () => forget()
  }

  /**
   * On the leader: throws `cluster.too-old`, with the names of the servers to upgrade, unless the cluster has this
   * level.
   */
  require(level: number): void {
    const { raft, state } = this.#parts
    if (Math.max(level, floorLevel) <= state.formatLevel) return
    // A leader is about to reach the floor, so the caller retries as during an election.
    if (raft.status().role !== 'leader' || state.formatLevel < floorLevel) throw failure('raft.not-leader')
    const servers = this.#below(level)
    throw failure('cluster.too-old', { level, current: state.formatLevel, servers })
  }

  /** Called regularly by the leader while no change of the group is in progress. */
  async raise(): Promise<void> {
    const { raft, state, log } = this.#parts
    const { configuration } = raft.status()
    const shared = Math.min(newestLevel, ...configuration.servers.map(({ id }) => this.#levelOf(id)))
    try {
      if (shared > state.formatLevel) {
        await raft.propose(encodeCommand({ type: 'raise-format-level', level: shared }))
      }
      this.#report(this.#refused() ?? this.#behind())
    } catch (error) {
      if (!leaderMoved(error))
        log.warn('could not raise the format level; retrying', { error: String(error) })
    }
  }

  /** 0 for a server that gossip does not know. */
  #levelOf(id: string): number {
    return this.#parts.servers.byId(id)?.formatLevel ?? 0
  }

  /** Names of the servers in the group that do not support this level. Gossip may never have seen one that is down. */
  #below(level: number): string {
    const { raft, state, servers } = this.#parts
    const { configuration } = raft.status()
    return configuration.servers
      .filter(({ id }) => this.#levelOf(id) < level)
      .map(({ id, address }) => servers.nameOf(id) ?? state.catalog.nodeById(id)?.name ?? address)
      .join(', ')
  }

  #refused(): string | undefined {
    const { raft, state, servers } = this.#parts
    const members = new Set(raft.status().configuration.servers.map(({ id }) => id))
    const refused = servers
      .alive()
      .filter(({ id, formatLevel }) => !members.has(id) && formatLevel < state.formatLevel)
    if (refused.length === 0) return undefined
    const names = refused.map(({ node }) => node).join(', ')
    return (
      `not added to the Raft group: ${names}. The cluster has format level ${state.formatLevel}; install this ` +
      'release there, or remove format_level from the configuration there'
    )
  }

  #behind(): string | undefined {
    const { raft, state } = this.#parts
    const own = this.#levelOf(raft.status().id)
    if (own <= state.formatLevel) return undefined
    return `the format level stays at ${state.formatLevel} until these servers are upgraded: ${this.#below(own)}`
  }

  #report(blocker: string | undefined): void {
    const text = this.#debounced(blocker)
    if (text !== undefined && text !== this.#logged) this.#parts.log.warn(text)
    this.#logged = text
  }
}
