import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { TransientList } from '../../base/transient-map.ts'
import type { Stop } from '../../base/stop.ts'
import { coreSettings, type RaftServer } from '../../raft/index.ts'

/** After a pause of this process, the heartbeats that waited in its sockets get this time to be read. */
const graceMs = 1_000

interface Sources {
  readonly raft: Pick<RaftServer, 'status'>
  readonly clock: Clock
}

interface Settings {
  readonly holdMs: number
  readonly raftMultiplier: number
}

/** Notices that this server has stopped following the leader. One timer serves all blocking queries. */
export class AgeMonitor {
  readonly #sources: Sources
  /** The time to notice a lost leader, plus the time that requests wait for the next. */
  readonly #limitMs: number
  /** One for each blocking query. */
  readonly #listeners = new TransientList<() => void>()
  /** `lagging`: outdated although there is a leader. */
  #phase: 'current' | 'suspect' | 'leaderless' | 'lagging' = 'current'
  #cancelTimer: Stop

  constructor(sources: Sources, { holdMs, raftMultiplier: multiplier }: Settings) {
    this.#sources = sources
    this.#limitMs = coreSettings({ multiplier }).electionMaxMs + Math.max(holdMs, graceMs)
    this.#cancelTimer = sources.clock.after(this.#limitMs - graceMs, this.#check)
  }

  /** See `RegistryReader.onOutdated`. */
  onOutdated(run: () => void): Stop {
    return this.#listeners.add(run)
  }

  conditions(): readonly Condition[] {
    if (this.#phase !== 'lagging') return []
    const { leader, sinceLeaderMs = Infinity } = this.#sources.raft.status()
    if (leader === undefined || sinceLeaderMs < this.#limitMs) return []
    const message =
      'this server has a leader but does not keep up with its writes, so its stale reads are out of date; check its disk and ' +
      'the network between the servers, also for large packets (MTU)'
    return [{ code: 'lagging', message }]
  }

  stop(): void {
    this.#cancelTimer()
  }

  readonly #check = (): void => {
    const { raft, clock } = this.#sources
    const { leader, sinceLeaderMs = Infinity } = raft.status()
    const restMs = this.#limitMs - graceMs - sinceLeaderMs
    if (restMs > 0 || this.#phase === 'current') {
      this.#phase = restMs > 0 ? 'current' : 'suspect'
      this.#cancelTimer = clock.after(restMs > 0 ? Math.ceil(restMs) : graceMs, this.#check)
      return
    }
    this.#phase = leader === undefined ? 'leaderless' : 'lagging'
    // Repeats, because stale queries can still begin.
    this.#cancelTimer = clock.after(this.#limitMs, this.#check)
    for (const run of this.#listeners) run()
  }
}
