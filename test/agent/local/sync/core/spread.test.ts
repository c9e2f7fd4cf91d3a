import { expect, test } from 'vitest'
import { Schedule } from '../../../../../src/agent/local/sync/core/schedule.ts'

function lastOf(agents: number): Schedule {
  const schedule = new Schedule({
    clusterSize: () => agents,
    random: { next: () => 1 },
    outputsEveryMs: 0,
  } as never)
  schedule.takeRead(0)
  return schedule
}

test.each([
  [100, true, 100],
  [5_000, false, 3_500],
  [5_000, true, 24_360],
])('%i agents (that can wait: %s) spread their reads over %i ms', (agents, canWait, withinMs) => {
  const schedule = lastOf(agents)
  schedule.readSoon(0, canWait)
  expect(schedule.nextPassAtMs(false)).toBe(withinMs)
})

test('a change soon after an outage does not wait for the long spread', () => {
  const schedule = lastOf(5_000)
  schedule.unanswered = 8
  schedule.readSoon(0, true)
  expect([schedule.nextPassAtMs(false), schedule.nextPassAtMs(true)]).toEqual([24_360, 3_500])
})
