/**
 * The real driver and core in a simulated world. A seed that fails here fails on every
 * machine: `npm run simulate-raft -- --seed=N` replays it. `deep.test.ts` has more seeds.
 */
import { expect, test } from 'vitest'
import { isFull } from '../support/full.ts'
import { outcomes, violationsIn } from './outcomes.ts'

test('no faults violate the guarantees of Raft, and afterwards the servers agree and make progress', async () => {
  const seen = await outcomes(1, 20)
  expect(seen).toHaveLength(20)
  expect(violationsIn(seen)).toEqual([])
})

test('the same seed gives the same run', async () => {
  const count = isFull ? 10 : 2
  expect(await outcomes(1, count)).toEqual(await outcomes(1, count))
})
