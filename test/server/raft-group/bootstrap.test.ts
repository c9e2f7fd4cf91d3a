import { afterEach, beforeEach, expect, test } from 'vitest'
import type { AgentLink } from '../../../src/agent/link/index.ts'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { bootstrapWhenComplete } from '../../../src/server/raft-group/bootstrap.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { PoolMember } from '../../../src/gossip/index.ts'
import type { Configuration, RaftServer, RaftStatus } from '../../../src/raft/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../fake-pool.ts'

const member = (name: string, tags: object = { expect: '3' }) =>
  serverMember(name, 'dc1', { tags: { id: name, ...tags } })

let clock: ManualClock
let pool: FakePool
let formed: string[][]
let said: string[]
let status: number
let end: () => void

/** Server `b` is empty. `join` stands for its first attempt. */
function start(expected: number, members: PoolMember[], join = async (): Promise<void> => {}): void {
  clock = new ManualClock()
  pool = new FakePool(...members)
  formed = []
  said = []
  status = 200
  const raft: Partial<RaftServer> = {
    status: () => ({ id: 'b' }) as RaftStatus,
    hasState: () => formed.length > 0,
    bootstrap: async ({ servers }: Configuration) => formed.push(servers.map(({ id }) => id)) > 0,
  }
  const link: Partial<AgentLink> = {
    request: async () => ({ status, headers: {}, body: Buffer.from('[]') }),
  }
  const servers = new ServerDirectory()
  servers.follow(pool.pool)
  const parts = { raft: raft as RaftServer, link: link as AgentLink, pool: pool.pool, servers, clock }
  const log = { ...silentLogger, info: (sentence: string) => said.push(sentence) }
  end = bootstrapWhenComplete({ ...parts, join, isUndecided: () => false, log }, expected)
}

beforeEach(() => start(3, [member('b'), member('c'), member('d')]))
afterEach(() => end())

/** Time passes, and questions are answered meanwhile. */
async function wait(ms: number): Promise<void> {
  const untilMs = clock.nowMs() + ms
  await clock.advanceUntil(() => clock.nowMs() >= untilMs)
}

test('the server with the lowest id begins the cluster', async () => {
  await wait(2_000)
  expect(formed).toEqual([['b', 'c', 'd']])
})

test('an additional server that appears at the last moment cannot form a second cluster', async () => {
  await wait(100)
  pool.tell('join', member('a'))
  await wait(2_000)
  expect(formed).toEqual([])
})

test('a server that waits for the answer of another names it once', async () => {
  end()
  start(1, [member('b', { bootstrap: '1' }), member('c', {})])
  status = 500
  await wait(2_000)
  expect([formed, said]).toEqual([[], [expect.stringContaining('no cluster yet: c does not answer at')]])
  status = 200
  await wait(1_000)
  expect(formed).toEqual([['b']])
})

test('a waiting server logs which servers it has found, after every change', async () => {
  pool.tell('failed', { ...member('c'), status: 'failed' })
  await wait(1_000)
  pool.tell('failed', { ...member('d'), status: 'failed' })
  await wait(1_000)
  pool.tell('join', member('c'))
  await wait(1_000)
  expect(formed).toEqual([])
  expect(said).toEqual([
    'no cluster yet: found 2 of 3 servers: b, d',
    'no cluster yet: found 1 of 3 servers: b',
    'no cluster yet: found 2 of 3 servers: b, c',
  ])
})

test('servers of Consul are not counted, and no cluster forms while they are in the pool', async () => {
  const theirs = serverMember('e', 'dc1', { tags: { expect: '3', ft_fs: '1', ft_si: '1' } })
  pool.tell('join', theirs)
  await wait(2_000)
  expect(formed).toEqual([])
  pool.tell('failed', { ...theirs, status: 'failed' })
  await wait(2_000)
  expect(formed).toEqual([['b', 'c', 'd']])
})

test('no cluster forms while a server with a cluster is alive, but one does when that has failed', async () => {
  const survivor = member('z', { cluster: 'old' })
  pool.tell('join', survivor)
  await wait(2_000)
  expect(formed).toEqual([])
  pool.tell('failed', { ...survivor, status: 'failed' })
  await wait(2_000)
  expect(formed).toEqual([['b', 'c', 'd']])
})

function startAlone(join: () => Promise<void>): void {
  end()
  start(1, [member('b', { bootstrap: '1' })], join)
}

test('a single server founds nothing if its join addresses lead to a cluster', async () => {
  const joined = Promise.withResolvers<void>()
  startAlone(() => joined.promise)
  await wait(1_000)
  pool.tell('join', member('c', { cluster: 'old' }))
  joined.resolve()
  await wait(5_000)
  expect(formed).toEqual([])
})

test('a single server waits under two seconds for join addresses that do not answer', async () => {
  startAlone(() => new Promise(() => {}))
  await wait(1_900)
  expect(formed).toEqual([['b']])
})

test('a single server founds its cluster beside empty servers, whatever their IDs and settings', async () => {
  startAlone(async () => pool.tell('join', member('a')))
  await wait(100)
  expect(formed).toEqual([['b']])
})
