/** Keeps a busy peer from taking more than about a tenth of the leader's time. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { pause } from '../../../base/pause.ts'
import { runSteps, type Steps } from '../../../base/steps.ts'

const restFactor = 9
const restMsMax = 2_000
/** A shorter pause would only delay the next change, because timers are not that exact. */
const restMsMin = 5

export class Workload {
  readonly #clock: Clock
  #busyMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Takes the steps in slices, and counts the time of the steps alone. */
  run<T>(steps: Steps<T>): T | Promise<T> {
    return runSteps(this.#timed(steps[Symbol.iterator]()), 0)
  }

  charge<T>(work: () => T): T {
    const beganMs = this.#clock.nowMs()
    const result = work()
    this.#busyMs += this.#clock.nowMs() - beganMs
    return result
  }

  /** Ends a pass. Changes that arrive meanwhile are handled together by the next one. */
  async rest(life: Cancellation): Promise<void> {
    const restMs = Math.min(restMsMax, restFactor * this.#busyMs)
    if (restMs < restMsMin) return
    this.#busyMs = 0
    await pause(this.#clock, restMs, life)
  }

  *#timed<T>(steps: Iterator<unknown, T>): Steps<T> {
    for (;;) {
      const step = this.charge(() => steps.next())
      if (step.done) return step.value
      yield
    }
  }
}
