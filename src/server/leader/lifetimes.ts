/** Decides when the leader may delete what has expired by the wall clock. */
import type { Clock } from '../../base/clock.ts'
import type { Registry } from '../../ports/registry.ts'

export interface Period {
  readonly setAt?: number | undefined
  readonly expiresAt?: number | undefined
}

export type WallClock = Pick<Registry, 'nowMs' | 'isClockTrusted'>

/** How soon a task retries what it has postponed. */
export const postponedMs = 1_000

/**
 * Computes the remaining lifetime of stored periods. Nothing expires by the wall clock while that clock is untrusted. A period set
 * by a clock that was ahead would expire late, so it also expires once this leader has known it for its full length. That is never
 * too early, whichever clock is wrong.
 */
export class Lifetimes {
  readonly #wall: WallClock
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #seenAtMs = new WeakMap<object, number>()

  constructor(wall: WallClock, clock: Pick<Clock, 'nowMs'>) {
    this.#wall = wall
    this.#clock = clock
  }

  /** Infinity if it has no end. `record` is the stored object, if the period is not. */
  leftMs(period: Period, record: object = period): number {
    const { setAt = 0, expiresAt } = period
    if (expiresAt === undefined) return Infinity
    const nowMs = this.#clock.nowMs()
    const seenAtMs = this.#seenAtMs.getOrInsert(record, nowMs)
    const byWallMs = expiresAt - this.#wall.nowMs()
    const isPostponed = byWallMs <= 0 && !this.#wall.isClockTrusted()
    return Math.min(isPostponed ? postponedMs : byWallMs, expiresAt - setAt - (nowMs - seenAtMs))
  }
}
