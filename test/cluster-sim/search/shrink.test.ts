import { expect, test } from 'vitest'
import { planOf, type Plan } from '../plan.ts'
import { select, shrink, unusualSettings } from './shrink.ts'

const seed = Array.from({ length: 100 }, (_, at) => at + 1).find((each) => {
  const { steps, settings } = planOf(each)
  return steps.length >= 12 && settings.hasLocks && unusualSettings(settings).length > 3
})!
const { steps } = planOf(seed)
const has = (plan: Plan, at: number): boolean =>
  plan.steps.some((step) => JSON.stringify(step) === JSON.stringify(steps[at]))

test('only the steps and settings that a failure needs remain', async () => {
  const fails = async (plan: Plan) => has(plan, 1) && has(plan, 6) && plan.settings.hasLocks
  const shortest = await shrink(seed, steps[8]!.atMs, fails)
  expect(shortest.keep).toEqual([2, 7])
  expect(unusualSettings(select(shortest).settings)).toEqual(['hasLocks'])
})

test('a step after the failure stays if the failure needs it', async () => {
  const shortest = await shrink(seed, 0, async (plan) => has(plan, steps.length - 1))
  expect(shortest.keep).toEqual([steps.length])
})
