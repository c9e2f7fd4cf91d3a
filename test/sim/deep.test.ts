/** More seeds than `sim.test.ts`, and bugs that the simulator must find. */
import { expect, test } from 'vitest'
import { mutations, type MutationName } from './mutations.ts'
import { outcomes, violationsIn } from './outcomes.ts'
import { runSeeds } from './run-seeds.ts'

test('further seeds violate no guarantee of Raft either', async () => {
  const seen = await outcomes(21, 280)
  expect(seen).toHaveLength(280)
  expect(violationsIn(seen)).toEqual([])
})

test.each(Object.keys(mutations) as MutationName[])('the simulator notices when %s', async (mutation) => {
  let found: string | undefined
  await runSeeds({ from: 1, count: 1_000, mutation }, ({ violation }) => {
    found ??= violation
    return found === undefined
  })
  expect(found).toBeDefined()
})
