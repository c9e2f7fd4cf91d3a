import { expect, test } from 'vitest'
import { Pager, type ServiceState } from './pager.ts'
import { noScores } from './scores.ts'

function newPager() {
  const [scores, clock] = [noScores(), { nowMs: 0 }]
  const pager = new Pager(scores, clock)
  const pass = (seconds: number, state: ServiceState) => {
    for (let done = 0; done < seconds; done++, clock.nowMs += 1_000) pager.passSecond(state)
  }
  return { scores, pager, pass }
}

test('an outage counts until a message says that no instance is healthy', () => {
  const { scores, pager, pass } = newPager()
  pass(3, 'down')
  pager.hear(2, true)
  pass(4, 'empty')
  pager.hear(0, true)
  pass(50, 'down')
  expect(scores).toMatchObject({ unpagedSeconds: 7, falsePages: 0 })
})

test.each(['empty', 'maintenance', 'degraded'] as const)(
  'a service that becomes %s has no outage',
  (state) => {
    const { scores, pager, pass } = newPager()
    pass(1, 'passing')
    pass(10, state)
    pager.hear(0, true)
    expect(scores).toMatchObject({ unpagedSeconds: 0, falsePages: 1 })
  },
)

test('the page of an earlier outage does not cover the next', () => {
  const { scores, pager, pass } = newPager()
  pass(1, 'down')
  pager.hear(0, true)
  pass(60, 'passing')
  pass(30, 'down')
  expect(scores.unpagedSeconds).toBe(31)
})
