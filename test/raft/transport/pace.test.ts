import { expect, test } from 'vitest'
import { Pace } from '../../../src/raft/transport/pace.ts'

test('pieces are sent at the given rate', () => {
  const pace = new Pace(1_000_000)
  expect(pace.delayAfter(4_000, 100)).toBe(4)
  pace.resumed(104)
  expect(pace.delayAfter(2_000, 105)).toBe(2)
})

test('time without anything to send does not shorten the next wait', () => {
  const pace = new Pace(1_000_000)
  pace.delayAfter(4_000, 0)
  pace.resumed(4)
  expect(pace.delayAfter(4_000, 500)).toBe(4)
})

test('after a delay of the event loop, the next wait is longer by the same time', () => {
  const pace = new Pace(1_000_000)
  pace.delayAfter(4_000, 0)
  pace.resumed(34)
  expect(pace.delayAfter(4_000, 34)).toBe(34)
})
