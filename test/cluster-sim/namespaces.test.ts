/** The simulator and the model as the oracle for namespaces. */
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { leaks, register } from '../model/namespaces/leaks.ts'
import { namespaces } from '../model/namespaces/topic.ts'
import { describeDifference } from '../model/run/report.ts'
import { SimulatedRunner } from '../model/run/simulated-runner.ts'
import type { Plan, Topic } from '../model/run/topic.ts'
import { planIn, topics } from '../model/topics.ts'
import { ifFull, isFull } from '../support/full.ts'
import { useSimulator } from './fixture.ts'
import type { SourceEdit } from './host/world.ts'
import { mutations } from './mutations.ts'
import { inNamespace, planOf } from './plan.ts'
import { loadPlan } from './search/plan-file.ts'
import { storyOf } from './search/story.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

async function expectAgreement(topic: Topic, plan: Plan): Promise<void> {
  const { differences, isComplete, answers, steps } = await new SimulatedRunner(topic, bundles).run(
    plan,
    30_000,
  )
  expect(differences.map(describeDifference)).toEqual([])
  expect(isComplete).toBe(true)
  expect(answers).toBeGreaterThan((topic === topics.alarms ? 8 : 30) * steps)
}

async function firstDifference(topic: Topic, plan: Plan, edit?: SourceEdit): Promise<string | undefined> {
  const runner = new SimulatedRunner(topic, edit ? await simulator.build(edit) : bundles)
  return (await runner.run(plan, 15_000)).differences.map(describeDifference)[0]
}

describe('a namespace behaves like a cluster', () => {
  test.each([4, ...ifFull(2, 3, 7)])('seed %i of the simulator keeps every promise', async (seed) => {
    const outcome = await worker.attempt({ plan: inNamespace(planOf(seed), 'dev'), bundles })
    expect(storyOf(outcome)).toMatch(/namespace = dev.*Every promise holds\.$/s)
    expect(outcome.answers).toBeGreaterThan(1_000)
  })

  test.each([
    ['registry', 250, true],
    ['registry', 2, true],
    ['registry', 3, false],
    ['registry', 23, false],
    ['alarms', 3, true],
  ] as const)(
    'every reader agrees with the model of %s with seed %i, ACLs: %s',
    { tags: 'full' },
    (name, seed, hasAccessControl) =>
      expectAgreement(topics[name], planIn(topics[name], seed, hasAccessControl, 'dev')),
  )

  test('a session may name the check of a cluster service, although no namespace lists the servers', () => {
    const check = { node: 'h1', id: 'web-1' } as const
    const steps = [
      { operation: { ...register('dev', 10_001), ...check } },
      { operation: { type: 'create-session', in: 'dev', session: 's', check, behavior: 'release' } },
    ]
    return expectAgreement(namespaces, { ...namespaces.planOf(1, false), steps })
  })

  test('the simulator finds a deletion that reaches default', async () => {
    const name = 'namespace-deletes-keys-of-default'
    const plan = loadPlan(join(import.meta.dirname, `mutations/${name}.json`))
    const { violation } = await worker.attempt({ plan, bundles: await simulator.build(mutations[name]) })
    expect(violation?.promise).toBeOneOf(['linearizable', 'durable', 'wakes'])
  })

  test('the model finds DNS that answers from default', { tags: 'full' }, async () => {
    const plan = planIn(topics.registry, 1, true, 'dev')
    const short = { ...plan, steps: plan.steps.slice(0, 4) }
    expect(
      await firstDifference(topics.registry, short, mutations['namespace-resolves-in-default']),
    ).toContain('DNS ')
  })
})

describe('namespaces do not interact', () => {
  const seedOfCi = 72

  test('the seed of CI has every kind of loss', () => {
    const kinds = namespaces
      .planOf(seedOfCi, true)
      .steps.map(({ operation }) => (operation.revives ? 'revival' : operation.type))
    expect(kinds).toEqual(
      expect.arrayContaining(['wipe-client', 'downgrade-client', 'recreate', 'revival', 'stop-servers']),
    )
  })

  test('the seed of CI has an external node with the name of the host that it wipes later', () => {
    const { steps } = namespaces.planOf(seedOfCi, true)
    const wipe = steps.findLastIndex(({ operation }) => operation.type === 'wipe-client')
    expect(steps.slice(0, wipe).map(({ namesake }) => namesake?.node)).toContain('a')
  })

  test.each([[seedOfCi, true], ...ifFull([1, false], [2, false], [3, true], [4, true])] as const)(
    'each agrees with its own model with seed %i, ACLs: %s',
    (seed, hasAccessControl) => expectAgreement(namespaces, namespaces.planOf(seed, hasAccessControl)),
  )

  test.each(Object.entries(leaks).slice(0, isFull ? undefined : 1))(
    'the planted bug %s is found',
    async (_, leak) => {
      const plan = {
        ...namespaces.planOf(1, false),
        steps: leak.operations.map((operation) => ({ operation })),
      }
      expect(await firstDifference(namespaces, plan, leak)).toMatch(leak.finding)
      expect(await firstDifference(namespaces, plan)).toBeUndefined()
    },
  )
})
