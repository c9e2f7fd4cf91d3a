import { expect, test } from 'vitest'
import { expectSoundSeeds, searchTenSeeds, useSimulator } from './fixture.ts'
import { mutations } from './mutations.ts'
import { planOf } from './plan.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test('the first ten seeds keep every promise', { timeout: 900_000 }, () =>
  expectSoundSeeds(1, bundles, worker),
)

test.each(['leader-skips-read-barrier', 'lock-delay-skipped', 'cas-always-succeeds'])(
  'the same seeds find the planted bug %s',
  async (name) => {
    const { unexpected } = await searchTenSeeds(1, await simulator.build(mutations[name]), worker)
    expect(unexpected[0]?.violation?.promise).toBeOneOf(['linearizable', 'durable', 'one-holder'])
  },
)

test('a seed has the same hash in a new process as after other runs', { timeout: 300_000 }, async () => {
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
})
