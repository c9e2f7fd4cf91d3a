/** Runs one seed after another on some workers. */
import type { Bundles } from '../host/world.ts'
import { addJudgements, describeJudgements, noJudgements } from '../truth/judgements.ts'
import type { Outcome } from './attempt.ts'
import { Coverage } from './coverage.ts'
import { distribute, plansWithin, type Bounds } from './seeds.ts'
import type { Worker } from './workers.ts'

interface SearchBounds extends Bounds {
  /** It goes on after an unexpected failure. */
  readonly keepsGoing: boolean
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
  readonly abandonedSeeds: number[] = []
  readonly judgements = noJudgements()
  readonly #startMs = performance.now()
  readonly #bundles: Bundles
  readonly #bounds: SearchBounds

  constructor(bundles: Bundles, bounds: SearchBounds) {
    this.#bundles = bundles
    this.#bounds = bounds
  }

  get elapsedMs(): number {
    return performance.now() - this.#startMs
  }

  async run(workers: readonly Worker[], onUnexpected: (outcome: Outcome) => void): Promise<void> {
    const plans = plansWithin(this.#bounds)
    await distribute(plans, workers, async (plan, worker) => {
      const outcome = await worker.attempt({ plan, bundles: this.#bundles })
      if (!this.#count(outcome)) return
      this.unexpected.push(outcome)
      onUnexpected(outcome)
      if (!this.#bounds.keepsGoing) plans.return()
    })
  }

  summary(): string {
    const { runs, steps, answers, simulatedMs } = this.totals
    const seconds = (ms: number): string => `${Math.round(ms / 1_000)} s`
    const sightings = [...this.expected].map(
      ([name, { count, seed, afterMs }]) =>
        `  ${name}: ${count} times, first with seed ${seed} after ${seconds(afterMs)}`,
    )
    const abandoned = this.abandonedSeeds
    return [
      describeJudgements(this.judgements),
      `Abandoned runs: ${abandoned.length}${abandoned.length > 0 ? `, with the seeds ${abandoned.join(', ')}` : ''}`,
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
    addJudgements(this.judgements, outcome.judgements)
    if (outcome.isAbandoned) this.abandonedSeeds.push(plan.seed)
    for (const name of outcome.expected) {
      const first = this.expected.get(name) ?? { count: 0, seed: plan.seed, afterMs: this.elapsedMs }
      this.expected.set(name, { ...first, count: first.count + 1 })
    }
    return violation !== undefined
  }
}
