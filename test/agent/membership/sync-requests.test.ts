import { expect, test } from 'vitest'
import { AgentQueries, syncQuery } from '../../../src/agent/membership/sync-requests.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { FakePool } from '../../server/fake-pool.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function world() {
  const [pool, clock] = [new FakePool(), new ManualClock()]
  const ends: string[] = []
  const requests = new AgentQueries(
    { pool: pool.pool, clock, log: silentLogger },
    syncQuery,
    (node, payload) => ends.push(`${node} ${payload ? 'answers' : 'is silent'}`),
  )
  const add = (name: string): void => requests.add(name)
  return { pool, clock, ends, add }
}

test('thousands of agents are asked with one small query a second', async () => {
  const { pool, clock, add } = world()
  for (let at = 0; at < 2_000; at++) add(`agent-${at}`)
  clock.advance(9_999)
  expect(pool.orders).toHaveLength(10)
  await clock.advanceUntil(() => clock.pending === 0, 1_000)
  expect(pool.orders.flatMap((order) => order.split(' ').slice(1))).toHaveLength(2_000)
  expect(Math.max(...pool.orders.map(({ length }) => length))).toBeLessThan(600)
})

test('an agent that does not answer is asked three times', async () => {
  const { pool, clock, ends, add } = world()
  pool.silent.add('old')
  for (const name of ['new', 'old']) add(name)
  await clock.advanceUntil(() => clock.pending === 0, 1_000)
  expect(pool.orders).toEqual(['ask new', 'ask old', 'ask old', 'ask old'])
  expect(ends).toEqual(['new answers', 'old is silent'])
})
