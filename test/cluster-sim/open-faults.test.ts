/** An example with an expected failure must still show it. */
import { expect, test } from 'vitest'
import { exampleOf, openFaults } from './examples.ts'
import { useSimulator } from './fixture.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

/** Any change of the agent shifts the timing of a seed, and most faults need some luck. */
const seedsMax = 60

test.each(openFaults)('the expected failure %s still occurs', { timeout: 600_000 }, async (name) => {
  for (let timing = 0; timing < seedsMax; timing++)
    if ((await worker.attempt({ plan: exampleOf(name, timing), bundles })).expected.includes(name)) return
  expect.fail(`${seedsMax} seeds do not show it; if it is fixed, set fixedIn in expected-failures.ts`)
})
