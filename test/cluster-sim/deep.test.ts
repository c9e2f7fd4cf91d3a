/** More seeds than `search.test.ts` and `examples.full.test.ts` have, before a release. An example with an expected failure must still show it. */
import { expect, test } from 'vitest'
import { exampleOf, expectToPass, fixedFaults, openFaults } from './examples.ts'
import { expectSoundSeeds, useSimulator } from './fixture.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test.each([11, 21, 31])('ten seeds from %i keep every promise', { timeout: 900_000 }, (firstSeed) =>
  expectSoundSeeds(firstSeed, bundles, worker),
)

test.each(fixedFaults)('the fault %s stays fixed with another timing', { timeout: 120_000 }, async (name) =>
  expectToPass(await worker.attempt({ plan: exampleOf(name, 1), bundles })),
)

/** Any change of the agent shifts the timing of a seed, and most faults need some luck. */
const seedsMax = 60

test.each(openFaults)('the expected failure %s still occurs', { timeout: 600_000 }, async (name) => {
  for (let timing = 0; timing < seedsMax; timing++)
    if ((await worker.attempt({ plan: exampleOf(name, timing), bundles })).expected.includes(name)) return
  expect.fail(`${seedsMax} seeds do not show it; if it is fixed, set fixedIn in expected-failures.ts`)
})
