/**
 * Ends sessions that are not renewed, and lock delays after such sessions. Only the leader measures time, and the
 * results go through the log. A new leader or a restore restarts all timers: expiring late is safe, expiring early is not.
 */
import type { Clock } from '../../base/clock.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { RaftServer } from '../../raft/index.ts'
import {
  lockDelaysTopic,
  type Command,
  type LockDelay,
  type SessionRecord,
  type StateReader,
} from '../../state/index.ts'
import { entryOf } from '../machine.ts'
import { Deadlines } from './deadlines.ts'

interface KeeperParts {
  readonly raft: Pick<RaftServer, 'propose'>
  readonly state: StateReader
  readonly clock: Clock
  readonly log: Logger
}

/** Consul grants twice the TTL, so that a late renewal does no harm. Its clients rely on it. */
const grace = 2
/** New sessions are noticed within this time. */
const pollIntervalMs = 1_000
/** Maximum number ended with one log entry. */
const endedAtOnce = 256

export class SessionKeeper {
  readonly #parts: KeeperParts
  #sessions = newSessionDeadlines()
  #delays = newDelayDeadlines()
  /** The number of restores when the timers started. */
  #restores = 0
  #leading = false
  #writing = false
  /** Time during which this server led and was running. While it was suspended, no session could be renewed. */
  #awakeMs = 0
  #lastMs = 0
  #cancelTimer = (): void => {}
  #endWatch = (): void => {}

  constructor(parts: KeeperParts) {
    this.#parts = parts
  }

  /** Call when this server becomes the leader, and the returned function when it no longer is. */
  start(): () => void {
    this.#leading = true
    this.#restartTimers()
    this.#lastMs = this.#parts.clock.nowMs()
    this.#watchDelays()
    this.#look()
    return () => {
      this.#leading = false
      this.#endWatch()
      this.#cancelTimer()
    }
  }

  /** Number of sessions that expire unless renewed; undefined on servers that do not lead. */
  get active(): number | undefined {
    if (!this.#leading) return undefined
    const sessions = this.#parts.state.sessions().run().value
    return sessions.filter(({ ttl }) => ttl !== '').length
  }

  /** Restarts the TTL of a session; undefined if it has ended. Throws `raft.not-leader` on other servers. */
  renew(id: string): SessionRecord | undefined {
    if (!this.#leading) throw failure('raft.not-leader')
    this.#followRestores()
    const session = this.#parts.state.session(id).run().value
    return session && this.#sessions.renew(session, this.#now()) ? session : undefined
  }

  #restartTimers(): void {
    this.#restores = this.#parts.state.restores
    this.#sessions = newSessionDeadlines()
    this.#delays = newDelayDeadlines()
  }

  /** A migration restores the same sessions again and again, while their holders renew them in the other cluster. */
  #followRestores(): void {
    if (this.#restores !== this.#parts.state.restores) this.#restartTimers()
  }

  /** Lock delays may be shorter than the polling interval. */
  #watchDelays(): void {
    const { state, clock } = this.#parts
    this.#endWatch = state.watch([lockDelaysTopic], () => {
      this.#watchDelays()
      clock.soon(() => this.#look())
    })
  }

  #now(): number {
    const nowMs = this.#parts.clock.nowMs()
    this.#awakeMs += Math.min(nowMs - this.#lastMs, 2 * pollIntervalMs)
    this.#lastMs = nowMs
    return this.#awakeMs
  }

  #look(): void {
    this.#cancelTimer()
    if (!this.#leading || this.#writing) return
    const { state, clock } = this.#parts
    const nowMs = this.#now()
    this.#followRestores()
    this.#sessions.follow(state.sessions().run().value, nowMs)
    this.#delays.follow(state.lockDelays().run().value, nowMs)
    const ids = this.#sessions.due(nowMs).map(({ id }) => id)
    const delays = this.#delays.due(nowMs).map(({ key, since }) => ({ key, since }))
    if (ids.length > 0) void this.#write({ type: 'end-sessions', ids: ids.slice(0, endedAtOnce) })
    else if (delays.length > 0)
      void this.#write({ type: 'end-lock-delays', delays: delays.slice(0, endedAtOnce) })
    else {
      const nextMs = Math.min(this.#sessions.next, this.#delays.next) - nowMs
      this.#cancelTimer = clock.after(Math.min(nextMs, pollIntervalMs), () => this.#look())
    }
  }

  async #write(command: Command): Promise<void> {
    const { raft, state, clock, log } = this.#parts
    this.#writing = true
    try {
      await raft.propose(entryOf(command, state))
      this.#writing = false
      this.#look()
    } catch (error) {
      log.debug('could not end sessions or lock delays; retrying', { error: String(error) })
      this.#writing = false
      this.#cancelTimer()
      if (this.#leading) this.#cancelTimer = clock.after(pollIntervalMs, () => this.#look())
    }
  }
}

function newSessionDeadlines(): Deadlines<SessionRecord> {
  return new Deadlines({
    keyOf: ({ id }) => id,
    msOf: ({ ttl }) => grace * (parseDurationMs(ttl) || Infinity),
  })
}

function newDelayDeadlines(): Deadlines<LockDelay> {
  return new Deadlines({ keyOf: ({ key, since }) => `${since} ${key}`, msOf: ({ delayMs }) => delayMs })
}
