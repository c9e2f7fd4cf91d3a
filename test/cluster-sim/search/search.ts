/** Runs one seed after another on some workers. */
import { expectedFailureOf } from '../expected-failures.ts'
import type { Bundles } from '../host/world.ts'
import { planOf, type Plan } from '../plan.ts'
import type { Outcome } from './attempt.ts'
import { Coverage } from './coverage.ts'
import type { Worker } from './workers.ts'

export interface Bounds {
  readonly firstSeed: number
  readonly runs: number
  readonly minutes: number
  /** It goes on after an unexpected failure. */
  readonly keepsGoing: boolean
  /** Seeds without any of these operations are skipped. */
  readonly operations?: readonly string[] | undefined
}

export interface Sighting {
  readonly count: number
  readonly seed: number
  /** Real time since the start of the search. */
  readonly afterMs: number
}

export class Search {
  readonly coverage = new Coverage()
  readonly totals = { runs: 0, steps: 0, answers: 0, simulatedMs: 0 }
  /** By the name of the expected failure. */
  readonly expected = new Map<string, Sighting>()
  readonly unexpected: Outcome[] = []
  readonly #startMs = performance.now()
  readonly #bundles: Bundles
  readonly #bounds: Bounds
  #begun = 0
  #nextSeed: number

  constructor(bundles: Bundles, bounds: Bounds) {
    this.#bundles = bundles
    this.#bounds = bounds
    this.#nextSeed = bounds.firstSeed
  }

  get elapsedMs(): number {
    return performance.now() - this.#startMs
  }

  async run(workers: readonly Worker[], onUnexpected: (outcome: Outcome) => void): Promise<void> {
    const { runs, minutes, keepsGoing } = this.#bounds
    const work = async (worker: Worker): Promise<void> => {
      while (
        this.#begun < runs &&
        this.elapsedMs < minutes * 60_000 &&
        (keepsGoing || this.unexpected.length === 0)
      ) {
        const outcome = await worker.attempt({
          plan: this.#nextPlan(),
          bundles: this.#bundles,
        })
        if (!this.#count(outcome)) continue
        this.unexpected.push(outcome)
        onUnexpected(outcome)
      }
    }
    await Promise.all(workers.map(work))
  }

  #nextPlan(): Plan {
    const { operations } = this.#bounds
    this.#begun++
    for (;;) {
      const plan = planOf(this.#nextSeed++)
      if (!operations || plan.steps.some(({ type }) => operations.includes(type))) return plan
    }
  }

  summary(): string {
    const { runs, steps, answers, simulatedMs } = this.totals
    const seconds = (ms: number): string => `${Math.round(ms / 1_000)} s`
    const sightings = [...this.expected].map(
      ([name, { count, seed, afterMs }]) =>
        `  ${name}: ${count} times, first with seed ${seed} after ${seconds(afterMs)}`,
    )
    return [
      ...(sightings.length > 0 ? ['Expected failures:', ...sightings] : []),
      `${runs} runs, ${steps} steps, ${answers} answers, ${(simulatedMs / 3_600_000).toFixed(1)} simulated hours in ${seconds(this.elapsedMs)}; ${this.unexpected.length} unexpected failures`,
    ].join('\n')
  }

  /** Returns whether it is an unexpected failure. */
  #count(outcome: Outcome): boolean {
    const { actions, answers, simulatedMs, violation, plan } = outcome
    this.coverage.add(actions)
    this.totals.runs++
    this.totals.steps += actions.length
    this.totals.answers += answers
    this.totals.simulatedMs += simulatedMs
    const name = expectedFailureOf(outcome)
    if (name === undefined) return violation !== undefined
    const first = this.expected.get(name) ?? { count: 0, seed: plan.seed, afterMs: this.elapsedMs }
    this.expected.set(name, { ...first, count: first.count + 1 })
    return false
  }
}
