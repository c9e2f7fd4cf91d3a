/**
 * Limits the work that the expressions of one request cause. A unit is about a microsecond. Work is counted, not timed,
 * so a busy host refuses nothing that an idle one accepts.
 */
import { failure } from './failure.ts'

/** For work that cannot pause, and so delays all other requests. */
export const uninterruptedUnitsMax = 100_000
/** For work that yields between steps, and so only competes with other requests for CPU time. */
export const steppedUnitsMax = 10_000_000

export class Budget {
  readonly #unitsMax: number
  readonly #reason: string
  #spent = 0

  /** `reason` explains what is too costly and how to fix it. */
  constructor(reason: string, unitsMax: number = uninterruptedUnitsMax) {
    this.#reason = reason
    this.#unitsMax = unitsMax
  }

  get spent(): number {
    return this.#spent
  }

  /** Throws `limits.too-costly`. Call it before the work. */
  spend(units: number): void {
    this.#spent += units
    if (this.#spent > this.#unitsMax) throw failure('limits.too-costly', { reason: this.#reason })
  }

  renew(): void {
    this.#spent = 0
  }
}

/** For stored or configured expressions, which must remain usable. */
export const unlimited: Budget = new Budget('', Infinity)
