import { afterAll, expect, test } from 'vitest'
import { proconsul } from '../support/agent-process.ts'
import { planOf } from './run/plan.ts'
import { describeDifference, describeSteps } from './run/report.ts'
import { Runner } from './run/runner.ts'

/** Together they take about three minutes. */
export const seeds = { open: [2, 3, 21, 23], withAccessControl: [2, 11, 19, 26] }

/** Far beyond what a slow, busy machine needs. */
const patienceMs = 90_000

/** One test for each seed, on one cluster. */
export function testSeeds(hasAccessControl: boolean): void {
  const runner = new Runner(proconsul)
  afterAll(() => runner.stop())

  test.each(hasAccessControl ? seeds.withAccessControl : seeds.open)(
    'every reader agrees with the model in the run with seed %i',
    async (seed) => {
      const plan = planOf(seed, hasAccessControl)
      const { differences, answers, steps } = await runner.run(plan, patienceMs)
      const again = `npm run model -- --seed=${seed} --runs=1${hasAccessControl ? ' --acl' : ''}`
      if (differences.length > 0) console.log(`${describeSteps(plan)}\n${runner.log}`)
      expect(differences.map(describeDifference), again).toEqual([])
      expect(answers).toBeGreaterThan(40 * steps)
    },
  )
}
