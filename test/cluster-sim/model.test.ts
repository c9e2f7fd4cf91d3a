/** The model on simulated agents. It includes the registry's seeds that run on real ones only with `--full`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { bugs } from '../model/peering/bugs.ts'
import { situations, situationsIn } from '../model/peering/situations.ts'
import { peering } from '../model/peering/topic.ts'
import { describeDifference } from '../model/run/report.ts'
import { SimulatedRunner } from '../model/run/simulated-runner.ts'
import type { Outcome } from '../model/run/topic.ts'
import { seeds } from '../model/seeds.ts'
import { planIn, topicNamed, type TopicName } from '../model/topics.ts'
import { ifFull } from '../support/full.ts'
import { buildBundles } from './host/bundle.ts'
import type { Bundles, SourceEdit } from './host/world.ts'

const timeoutMs = 30_000
const folder = mkdtempSync(join(tmpdir(), 'proconsul-cluster-sim-'))
let unedited: Bundles

beforeAll(async () => {
  unedited = await buildBundles(folder, { releases: ['current'] })
})
afterAll(() => rmSync(folder, { recursive: true }))

function run(name: TopicName, seed: number, bundles: Bundles, stepsMax?: number): Promise<Outcome> {
  const topic = topicNamed(name)
  const plan = topic.planOf(seed, true)
  return new SimulatedRunner(topic, bundles).run({ ...plan, steps: plan.steps.slice(0, stepsMax) }, timeoutMs)
}

const edited = (edit: SourceEdit): Promise<Bundles> => buildBundles(folder, { releases: ['current'], edit })

test.each([['alarms', 3, 8], ['tokens', 1, 1], ...ifFull(['tokens', 2, 1], ['registry', 1, 80])] as const)(
  'every reader agrees with the model of %s in the run with seed %i',
  async (name, seed, answersPerStep) => {
    const { differences, answers, steps, isComplete } = await run(name, seed, unedited)
    const again = `npm run model -- --simulated --topic=${name} --seed=${seed} --runs=1 --acl`
    expect(differences.map(describeDifference), again).toEqual([])
    expect(isComplete).toBe(true)
    expect(answers).toBeGreaterThan(answersPerStep * steps)
  },
)

test.each([
  ...seeds.registry.open.map((seed) => [seed, false] as const),
  ...seeds.registry.withAccessControl.slice(1).map((seed) => [seed, true] as const),
  // Without servers, a service loses its last instance, and DNS is asked for it with a tag.
  ...ifFull([8016, true] as const),
])(
  'every reader agrees with the model of the registry with seed %i, ACLs: %s',
  async (seed, hasAccessControl) => {
    const topic = topicNamed('registry')
    const outcome = await new SimulatedRunner(topic, unedited).run(
      planIn(topic, seed, hasAccessControl),
      timeoutMs,
    )
    expect(outcome.differences.map(describeDifference)).toEqual([])
    expect(outcome.isComplete).toBe(true)
    expect(outcome.answers).toBeGreaterThan(40 * outcome.steps)
  },
)

test.each(['registry', 'alarms', 'tokens'] as const)(
  'a seed of %s always leads to the same run',
  { tags: 'full' },
  async (name) => {
    const { hash } = await run(name, 3, unedited, 3)
    expect(hash).toMatch(/^[\da-f]{8}$/)
    expect((await run(name, 3, unedited, 3)).hash).toBe(hash)
  },
)

test('the registry finds DNS that answers with failed instances', async () => {
  const bundles = await edited({
    file: 'src/dns/answer/candidates.ts',
    find: 'candidateOf(healthOf(instance), onlyPassing) : noCandidate',
    replace: 'candidateOf(healthOf({ ...instance, checks: [] }), onlyPassing) : noCandidate',
  })
  const { differences } = await run('registry', 1, bundles, 15)
  expect(differences.length).toBeGreaterThan(0)
  expect(differences.filter(({ subject }) => !subject.startsWith('DNS '))).toEqual([])
})

test('alarms find a leader that announces no recovery', { tags: 'full' }, async () => {
  const bundles = await edited({
    file: 'src/features/notifications/planner.ts',
    find: "drafts('recovery', recoveries,",
    replace: "drafts('recovery', [],",
  })
  const { differences } = await run('alarms', 2, bundles, 20)
  expect(differences.map(({ subject }) => subject)).toContain('all')
})

describe('peering', () => {
  const seedOfCi = 106

  test('the seed of CI meets every situation', () => {
    expect(situationsIn(peering.planOf(seedOfCi, true))).toEqual(Object.keys(situations))
  })

  test.each([[seedOfCi, true], ...ifFull([2279, true], [1, false], [4, false], [154_139, false])] as const)(
    'every reader agrees with the model with seed %i, ACLs: %s',
    async (seed, hasAccessControl) => {
      const plan = peering.planOf(seed, hasAccessControl)
      const { differences, answers, steps } = await new SimulatedRunner(peering, unedited).run(
        plan,
        timeoutMs,
      )
      expect(differences.map(describeDifference)).toEqual([])
      expect(steps).toBe(plan.steps.length)
      expect(answers).toBeGreaterThan(50 * steps)
    },
  )

  test.each(Object.entries(bugs))('the planted bug %s is found', { tags: 'full' }, async (_, bug) => {
    const plan = { ...peering.planOf(1, false), steps: bug.operations.map((operation) => ({ operation })) }
    const { differences } = await new SimulatedRunner(peering, await edited(bug)).run(plan, 10_000)
    expect(differences.length).toBeGreaterThan(0)
    for (const difference of differences) expect(describeDifference(difference)).toMatch(bug.finding)
  })
})
