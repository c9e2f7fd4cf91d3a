/** The simulator as the oracle for peering. `mutations.test.ts` has its planted bugs. */
import { expect, test } from 'vitest'
import { ifFull } from '../support/full.ts'
import { useSimulator } from './fixture.ts'
import { planOf, withPeers } from './plan.ts'
import { storyOf } from './search/story.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test.each([4, ...ifFull(1, 2, 3, 700_001)])('with peers, seed %i keeps every promise', async (seed) => {
  const outcome = await worker.attempt({ plan: withPeers(planOf(seed)), bundles })
  expect(storyOf(outcome)).toMatch(/isPeered = true.*Every promise holds\.$/s)
})

test.each([[34, 2], ...ifFull([37, 2], [4, 8])] as const)(
  'with peers, seed %i keeps every promise with only %i receipts',
  async (seed, receipts) => {
    const outcome = await worker.attempt({ plan: withPeers(planOf(seed, receipts)), bundles })
    expect(storyOf(outcome)).toMatch(/writeReceipts = \d.*isPeered = true.*Every promise holds\.$/s)
  },
)
