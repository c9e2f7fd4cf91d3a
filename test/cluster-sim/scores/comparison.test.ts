import { expect, test } from 'vitest'
import type { Attempt, Outcome } from '../search/attempt.ts'
import { plainSettings } from '../settings.ts'
import { Comparison } from './comparison.ts'
import { noScores, worseSums } from './scores.ts'

/** The last release always has 100 failed calls, and the current code these, one for each timing. */
async function compare(failedCalls: number[], violation?: object) {
  const attempt = async ({ plan, release }: Attempt) => {
    const scores = { ...noScores(), failedCalls: release ? 100 : failedCalls[plan.seed] }
    return { plan, scores, violation: release ? undefined : violation } as Outcome
  }
  const comparison = new Comparison({}, '0.12.0')
  const result = await comparison.add({ seed: 0, settings: plainSettings, steps: [] }, { attempt })
  return { ...result, summary: comparison.summary() }
}

test.each([
  [[130], false],
  [[200, 200], true],
  [[200, 100, 100], false],
  [[200, 100, 200], true],
])('whether %j failed calls are clearly worse than 100: %s', async (failedCalls, expected) => {
  const { isWorse, pairs, summary } = await compare(failedCalls)
  expect([isWorse, pairs.length]).toEqual([expected, failedCalls.length])
  expect(summary).toMatch(new RegExp(`failed calls +100 +${failedCalls[0]}\n`))
})

test('a promise that only the current code breaks makes a plan worse, whatever its scores', async () => {
  expect((await compare([0], { promise: 'once' })).summary).toContain('Seeds that got worse: 0')
})

test('a small loss in every plan makes the sum worse, but scatter does not', () => {
  const plansWith = (lossOf: (at: number) => number) =>
    Array.from(
      { length: 30 },
      (_, at) =>
        [
          { ...noScores(), failedCalls: 100 },
          { ...noScores(), failedCalls: 100 + lossOf(at) },
        ] as const,
    )
  expect(worseSums(plansWith(() => 10))).toEqual(['failedCalls'])
  expect(worseSums(plansWith((at) => (at % 2 ? 60 : -40)))).toEqual([])
})
