/** The timing of health checks, and what an agent may conclude from the probes that it has really made. */

export const checkKinds = ['ttl', 'http', 'http-by-name'] as const
export const [ttlMs, heartbeatMs, removalMs] = [10_000, 3_333, 60_000]

export interface ProbeSchedule {
  readonly intervalMs: number
  /** `FailuresBeforeCritical` and `SuccessBeforePassing`. */
  readonly failures: number
  readonly successes: number
  /** How long a healthy program takes to answer. */
  readonly responseMs: number
}

export const probeSchedules = {
  quick: { intervalMs: 5_000, failures: 1, successes: 1, responseMs: 0 },
  tolerant: { intervalMs: 3_000, failures: 4, successes: 2, responseMs: 0 },
  slow: { intervalMs: 30_000, failures: 3, successes: 1, responseMs: 300 },
} satisfies Record<string, ProbeSchedule>

/** How far the network may shift a probe. */
const jitterMs = 100

/** The probes of one instance, as its program has seen them. */
export class ProbeLog {
  /** The agent has no reason to call the check critical before then. */
  toleratedUntilMs = -Infinity
  readonly #schedule: ProbeSchedule
  /** The latest probes with the same result, up to its threshold. */
  #streak: number[] = []
  #passes = false

  constructor(schedule: ProbeSchedule) {
    this.#schedule = schedule
  }

  add(passes: boolean, atMs: number): void {
    const { failures, intervalMs } = this.#schedule
    const isRegular = Math.abs(atMs - (this.#streak.at(-1) ?? -Infinity) - intervalMs) < jitterMs
    this.#streak = [...(passes === this.#passes ? this.#streak : []), atMs].slice(-this.#thresholdOf(passes))
    this.#passes = passes
    // After a start, the second probe may come early, to spread the checks.
    if (!passes)
      this.allowCritical(atMs + Math.max(0, failures - (isRegular ? 1 : 2)) * intervalMs - jitterMs)
  }

  allowCritical(fromMs: number): void {
    this.toleratedUntilMs = Math.min(this.toleratedUntilMs, fromMs)
  }

  /** When the probes began and ended that decide the status, if they have reached the threshold for that result. */
  decision(passes: boolean): { readonly fromMs: number; readonly atMs: number } | undefined {
    if (passes !== this.#passes || this.#streak.length < this.#thresholdOf(passes)) return undefined
    return { fromMs: Math.min(...this.#streak), atMs: Math.max(...this.#streak) + this.#schedule.responseMs }
  }

  /** The longest time that the schedule takes to reach the threshold. */
  detectionMs(passes: boolean): number {
    return this.#thresholdOf(passes) * this.#schedule.intervalMs + this.#schedule.responseMs
  }

  #thresholdOf(passes: boolean): number {
    return passes ? this.#schedule.successes : this.#schedule.failures
  }
}
