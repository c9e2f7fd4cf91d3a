/** The plans in `examples/`. One with an expected failure must still show it, and every other must pass. */
import { readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { expectedFailures } from './expected-failures.ts'
import { useSimulator } from './fixture.ts'
import { loadPlan } from './search/plan-file.ts'
import { storyOf } from './search/story.ts'

const folder = join(import.meta.dirname, 'examples')
const names = readdirSync(folder).map((file) => basename(file, '.json'))
const planOf = (name: string) => loadPlan(join(folder, `${name}.json`))
const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

/** Any change of the agent shifts the timing of a seed, and most faults need some luck. */
const seedsMax = 60

const unfixed = Object.keys(expectedFailures).filter((name) => !expectedFailures[name]?.fixedIn)

test.each(unfixed)('the expected failure %s still occurs', { timeout: 600_000 }, async (name) => {
  const plan = planOf(name)
  for (let seed = plan.seed; seed < plan.seed + seedsMax; seed++)
    if ((await worker.attempt({ plan: { ...plan, seed }, bundles })).expected.includes(name)) return
  expect.fail(`${seedsMax} seeds do not show it; if it is fixed, set fixedIn in expected-failures.ts`)
})

test.each(names.filter((name) => !unfixed.includes(name)))(
  'the fault %s stays fixed',
  { timeout: 120_000 },
  async (name) => {
    const plan = planOf(name)
    for (const seed of [plan.seed, plan.seed + 1]) {
      const outcome = await worker.attempt({ plan: { ...plan, seed }, bundles })
      const isCutShort = outcome.expected.some((other) => expectedFailures[other]?.endsRun)
      expect(outcome.violation || isCutShort ? storyOf(outcome) : '').toBe('')
    }
  },
)
