/** Runs the same plans on an earlier release and on the current code. */
import type { Bundles, Release } from '../host/world.ts'
import type { Plan } from '../plan.ts'
import type { Outcome } from '../search/attempt.ts'
import { storyOf } from '../search/story.ts'
import type { Worker } from '../search/workers.ts'
import {
  formatScores,
  sumOf,
  worseScores,
  worseSums,
  type ScoreName,
  type ScorePair,
  type Scores,
} from './scores.ts'

type Pair = readonly [before: Outcome, after: Outcome]

export interface PlanResult {
  /** The runs with the plan's own seed, then those with other timings. */
  readonly pairs: readonly [Pair, ...Pair[]]
  readonly worse: readonly ScoreName[]
  /** A score is clearly worse, or the current code alone has an unexpected failure. */
  readonly isWorse: boolean
}

/** Two releases never have the same timing, so a plan that looks worse runs up to this often. */
const timingsMax = 3

const scoresOf = ([before, after]: Pair): ScorePair => [before.scores, after.scores]

const failsAnew = ([before, { isStuck, violation }]: Pair): boolean =>
  (isStuck && !before.isStuck) || (violation !== undefined && violation.promise !== before.violation?.promise)

export class Comparison {
  readonly #worseSeeds: number[] = []
  /** Without the repetitions, which would bias the sums. */
  readonly #scores: ScorePair[] = []
  readonly #failingSeeds: number[] = []
  readonly #bundles: Bundles
  readonly #release: Release
  readonly #keepsLog: boolean

  constructor(bundles: Bundles, release: Release, keepsLog = false) {
    this.#bundles = bundles
    this.#release = release
    this.#keepsLog = keepsLog
  }

  get isWorse(): boolean {
    return this.#worseSeeds.length > 0 || worseSums(this.#scores).length > 0
  }

  async add(plan: Plan, worker: Pick<Worker, 'attempt'>): Promise<PlanResult> {
    const runBoth = async (seed: number): Promise<Pair> => {
      const attempt = {
        plan: { ...plan, seed },
        bundles: this.#bundles,
        isScored: true,
        keepsLog: this.#keepsLog,
      }
      return [await worker.attempt({ ...attempt, release: this.#release }), await worker.attempt(attempt)]
    }
    const first = await runBoth(plan.seed)
    const pairs: [Pair, ...Pair[]] = [first]
    let worse = worseScores([scoresOf(first)])
    for (let isOpen = worse.length > 0; isOpen; isOpen = worse.length === 0 && pairs.length < timingsMax) {
      pairs.push(await runBoth(plan.seed + pairs.length))
      worse = worseScores(pairs.map(scoresOf))
    }
    const isWorse = worse.length > 0 || failsAnew(first)
    this.#scores.push(scoresOf(first))
    if (isWorse) this.#worseSeeds.push(plan.seed)
    if (first[1].violation) this.#failingSeeds.push(plan.seed)
    return { pairs, worse, isWorse }
  }

  /** The stories of both releases, and their scores. */
  describe({ pairs, worse, isWorse }: PlanResult): string {
    const [[before, after]] = pairs
    const reason = worse.length > 0 ? 'see its scores' : 'only the current code fails in this way'
    return [
      `=== On ${this.#release}`,
      ...before.log,
      storyOf(before),
      '=== On the current code',
      ...after.log,
      storyOf(after),
      `=== Scores of seed ${after.plan.seed}${pairs.length > 1 ? `, summed over ${pairs.length} timings` : ''}`,
      this.#table(pairs.map(scoresOf), worse),
      isWorse ? `The plan got worse: ${reason}.` : 'The plan is no worse.',
    ].join('\n')
  }

  summary(): string {
    return [
      `Sums over ${this.#scores.length} plans:`,
      this.#table(this.#scores, worseSums(this.#scores)),
      `Seeds with an unexpected failure on the current code: ${this.#failingSeeds.join(', ') || 'none'}`,
      `Seeds that got worse: ${this.#worseSeeds.join(', ') || 'none'}`,
    ].join('\n')
  }

  #table(scores: readonly ScorePair[], worse: readonly ScoreName[]): string {
    const sum = (side: 0 | 1): Scores => sumOf(scores.map((pair) => pair[side]))
    return formatScores(
      [
        [this.#release, sum(0)],
        ['current', sum(1)],
      ],
      worse,
    )
  }
}
