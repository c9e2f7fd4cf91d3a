import type { Clock } from './clock.ts'

export interface Rate {
  /** `Infinity`: no limit. */
  readonly perSecond: number
  /** The maximum burst after a pause. */
  readonly burst: number
}

/** A rate limiter whose rate may change at any time. */
export class TokenBucket {
  readonly #clock: Clock
  readonly #rate: () => Rate
  #tokens = Infinity
  #countedAtMs = 0

  constructor(clock: Clock, rate: () => Rate) {
    this.#clock = clock
    this.#rate = rate
  }

  /** False if the limit is exceeded. */
  take(): boolean {
    const { perSecond, burst } = this.#rate()
    if (perSecond === Infinity) return true
    const nowMs = this.#clock.nowMs()
    this.#tokens = Math.min(burst, this.#tokens + ((nowMs - this.#countedAtMs) * perSecond) / 1_000)
    this.#countedAtMs = nowMs
    if (this.#tokens < 1) return false
    this.#tokens--
    return true
  }
}
