import { expect, test } from 'vitest'
import { expectSound, expectSoundSeeds, searchTenSeeds, useSimulator } from './fixture.ts'
import { mutations } from './mutations.ts'
import { planOf } from './plan.ts'
import { Search } from './search/search.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

/** Between them, they have locks, ACLs, two datacenters, a single server, few receipts and the last release. */
test.each([2, 3, 4, 7])('seed %i keeps every promise', async (firstSeed) => {
  const search = new Search(bundles, { firstSeed, runs: 1, minutes: Infinity, keepsGoing: false })
  await search.run([worker], () => {})
  expectSound(search, 1)
})

test('one of them finds a check-and-set that always succeeds', async () => {
  const edited = await simulator.build(mutations['cas-always-succeeds'])
  const { violation } = await worker.attempt({ plan: planOf(4), bundles: edited })
  expect(violation?.promise).toBeOneOf(['linearizable', 'durable', 'one-holder'])
})

test('the first ten seeds keep every promise', { tags: 'full', timeout: 900_000 }, () =>
  expectSoundSeeds(1, bundles, worker),
)

test.each(['leader-skips-read-barrier', 'lock-delay-skipped', 'cas-always-succeeds'])(
  'the same seeds find the planted bug %s',
  { tags: 'full' },
  async (name) => {
    const { unexpected } = await searchTenSeeds(1, await simulator.build(mutations[name]), worker)
    expect(unexpected[0]?.violation?.promise).toBeOneOf(['linearizable', 'durable', 'one-holder'])
  },
)

test(
  'a seed has the same hash in a new process as after other runs',
  { tags: 'full', timeout: 300_000 },
  async () => {
    const seeds = Array.from({ length: 200 }, (_, at) => at + 1)
    const mixed = seeds
      .map((seed) => planOf(seed))
      .find(({ settings }) => settings.oldRelease === 'some' && settings.hasAccessControl)
    const federated = seeds
      .map((seed) => planOf(seed))
      .find(({ settings }) => settings.hasSecondDatacenter && settings.hasLocks)
    const hashes = []
    for (const plan of [mixed!, federated!]) {
      const { hash } = await worker.attempt({ plan, bundles })
      expect((await simulator.newWorker().attempt({ plan, bundles })).hash).toBe(hash)
      hashes.push(hash)
    }
    expect(hashes[0]).not.toBe(hashes[1])
  },
)
