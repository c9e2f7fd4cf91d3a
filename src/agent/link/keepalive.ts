/**
 * Ends a connection whose server is dead or frozen. A ping costs the server as much as a confirmation of a
 * cache, and proves no more. So there are none while a streamed reply keeps arriving.
 *
 * Arriving data proves only one direction. If the network drops large packets, an upload is stuck for ever
 * while small confirmations still get through. So a request that has no reply yet is followed by a ping,
 * as is one that was cancelled before its reply.
 */
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { LinkLimits } from './limits.ts'

interface KeepaliveParts {
  readonly clock: Clock
  readonly limits: Pick<LinkLimits, 'pingMs' | 'pingTimeoutMs'>
  /** False if no ping can be sent. */
  readonly ping: (onAnswer: () => void) => boolean
  /** How many requests await their reply, and how many have a streamed one that has not ended. */
  readonly load: () => { readonly unanswered: number; readonly streams: number }
  readonly onTimeout: () => void
}

/** The usual time between two confirmations of a cache. A busy server takes longer, but still answers the ping. */
const confirmationGapMs = 1_000

export class Keepalive {
  readonly #parts: KeepaliveParts
  #dataAtMs = Number.NEGATIVE_INFINITY
  /** Both since the last check. */
  #hasSent = false
  #hasAbandoned = false
  /** The last check has relied on arriving data. */
  #hasSkipped = false
  #cancelTimer: Stop | undefined
  #isStopped = false

  constructor(parts: KeepaliveParts) {
    this.#parts = parts
  }

  start(): void {
    this.#checkIn(this.#parts.limits.pingMs)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelTimer?.()
  }

  noteData(): void {
    this.#dataAtMs = this.#parts.clock.nowMs()
  }

  noteSent(): void {
    this.#hasSent = true
  }

  noteAbandoned(): void {
    this.#hasAbandoned = true
  }

  #checkIn(delayMs: number): void {
    this.#cancelTimer?.()
    if (!this.#isStopped) this.#cancelTimer = this.#parts.clock.after(delayMs, () => this.#check())
  }

  #check(): void {
    const { clock, limits, load } = this.#parts
    const { unanswered, streams } = load()
    const quietMs = clock.nowMs() - this.#dataAtMs
    const mayBeStuck = this.#hasAbandoned || (this.#hasSent && unanswered > 0)
    const hasFallenSilent = this.#hasSkipped && quietMs >= limits.pingMs
    this.#hasSent = this.#hasAbandoned = false
    this.#hasSkipped = streams > 0 && quietMs < limits.pingMs && !mayBeStuck
    if (this.#hasSkipped) return this.#checkIn(Math.ceil(limits.pingMs - quietMs))
    // The server stopped within a second after its last confirmation. The silence since then counts towards the
    // timeout, or a dead server would be noticed later than by regular pings.
    const silentMs = hasFallenSilent ? Math.max(0, limits.pingMs - confirmationGapMs) : 0
    this.#ping(limits.pingTimeoutMs - silentMs)
  }

  #ping(timeoutMs: number): void {
    const { clock, limits, ping, onTimeout } = this.#parts
    let isAnswered = false
    const onAnswer = (): void => {
      isAnswered = true
      this.#checkIn(limits.pingMs)
    }
    // If this process was paused, the answer may be waiting in the socket.
    const giveUp = (): void => clock.soon(() => isAnswered || this.#isStopped || onTimeout())
    this.#cancelTimer = clock.after(timeoutMs, giveUp)
    if (!ping(onAnswer)) onAnswer()
  }
}
