/** How the web page turns a share of traffic into weights. */
import { expect, test } from 'vitest'
import type { Instance } from '../../sdk/src/gen/api.ts'
import { sharesOf, sumOf, weightsFor, withWeight } from '../../ui/catalog/shares.ts'
import type { Status } from '../../ui/parts/counts.ts'

const some = (count: number, Status: Status = 'passing'): Instance[] =>
  Array.from(
    { length: count },
    () => ({ Service: { Weights: { Passing: 1, Warning: 1 } }, Checks: [{ Status }] }) as unknown as Instance,
  )

test.each([
  [5, some(1), some(1)],
  [5, [...some(2), ...some(3, 'critical')], some(7)],
  [1, some(3), some(5_000)],
  [100, some(2), some(3)],
  [0, some(2), some(3)],
])(
  'the chosen instances get %i percent, however many are healthy on each side',
  (percent, chosen, others) => {
    const weights = weightsFor(percent, chosen, others)
    expect(Math.max(weights.chosen, weights.others)).toBeLessThanOrEqual(65_535)
    const after = chosen.map((instance) => withWeight(instance, weights.chosen))
    const shares = sharesOf([...after, ...others.map((instance) => withWeight(instance, weights.others))])
    expect(100 * sumOf(after, shares)).toBeCloseTo(percent, 2)
  },
)

test('instances with weight 0 share the traffic if no other is usable', () => {
  const idle = some(2).map((instance) => withWeight(instance, 0))
  expect([...sharesOf([...idle, ...some(1, 'critical')]).values()]).toEqual([0.5, 0.5])
})
