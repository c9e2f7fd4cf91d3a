/**
 * The barrier between old data and the code that writes. A new cluster begins at format level 1, and old data has
 * the level of its release. A leader raises both to `floorLevel` before it handles a request or starts a task, so no
 * other code needs to know the lower levels. No other server can hold this back: see `old-servers.ts`.
 */
import type { Clock } from '../../base/clock.ts'
import { failure, isFailure } from '../../base/failure.ts'
import { floorLevel } from '../../domain/format-level.ts'
import type { Logger } from '../../base/logger.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { replyOf } from '../../ports/request.ts'
import { needsLeader, type Layer } from '../../ports/route.ts'
import type { RaftServer } from '../../raft/index.ts'
import { encodeCommand, type StateReader } from '../../state/index.ts'
import { leaderMoved } from '../leader-moved.ts'

interface FloorParts {
  readonly raft: Pick<RaftServer, 'status' | 'onStatus' | 'propose'>
  readonly state: Pick<StateReader, 'formatLevel'>
  readonly clock: Clock
  readonly log: Logger
}

const retryMs = 500

export class LevelFloor {
  readonly #parts: FloorParts
  #rise: Promise<unknown> | undefined

  constructor(parts: FloorParts) {
    this.#parts = parts
  }

  /** Raises the level whenever this server leads below the floor. */
  start(): Stop {
    const { raft, clock, log } = this.#parts
    let logged: string | undefined
    let cancelTimer: Stop | undefined
    const look = (): void => {
      if (this.#isReached) return stop()
      cancelTimer?.()
      const { role, ready } = raft.status()
      if (role !== 'leader' || !ready) return
      cancelTimer = clock.after(retryMs, look)
      this.#raise().catch((error: unknown) => {
        if (leaderMoved(error) || String(error) === logged) return
        logged = String(error)
        log.warn('could not raise the format level; retrying', { error: logged })
      })
    }
    const stop = stopAll([raft.onStatus(look), () => cancelTimer?.()])
    look()
    return stop
  }

  /** On the leader: holds requests until the floor is reached. */
  readonly untilReached: Layer = (next) => (request) =>
    this.#isReached || !needsLeader(request)
      ? next(request)
      : this.#raise().then(
          () => next(request),
          // Whatever became of the rise, the request itself has had no effect.
          (error: unknown) =>
            replyOf(isFailure(error, 'raft.outcome-unknown') ? failure('raft.not-leader') : error),
        )

  get #isReached(): boolean {
    return this.#parts.state.formatLevel >= floorLevel
  }

  #raise(): Promise<unknown> {
    const entry = encodeCommand({ type: 'raise-format-level', level: floorLevel })
    // Raft announces an election to its listeners, which must return before anything is written.
    return (this.#rise ??= Promise.resolve()
      .then(() => this.#parts.raft.propose(entry))
      .finally(() => (this.#rise = undefined)))
  }
}
