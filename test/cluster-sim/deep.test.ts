/** More seeds than `search.test.ts` and `examples.test.ts` have, before a release. */
import { test } from 'vitest'
import { exampleOf, expectToPass, fixedFaults } from './examples.ts'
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
