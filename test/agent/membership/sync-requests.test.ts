import { expect, test } from 'vitest'
import { SyncRequests } from '../../../src/agent/membership/sync-requests.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function world() {
  const [pool, clock] = [new FakePool(), new ManualClock()]
  const requests = new SyncRequests({ pool: pool.pool, clock, log: silentLogger })
  const add = (name: string): void =>
    requests.add(serverMember(name, 'dc1', { tags: { proconsul: '0.6.0' } }))
  return { pool, clock, requests, add }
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

test('an agent that does not answer is asked three times, and one of Consul never', async () => {
  const { pool, clock, requests, add } = world()
  pool.silent.add('old')
  requests.add(serverMember('consul', 'dc1'))
  for (const name of ['new', 'old']) add(name)
  await clock.advanceUntil(() => clock.pending === 0, 1_000)
  expect(pool.orders).toEqual(['ask new', 'ask old', 'ask old', 'ask old'])
})
