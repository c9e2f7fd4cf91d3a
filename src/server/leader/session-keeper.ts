/**
 * Invalidates sessions that are not renewed, and expires the lock delays that follow. Only the leader measures time, and the
 * results go through the log. A new leader or a restore restarts all timers: expiring late is safe, expiring early is not.
 */
import type { Clock } from '../../base/clock.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { failure } from '../../base/failure.ts'
import type { RaftServer } from '../../raft/index.ts'
import {
  lockDelaysTopic,
  type Command,
  type LockDelay,
  type SessionRecord,
  type StateReader,
} from '../../state/index.ts'
import { entryOf } from '../machine.ts'
import { AwakeTime } from './awake-time.ts'
import { RecordTimers } from './record-timers.ts'
import type { LeaderTask } from './task-loop.ts'

interface KeeperParts {
  readonly raft: Pick<RaftServer, 'propose'>
  readonly state: StateReader
  readonly clock: Clock
}

/** Consul grants twice the TTL, so that a late renewal does no harm. Its clients rely on it. */
const grace = 2
/** New sessions are noticed within this time. */
const pollIntervalMs = 1_000
/** The maximum number of sessions invalidated per log entry. */
const endedAtOnce = 256

export class SessionKeeper {
  readonly #parts: KeeperParts
  #sessions = newSessionTimers()
  #delays = newDelayTimers()
  /** The number of restores when the timers started. */
  #restores = 0
  #leading = false
  readonly #time: AwakeTime

  constructor(parts: KeeperParts) {
    this.#parts = parts
    this.#time = new AwakeTime(parts.clock, 2 * pollIntervalMs)
  }

  task(): LeaderTask {
    return {
      purpose: 'expire sessions and lock delays',
      // Lock delays may be shorter than the polling interval.
      topics: [lockDelaysTopic],
      start: () => {
        this.#leading = true
        this.#restartTimers()
        return () => (this.#leading = false)
      },
      run: () => this.#endDue(),
    }
  }

  /** Number of sessions that expire unless renewed; undefined on servers that do not lead. */
  get active(): number | undefined {
    if (!this.#leading) return undefined
    this.#follow()
    return this.#sessions.size
  }

  /** Restarts the TTL of a session; undefined if it has ended. Throws `raft.not-leader` on other servers. */
  renew(id: string): SessionRecord | undefined {
    if (!this.#leading) throw failure('raft.not-leader')
    const nowMs = this.#follow()
    return this.#sessions.renew(id, nowMs)
  }

  #restartTimers(): void {
    this.#restores = this.#parts.state.restores
    this.#sessions = newSessionTimers()
    this.#delays = newDelayTimers()
  }

  /** Brings the timers up to date with the state, and returns the time. */
  #follow(): number {
    const { state } = this.#parts
    // A migration restores the same sessions repeatedly, while their holders renew them in the other cluster.
    if (this.#restores !== state.restores) this.#restartTimers()
    const nowMs = this.#time.nowMs()
    const { sessions, lockDelays } = state.copySessions()
    this.#sessions.follow(sessions, nowMs)
    this.#delays.follow(lockDelays, nowMs)
    return nowMs
  }

  async #endDue(): Promise<number> {
    const { raft, state } = this.#parts
    const nowMs = this.#follow()
    const ids = this.#sessions.due(nowMs, endedAtOnce).map(({ id }) => id)
    const delays = this.#delays.due(nowMs, endedAtOnce).map(({ key, since }) => ({ key, since }))
    if (ids.length + delays.length === 0)
      return Math.min(this.#sessions.next - nowMs, this.#delays.next - nowMs, pollIntervalMs)
    const command: Command =
      ids.length > 0 ? { type: 'end-sessions', ids } : { type: 'end-lock-delays', delays }
    await raft.propose(entryOf(command, state))
    return 0
  }
}

function newSessionTimers(): RecordTimers<SessionRecord> {
  return new RecordTimers({ msOf: ({ ttl }) => grace * (parseDurationMs(ttl) || Infinity) })
}

function newDelayTimers(): RecordTimers<LockDelay> {
  return new RecordTimers({ msOf: ({ delayMs }) => delayMs })
}
