/** More seeds than `search.test.ts` has, before a release. */
import { test } from 'vitest'
import { expectSoundSeeds, useSimulator } from './fixture.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test.each([11, 21, 31])('ten seeds from %i keep every promise', { timeout: 900_000 }, (firstSeed) =>
  expectSoundSeeds(firstSeed, bundles, worker),
)
