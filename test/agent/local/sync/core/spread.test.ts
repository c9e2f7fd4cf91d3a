import { expect, test } from 'vitest'
import { Schedule } from '../../../../../src/agent/local/sync/core/schedule.ts'

test.each([
  [100, false, 100],
  [5_000, true, 3_500],
  [5_000, false, 24_360],
])('after an election, %i agents (with changes: %s) sync within %i ms', (agents, hasChanges, withinMs) => {
  const schedule = new Schedule({
    clusterSize: () => agents,
    random: { next: () => 1 },
    outputsEveryMs: 0,
  } as never)
  schedule.takeRead(0)
  schedule.readSoon(0, hasChanges)
  expect(schedule.nextPassAtMs(false)).toBe(withinMs)
})
