import { expect, test } from 'vitest'
import { LastMove } from '../../../../src/agent/membership/belonging/last-move.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

test('a move to another cluster is reported for an hour', () => {
  const clock = new ManualClock()
  const move = new LastMove(clock)
  expect(move.conditions()).toEqual([])
  move.note('blue', 'green')
  clock.advance(3_599_999)
  expect(move.conditions()).toEqual([
    { code: 'cluster-changed', message: expect.stringContaining('from cluster blue to cluster green') },
  ])
  clock.advance(1)
  expect(move.conditions()).toEqual([])
})
