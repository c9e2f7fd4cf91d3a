import { expect, test } from 'vitest'
import { useSimulator } from './fixture.ts'
import { planOf } from './plan.ts'
import { Search } from './search/search.ts'
import { commandFor, storyOf } from './search/story.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test.each([1, 11, 21, 31])(
  'ten seeds from %i keep every promise, apart from expected failures',
  { timeout: 300_000 },
  async (firstSeed) => {
    const search = new Search(bundles, { firstSeed, runs: 10, minutes: Infinity, keepsGoing: false })
    await search.run([worker], () => {})
    const stories = search.unexpected.map(
      (outcome) => `${storyOf(outcome)}\n${commandFor({ seed: outcome.plan.seed, plain: [] })} --shrink`,
    )
    expect(stories.join('\n')).toBe('')
    expect(search.totals.steps).toBeGreaterThan(50)
    expect(search.totals.answers).toBeGreaterThan(10_000)
  },
)

test('a seed has the same hash in a new process as after other runs', { timeout: 300_000 }, async () => {
  const seeds = Array.from({ length: 200 }, (_, at) => at + 1)
  const mixed = seeds
    .map(planOf)
    .find(({ settings }) => settings.oldRelease === 'some' && settings.hasAccessControl)
  const federated = seeds
    .map(planOf)
    .find(({ settings }) => settings.hasSecondDatacenter && settings.hasLocks)
  const hashes = []
  for (const plan of [mixed!, federated!]) {
    const { hash } = await worker.attempt({ plan, bundles })
    expect((await simulator.newWorker().attempt({ plan, bundles })).hash).toBe(hash)
    hashes.push(hash)
  }
  expect(hashes[0]).not.toBe(hashes[1])
})
