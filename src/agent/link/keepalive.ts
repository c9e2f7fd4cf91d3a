/**
 * Ends a connection whose server is dead or frozen. A ping costs the server as much as a confirmation of a
 * cache, and proves no more. So there are none while a streamed reply keeps arriving.
 *
 * Arriving data proves only one direction. If the network drops large packets, an upload is stuck for ever
 * while small confirmations still get through. So a request that has no reply yet is followed by a ping.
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

export class Keepalive {
  readonly #parts: KeepaliveParts
  #dataAtMs = Number.NEGATIVE_INFINITY
  #hasSentSincePing = false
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
    this.#hasSentSincePing = true
  }

  #checkIn(delayMs: number): void {
    this.#cancelTimer?.()
    if (!this.#isStopped) this.#cancelTimer = this.#parts.clock.after(delayMs, () => this.#check())
  }

  #check(): void {
    const { clock, limits, load } = this.#parts
    const { unanswered, streams } = load()
    const quietMs = clock.nowMs() - this.#dataAtMs
    const mayBeStuck = this.#hasSentSincePing && unanswered > 0
    const hasFallenSilent = this.#hasSkipped && quietMs >= limits.pingMs
    this.#hasSentSincePing = false
    this.#hasSkipped = streams > 0 && quietMs < limits.pingMs && !mayBeStuck
    if (this.#hasSkipped) return this.#checkIn(Math.ceil(limits.pingMs - quietMs))
    // The next confirmation was due long ago. That time counts, or a dead server would be noticed later than
    // by regular pings.
    this.#ping(limits.pingTimeoutMs - (hasFallenSilent ? (2 / 3) * limits.pingMs : 0))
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
