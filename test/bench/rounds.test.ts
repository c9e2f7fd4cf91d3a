import { expect, test } from 'vitest'
import { inRandomOrder, ratioOf, type MeasuredRow } from '../../bench/rounds.ts'

const rows = ['a', 'b', 'c', 'd']
const products = ['1', '2', '3']
const everyPair = rows.flatMap((row) => products.map((product) => row + product))

/** The product 3 lacks the row d. */
async function measured(seed: number): Promise<{
  readonly calls: readonly string[]
  readonly table: readonly MeasuredRow<string, string>[]
}> {
  const calls: string[] = []
  const plan = { rounds: 5, seconds: 2, warmUpSeconds: 9, seed }
  const table = await inRandomOrder(rows, products, plan, (row, product, seconds) => {
    calls.push(`${row}${product} ${seconds}`)
    return Promise.resolve(row + product === 'd3' ? undefined : calls.at(-1))
  })
  return { calls, table }
}

test('everything is warm before the first measurement, and warming up does not count', async () => {
  const { calls, table } = await measured(1)
  expect(calls.slice(0, 12).toSorted()).toEqual(everyPair.map((pair) => `${pair} 9`))
  expect(table.map(({ row }) => row)).toEqual(rows)
  expect(table.flatMap(({ results }) => results)).toEqual(
    everyPair.map((pair) => Array.from({ length: pair === 'd3' ? 0 : 5 }, () => `${pair} 2`)),
  )
})

test('each round has everything once and in its own order, with the products of a row together', async () => {
  const { calls } = await measured(1)
  const rounds = [1, 2, 3, 4, 5].map((round) => calls.slice(12 * round, 12 * round + 12))
  const orderOf = (round: readonly string[], part: number): string => round.map((call) => call[part]).join('')
  for (const round of rounds) {
    expect(round.toSorted()).toEqual(everyPair.map((pair) => `${pair} 2`))
    expect(orderOf(round, 0)).toMatch(/^(?:(.)\1\1){4}$/)
  }
  for (const part of [0, 1])
    expect(new Set(rounds.map((round) => orderOf(round, part))).size).toBeGreaterThan(1)
  expect((await measured(1)).calls).toEqual(calls)
  expect((await measured(2)).calls).not.toEqual(calls)
})

test('a ratio is that of the two figures that are shown', () => {
  // The median of the ratios of the rounds would be 1.
  expect(ratioOf([10, 20, 40], [40, 10, 40])).toBe('0.50')
  expect([ratioOf([2.4], [1.6]), ratioOf([3], [0.2])]).toEqual(['1.00', ''])
})
