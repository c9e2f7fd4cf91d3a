import type { Clock } from '../../base/clock.ts'

interface Period {
  readonly setAt?: number | undefined
  readonly expiresAt?: number | undefined
}

/**
 * Tells how long stored periods still last. One that was set by a clock that was ahead would end that much later, so it also
 * ends when this leader has known it for its whole length. That is never too early, whichever clock is wrong.
 */
export class Lifetimes {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #seenAtMs = new WeakMap<Period, number>()

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** Infinity if it has no end. */
  leftMs(period: Period, wallNowMs: number): number {
    const { setAt = 0, expiresAt } = period
    if (expiresAt === undefined) return Infinity
    const nowMs = this.#clock.nowMs()
    const seenAtMs = this.#seenAtMs.get(period) ?? nowMs
    this.#seenAtMs.set(period, seenAtMs)
    return Math.min(expiresAt - wallNowMs, expiresAt - setAt - (nowMs - seenAtMs))
  }
}
