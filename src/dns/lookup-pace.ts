/** Rate-limits costly lookups: an uncached name may take milliseconds for a large service, and a client can send thousands of them. */
import type { Clock } from '../base/clock.ts'
import { TurnQueue } from '../base/steps.ts'

/** Faster lookups are not counted, because even a whole batch of them barely delays other work. */
const costlyMs = 0.5
/** Costly lookups may run for this long in a burst, and for half of the time on average. */
const burstMs = 20

export class LookupPace {
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #turns = new TurnQueue()
  /** When the time of the costly lookups so far is paid off. */
  #paidAtMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** True if further lookups must `wait`. */
  get isBusy(): boolean {
    return this.#paidAtMs - this.#clock.nowMs() > burstMs
  }

  wait(): Promise<void> {
    return this.#turns.wait()
  }

  run<T>(lookUp: () => T): T {
    const beganMs = this.#clock.nowMs()
    const result = lookUp()
    const tookMs = this.#clock.nowMs() - beganMs
    if (tookMs >= costlyMs) {
      // The debt is capped, so that queries are answered immediately again soon after a flood.
      const paidAtMs = Math.max(this.#paidAtMs, beganMs) + 2 * tookMs
      this.#paidAtMs = Math.min(paidAtMs, beganMs + tookMs + 10 * burstMs)
    }
    return result
  }
}
