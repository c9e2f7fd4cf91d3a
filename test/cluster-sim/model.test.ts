/** The model on simulated agents. The seeds are others than those that run on real ones. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { describeDifference } from '../model/run/report.ts'
import { SimulatedRunner } from '../model/run/simulated-runner.ts'
import type { Outcome } from '../model/run/topic.ts'
import { topicNamed, type TopicName } from '../model/topics.ts'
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

test.each([
  ['registry', 1, 80],
  ['alarms', 2, 8],
  ['tokens', 1, 1],
  ['tokens', 2, 1],
] as const)(
  'every reader agrees with the model of %s in the run with seed %i',
  async (name, seed, answersPerStep) => {
    const { differences, answers, steps, isComplete } = await run(name, seed, unedited)
    const again = `npm run model -- --simulated --topic=${name} --seed=${seed} --runs=1 --acl`
    expect(differences.map(describeDifference), again).toEqual([])
    expect(isComplete).toBe(true)
    expect(answers).toBeGreaterThan(answersPerStep * steps)
  },
)

test.each(['registry', 'alarms', 'tokens'] as const)(
  'a seed of %s always leads to the same run',
  async (name) => {
    const { hash } = await run(name, 3, unedited, 3)
    expect(hash).toMatch(/^[\da-f]{8}$/)
    expect((await run(name, 3, unedited, 3)).hash).toBe(hash)
  },
)

test('the registry finds DNS that answers with failed instances', async () => {
  const bundles = await edited({
    file: 'src/dns/answer/candidates.ts',
    find: 'candidateOf(healthOf(instance), onlyPassing) : out',
    replace: 'candidateOf(healthOf({ ...instance, checks: [] }), onlyPassing) : out',
  })
  const { differences } = await run('registry', 1, bundles, 15)
  expect(differences.length).toBeGreaterThan(0)
  expect(differences.filter(({ subject }) => !subject.startsWith('DNS '))).toEqual([])
})

test('alarms find a leader that announces no recovery', async () => {
  const bundles = await edited({
    file: 'src/features/notifications/planner.ts',
    find: "drafts('recovery', recoveries,",
    replace: "drafts('recovery', [],",
  })
  const { differences } = await run('alarms', 2, bundles, 20)
  expect(differences.map(({ subject }) => subject)).toContain('all')
})
