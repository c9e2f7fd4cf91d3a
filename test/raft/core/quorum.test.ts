import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { isMajority, reachedByMajority } from '../../../src/raft/core/quorum.ts'

test('the value reached by a majority is the highest that more than half of the voters have reached', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(20), { minLength: 1, maxLength: 9 }), (values) => {
      const voters = values.map((_, at) => `${at}`)
      const reached = reachedByMajority(voters, (voter) => values[Number(voter)] as number)
      const countAbove = (least: number): number => values.filter((value) => value >= least).length
      expect(values).toContain(reached)
      expect(countAbove(reached)).toBeGreaterThan(values.length / 2)
      expect(countAbove(reached + 1)).toBeLessThanOrEqual(values.length / 2)
    }),
    { seed: 1 },
  )
})

test.each([
  ['a b c', 'a', false],
  ['a b c', 'a b', true],
  ['a b c d', 'a b', false],
  ['a b c', 'a x y', false],
  ['a', 'a', true],
])('of voters %s, %s are a majority: %s', (voters, granted, expected) => {
  expect(isMajority(voters.split(' '), new Set(granted.split(' ')))).toBe(expected)
})
