import type { Clock } from '../../base/clock.ts'

/** The time during which this process ran. While it was suspended, nobody could renew anything, so that must not count. */
export class AwakeTime {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #stepMsMax: number
  #awakeMs = 0
  #lastMs: number

  /** Of the time between two readings, at most `stepMsMax` counts. */
  constructor(clock: Pick<Clock, 'nowMs'>, stepMsMax: number) {
    this.#clock = clock
    this.#stepMsMax = stepMsMax
    this.#lastMs = clock.nowMs()
  }

  nowMs(): number {
    const nowMs = this.#clock.nowMs()
    this.#awakeMs += Math.min(nowMs - this.#lastMs, this.#stepMsMax)
    this.#lastMs = nowMs
    return this.#awakeMs
  }
}
