/** Servers that confirm idle caches less often than every second, under the simulator, a procedure and the model. */
import { expect, test } from 'vitest'
import { describeDifference } from '../model/run/report.ts'
import { SimulatedRunner } from '../model/run/simulated-runner.ts'
import { registry } from '../model/registry/topic.ts'
import { ifFull, isFull } from '../support/full.ts'
import { busyServers, confirmingPerSecond } from './busy-servers.ts'
import { useSimulator } from './fixture.ts'
import { simulate } from './host/simulate.ts'
import type { Bundles, SourceEdit } from './host/world.ts'
import { mutations } from './mutations.ts'
import { planOf, withBusyServers } from './plan.ts'
import {
  changingInterval,
  lostCoordinate,
  returningServer,
  type TracedProcedure,
} from './procedures/intervals.ts'
import { Site } from './procedures/site.ts'
import { storyOf } from './search/story.ts'
import { attempt } from './search/attempt.ts'
import { Confirmations, isOverdue } from './truth/confirmations.ts'

const simulator = useSimulator()
const bundles = await simulator.build(busyServers)
const planted = (name: string, edit: SourceEdit): Promise<Bundles> =>
  simulator.build([edit, mutations[name] as SourceEdit])

async function follow(procedure: TracedProcedure, built: Bundles, seed = 1): Promise<void> {
  const confirmations = new Confirmations()
  const simulation = { seed, bundles: built, onTrace: confirmations.note.bind(confirmations) }
  const { outcome } = await simulate(simulation, (world) => procedure(new Site(world, []), confirmations))
  if ('error' in outcome) throw outcome.error
}

test('caches keep their promises while hosts and strict readers come and go, and the server freezes', async () => {
  const built = await simulator.build(confirmingPerSecond(1))
  for (const seed of isFull ? [1, 2, 3] : [1]) await follow(changingInterval, built, seed)
})

test.each([
  ['interval-not-announced', 'the agreed interval is kept'],
  ['interval-without-offer', /an idle stream counts as confirmed|the agreed interval is kept/],
  ['token-waits-for-interval', 'a deleted token is refused within a second'],
  ['change-waits-for-interval', 'a change arrives at once'],
  ['offer-ignores-readers', 'the interval: '],
  ['silent-server-trusted-too-long', 'a silent server is noticed'],
  ['age-hides-interval', 'the age is true'],
  ['timed-out-query-ends-old', 'a query times out with a young answer'],
])('that procedure finds the planted bug %s', { tags: 'full' }, async (name, finding) => {
  await expect(follow(changingInterval, await planted(name, confirmingPerSecond(1)))).rejects.toThrow(finding)
})

test('agents keep their connection while nothing fails, and a restarted server has its share within three minutes', () =>
  follow(returningServer, bundles))

test('a node that was deregistered has its coordinate again soon', () => follow(lostCoordinate, bundles))

/** Seed 8 pauses the leader, and kills each agent. 7, 29 and 50 have a server and a client agent of the last release. */
test.each([8, 7, ...ifFull(14, 21, 29, 50)])(
  'seed %i keeps every promise under several intervals',
  async (seed) => {
    const outcome = await attempt({ plan: withBusyServers(planOf(seed)), bundles })
    expect(storyOf(outcome)).toMatch(/hasBusyServers = true.*Every promise holds\.$/s)
    expect(outcome.intervalsMs.length).toBeGreaterThan(1)
    expect(outcome.intervalsMs.at(-1)).toBeGreaterThan(2_000)
  },
)

test.each(['interval-not-announced', 'interval-without-offer'])(
  'a seed finds the planted bug %s',
  { tags: 'full' },
  async (name) => {
    const { violation } = await attempt({
      plan: withBusyServers(planOf(14)),
      bundles: await planted(name, busyServers),
    })
    expect(violation?.promise).toBe('confirmed')
  },
)

/** Resolves with the intervals that were used. With access control, the model's `acl.token_ttl` of a second allows no offer. */
async function expectAgreement(seed: number, oldAgents: readonly string[]): Promise<number[]> {
  const confirmations = new Confirmations()
  const onTrace = confirmations.note.bind(confirmations)
  const runner = Object.assign(new SimulatedRunner(registry, bundles), { oldAgents, onTrace })
  const plan = { ...registry.planOf(seed, false), hasBusyServers: true }
  const { differences, isComplete } = await runner.run(plan, 30_000)
  expect(differences.map(describeDifference)).toEqual([])
  expect(isComplete).toBe(true)
  expect(confirmations.gaps.filter(isOverdue)).toEqual([])
  return confirmations.intervalsMs()
}

function expectLongIntervals(intervalsMs: readonly number[]): void {
  expect(new Set(intervalsMs).size).toBeGreaterThan(1)
  expect(Math.max(...intervalsMs)).toBeGreaterThan(2_000)
}

test.each([[3, ['b']], ...ifFull([23, []])] as const)(
  'every reader agrees with the model of the registry with seed %i, and the last release on %j',
  async (seed, oldAgents) => expectLongIntervals(await expectAgreement(seed, oldAgents)),
)

test('every reader agrees with the model beside a server of the last release', { tags: 'full' }, async () => {
  const intervalsMs: number[] = []
  // That server is not built to be busy, and both hosts may happen to choose it.
  for (const server of ['s1', 's2', 's3']) intervalsMs.push(...(await expectAgreement(2, ['b', server])))
  expectLongIntervals(intervalsMs)
})
