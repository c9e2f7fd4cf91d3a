import { expect, test } from 'vitest'
import { SyncRequestPacer } from '../../../src/agent/membership/sync-request-pacer.ts'
import { SyncRequests } from '../../../src/agent/membership/sync-requests.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function world(names: readonly string[], clock = new ManualClock(), pacer = new SyncRequestPacer(clock)) {
  const pool = new FakePool(...names.map((name) => serverMember(name, 'dc1')))
  const requests = new SyncRequests({ pool: pool.pool, pacer, clock, log: silentLogger })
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

/** Namespaces of one leader, each with requests for this many agents. */
function namespaces(counts: readonly number[]) {
  const clock = new ManualClock()
  const pacer = new SyncRequestPacer(clock)
  const all = counts.map((count) => {
    const names = Array.from({ length: count }, (_, at) => `agent-${at}`)
    const inside = world(names, clock, pacer)
    for (const name of names) inside.requests.add(name)
    return inside
  })
  return { clock, all, counts: () => all.map(({ asked }) => asked().length) }
}

test.each([
  ['a storm leaves room for another namespace', [2_000, 10], [91, 10]],
  ['two storms share a batch', [2_000, 2_000], [51, 50]],
  ['idle namespaces take nothing', [2_000, 0, 0], [101, 0, 0]],
])('%s', (_, wanted, askedAfterOneBatch) => {
  const { clock, counts } = namespaces(wanted)
  clock.advance(50)
  expect(counts()).toEqual(askedAfterOneBatch)
})

test('more namespaces than fit into a batch are served in rotation', () => {
  const { clock, counts } = namespaces(Array.from({ length: 250 }, () => 10))
  clock.advance(250)
  expect(counts().slice(1)).toEqual(Array.from({ length: 249 }, () => 2))
})

test('a namespace that stops does not stop the others, and the last one leaves no timer', () => {
  const { clock, all, counts } = namespaces([500, 500])
  all[0]?.requests.stop()
  clock.advance(50)
  expect(counts()).toEqual([1, 100])
  all[1]?.requests.stop()
  expect(clock.pending).toBe(0)
})

test('a server that stops drops the requests that nobody else stops', () => {
  const clock = new ManualClock()
  const pacer = new SyncRequestPacer(clock)
  const { requests } = world(['a', 'b'], clock, pacer)
  for (const name of ['a', 'b']) requests.add(name)
  pacer.stop()
  expect(clock.pending).toBe(0)
})
