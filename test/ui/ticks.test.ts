import { expect, test } from 'vitest'
import { ticksOf } from '../../ui/history/ticks.ts'

const to = new Date(2026, 0, 15, 22, 6, 31).getTime()
const timesIn = (hours: number) =>
  ticksOf({ from: to - hours * 3_600_000, to })
    .map((at) => new Date(at).toTimeString().slice(0, 5))
    .join(' ')

test('ticks are round times of the local clock', () => {
  expect(timesIn(1)).toBe('21:10 21:20 21:30 21:40 21:50 22:00')
  expect(timesIn(6)).toBe('17:00 18:00 19:00 20:00 21:00 22:00')
  expect(timesIn(24)).toBe('00:00 03:00 06:00 09:00 12:00 15:00 18:00 21:00')
  expect(timesIn(168)).toBe('00:00 00:00 00:00 00:00 00:00 00:00 00:00')
})
