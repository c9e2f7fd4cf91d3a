import { expect, test } from 'vitest'
import { SyncRequests } from '../../../src/agent/membership/sync-requests.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function world(names: readonly string[]) {
  const [pool, clock] = [new FakePool(...names.map((name) => serverMember(name, 'dc1'))), new ManualClock()]
  const requests = new SyncRequests({ pool: pool.pool, clock, log: silentLogger })
  const asked = () => pool.orders.flatMap((order) => order.split(' ').slice(1))
  return { pool, clock, requests, asked }
}

test('2,000 agents are asked evenly over one second', async () => {
  const names = Array.from({ length: 2_000 }, (_, at) => `agent-${at}`)
  const { clock, requests, asked } = world(names)
  for (const name of names) requests.add(name)
  clock.advance(500)
  expect(asked()).toHaveLength(1_001)
  clock.advance(500)
  expect(asked()).toEqual(names)
  await clock.advanceUntil(() => clock.pending === 0, 1_000)
  expect(asked()).toEqual(names)
})

test('an agent that does not answer is asked five times', async () => {
  const { pool, clock, requests, asked } = world(['old'])
  pool.silent.add('old')
  requests.add('old')
  await clock.advanceUntil(() => clock.pending === 0, 1_000)
  expect(asked()).toHaveLength(5)
})

test('many changes to a node cause one request a second, and the last is not lost', () => {
  const { clock, requests, asked } = world(['a'])
  for (let count = 0; count < 50; count++) requests.add('a')
  clock.advance(999)
  expect(asked()).toHaveLength(1)
  clock.advance(5_000)
  expect(asked()).toHaveLength(2)
})
