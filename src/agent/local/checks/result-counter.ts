import type { CheckRules } from '../../../ports/local-services.ts'
import type { ProbeResult } from '../probes/probe.ts'

/**
 * Changes the status only after the number of consecutive identical results that the registration requires. The first result applies
 * immediately, because the status was unknown before.
 */
export class ResultCounter {
  readonly #rules: CheckRules
  #successes: number
  #failures: number

  constructor(rules: CheckRules) {
    this.#rules = rules
    this.#successes = rules.successBeforePassing
    this.#failures = rules.failuresBeforeCritical
  }

  /** The status is known and healthy, so a first failure counts like any other. */
  forgetFailures(): void {
    this.#failures = 0
  }

  /** The result to publish; undefined to keep the current one. */
  weigh(result: ProbeResult): ProbeResult | undefined {
    const { successBeforePassing, failuresBeforeCritical, failuresBeforeWarning } = this.#rules
    if (result.status !== 'critical') {
      this.#failures = 0
      return ++this.#successes >= successBeforePassing ? result : undefined
    }
    this.#successes = 0
    if (++this.#failures >= failuresBeforeCritical) return result
    const warns = failuresBeforeWarning > 0 && this.#failures >= failuresBeforeWarning
    return warns ? { ...result, status: 'warning' } : undefined
  }
}
