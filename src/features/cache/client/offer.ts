/**
 * The longest interval between confirmations that this cache accepts from a busy server. An entry that is older than a
 * reader allows sends that reader to a server, which costs far more than the confirmations that were saved.
 */
import type { Clock } from '../../../base/clock.ts'
import { confirmMs, confirmMsMax } from '../protocol.ts'

/** Covers the age of the server's own state, and the way from there. */
const marginMs = 500
/** A reader counts for at least this long, which is the longest blocking query, and at most for twice as long. */
const recentMs = 600_000

export class Offer {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #configuredMs: () => number
  /** The smallest limits of readers in this period, and in the one before. */
  #limitsMs: readonly [number, number] = [Infinity, Infinity]
  #period = 0

  /** `configuredMs` returns the smallest age that the agent's settings allow. */
  constructor(clock: Pick<Clock, 'nowMs'>, configuredMs: () => number) {
    this.#clock = clock
    this.#configuredMs = configuredMs
  }

  /** Undefined if the usual interval must stay. */
  get ms(): number | undefined {
    const ms = Math.min(confirmMsMax, Math.min(this.#configuredMs(), ...this.#recentLimitsMs()) - marginMs)
    return ms > confirmMs ? Math.floor(ms) : undefined
  }

  /** A reader accepts nothing older than this. With 0, no interval would help it. */
  noteLimit(limitMs: number): void {
    if (limitMs === 0 || limitMs >= confirmMsMax + marginMs) return
    const [current, former] = this.#recentLimitsMs()
    this.#limitsMs = [Math.min(current, limitMs), former]
  }

  #recentLimitsMs(): readonly [number, number] {
    const period = Math.floor(this.#clock.nowMs() / recentMs)
    if (period > this.#period)
      this.#limitsMs = [Infinity, period === this.#period + 1 ? this.#limitsMs[0] : Infinity]
    this.#period = period
    return this.#limitsMs
  }
}
