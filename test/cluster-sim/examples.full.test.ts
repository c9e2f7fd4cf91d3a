/** An example without an expected failure must pass. */
import { test } from 'vitest'
import { exampleOf, expectToPass, fixedFaults } from './examples.ts'
import { useSimulator } from './fixture.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test.each(fixedFaults)('the fault %s stays fixed', { timeout: 120_000 }, async (name) =>
  expectToPass(await worker.attempt({ plan: exampleOf(name, 0), bundles })),
)
