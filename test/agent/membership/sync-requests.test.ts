import { expect, test } from 'vitest'
import { onSyncRequest, SyncRequests } from '../../../src/agent/membership/sync-requests.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Query, QueryHandler, ReceivedQuery } from '../../../src/gossip/ports.ts'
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

test('each retry has a later Lamport time, which a restarted agent of 0.6.0 needs', () => {
  const { pool, clock } = world(['old'])
  const offsets: unknown[] = []
  const query = async ({ lTimeOffset }: Query) => void offsets.push(lTimeOffset)
  new SyncRequests({ pool: { ...pool.pool, query }, clock, log: silentLogger }).add('old')
  clock.advance(10_000)
  expect(offsets).toEqual([0, 1, 2, 3, 4])
})

test('many changes to a node cause one request a second, and the last is not lost', () => {
  const { clock, requests, asked } = world(['a'])
  for (let count = 0; count < 50; count++) requests.add('a')
  clock.advance(999)
  expect(asked()).toHaveLength(1)
  clock.advance(5_000)
  expect(asked()).toHaveLength(2)
})

test('a leader of 0.6.0 gets an empty confirmation, which ends its wait', () => {
  const handlers = new Map<string, QueryHandler>()
  const onQuery = (name: string, answer: QueryHandler) => {
    handlers.set(name, answer)
    return () => {}
  }
  onSyncRequest({ onQuery }, () => {})
  expect(handlers.get('proconsul:confirm')?.({} as ReceivedQuery)).toEqual(Buffer.alloc(0))
})
