/** The parts of a run that need no agents: plans, shrinking, and the verdicts themselves. */
import { globSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { Reader } from './registry/readers/reader.ts'
import { planOf, type Plan } from './registry/plan.ts'
import { shrink } from './run/shrink.ts'
import { Timeline } from './registry/timeline.ts'
import { registry } from './registry/topic.ts'
import type { Plan as AnyPlan } from './run/topic.ts'
import { seeds } from './seeds.ts'
import { answers } from './spec/answers.ts'
import { apply, type Operation } from './spec/operations.ts'
import { afterChange, noLosses, wrongProtection } from './spec/protection.ts'
import { catalogAt, emptyWorld, type Status, type World } from './spec/world.ts'

const plans = [
  ...seeds.registry.open.map((seed) => planOf(seed, false)),
  ...seeds.registry.withAccessControl.map((seed) => planOf(seed, true)),
]

test('the specification imports nothing from outside', () => {
  const texts = globSync(`${import.meta.dirname}/spec/*.ts`).map((file) => readFileSync(file, 'utf8'))
  const imports = texts.flatMap((text) => [...text.matchAll(/from '([^']+)'/g)].map(([, target]) => target))
  expect(imports.length).toBeGreaterThan(3)
  expect(imports.filter((target) => !/^\.\/[\w-]+\.ts$/.test(target ?? ''))).toEqual([])
})

test('a seed always gives the same plan', () => {
  expect(planOf(7, true)).toEqual(planOf(7, true))
  expect(planOf(7, true)).not.toEqual(planOf(8, true))
})

test('the seeds of the tests have every kind of operation, on every node', () => {
  const kindsOf = (some: readonly Plan[]): string[] => {
    const operations = some.flatMap(({ steps }) => steps.map(({ operation }) => operation))
    return [
      ...new Set(
        operations.map((each) => (each.type === 'register' ? `register on ${each.node}` : each.type)),
      ),
    ].toSorted()
  }
  const many = Array.from({ length: 100 }, (_, seed) => planOf(seed, true))
  expect(kindsOf(plans)).toEqual(kindsOf(many))
})

test('shrinking keeps only the steps that a difference needs, and those that make them possible', async () => {
  const plan = plans.find(({ steps }) => steps.some(({ operation }) => operation.type === 'restore')) as Plan
  const fails = ({ steps }: AnyPlan) =>
    Promise.resolve(steps.some(({ operation }) => operation.type === 'restore'))
  const difference = { step: plan.steps.length, subject: 'a reader', text: '' }
  const { steps, reader } = await shrink(registry, plan, difference, fails, Infinity)
  expect([steps.map(({ operation }) => operation.type), reader]).toEqual([['save', 'restore'], 'a reader'])
})

const register = (number: number): Operation => ({
  type: 'register',
  node: 'a',
  service: 'web',
  check: 'ttl',
  status: 'passing',
  id: `web-${number}`,
  port: number,
  tags: [],
  weight: 1,
  threshold: 0.85,
  isInMesh: false,
})
const report = (number: number, status: Status): Operation => ({
  type: 'report',
  node: 'a',
  id: `web-${number}`,
  status,
})

test('an answer is wrong if it is older than the reader allows, or was never true', () => {
  const timeline = new Timeline(emptyWorld())
  timeline.add(apply(timeline.current, register(1)) as World)
  timeline.confirm()
  const askedMs = performance.now() + 1
  const verdict = (ageMaxMs: number, rows: string[]) =>
    timeline.fault(
      { agent: 'a', answer: answers.usable({ service: 'web' }), ageMaxMs } as Reader,
      rows,
      askedMs,
    )
  expect(verdict(0, ['1'])).toBeUndefined()
  expect(verdict(1_000, [])).toBeUndefined()
  expect(verdict(0, [])).toContain('lacks "1"')
  expect(verdict(Infinity, ['1', '2'])).toContain('has "2"')
})

test.each<[string, Operation[], number[], string | undefined]>([
  ['keep the last instance', [report(1, 'critical')], [1], undefined],
  ['not drop the last instance', [report(1, 'critical')], [], 'none of 1 failed'],
  ['not keep a replaced instance', [report(1, 'critical'), register(2)], [1], 'has been replaced'],
  [
    'not take a warning for a failure',
    [...[2, 3, 4, 5, 6, 7].map(register), report(1, 'critical'), report(2, 'warning')],
    [1],
    'enough are up',
  ],
])('protection must %s', (_, operations, kept, fault) => {
  let [world, losses] = [emptyWorld(), noLosses]
  for (const operation of [register(1), ...operations]) {
    const after = apply(world, operation) as World
    losses = afterChange(losses, catalogAt(world), catalogAt(after), true)
    world = after
  }
  expect(wrongProtection(losses, catalogAt({ ...world, kept }), false)).toEqual(
    fault && expect.stringContaining(fault),
  )
})
