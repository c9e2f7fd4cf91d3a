/** More seeds than `sim.test.ts`, and bugs that the simulator must find. */
import { expect, test } from 'vitest'
import { isFull } from '../support/full.ts'
import { mutations, type MutationName } from './mutations.ts'
import { outcomes, violationsIn } from './outcomes.ts'
import { runSeeds } from './run-seeds.ts'

test('further seeds violate no guarantee of Raft either', async () => {
  const count = isFull ? 280 : 40
  const seen = await outcomes(21, count)
  expect(seen).toHaveLength(count)
  expect(violationsIn(seen)).toEqual([])
})

test.each(Object.keys(mutations) as MutationName[])(
  'the simulator notices when %s',
  { tags: 'full' },
  async (mutation) => {
    let found: string | undefined
    await runSeeds({ from: 1, count: 1_000, mutation }, ({ violation }) => {
      found ??= violation
      return found === undefined
    })
    expect(found).toBeDefined()
  },
)
