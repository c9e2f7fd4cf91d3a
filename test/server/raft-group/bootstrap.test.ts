import { afterEach, beforeEach, expect, test } from 'vitest'
import type { AgentLink } from '../../../src/agent/link/index.ts'
import { ServerDirectory } from '../../../src/agent/membership/server-directory.ts'
import { bootstrapWhenComplete } from '../../../src/server/raft-group/bootstrap.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Configuration, RaftServer, RaftStatus } from '../../../src/raft/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../fake-pool.ts'

const member = (name: string) => serverMember(name, 'dc1', { tags: { id: name, expect: '3' } })

let clock: ManualClock
let pool: FakePool
let formed: string[][]
let said: string[]
let end: () => void

/** Server `b` of an empty cluster sees two others. */
beforeEach(() => {
  clock = new ManualClock()
  pool = new FakePool(member('b'), member('c'), member('d'))
  formed = []
  said = []
  const raft: Partial<RaftServer> = {
    status: () => ({ id: 'b' }) as RaftStatus,
    hasState: () => formed.length > 0,
    bootstrap: async ({ servers }: Configuration) => formed.push(servers.map(({ id }) => id)) > 0,
  }
  const link: Partial<AgentLink> = {
    request: async () => ({ status: 200, headers: {}, body: Buffer.from('[]') }),
  }
  const servers = new ServerDirectory()
  servers.follow(pool.pool)
  const parts = { raft: raft as RaftServer, link: link as AgentLink, pool: pool.pool, servers, clock }
  const log = { ...silentLogger, info: (sentence: string) => said.push(sentence) }
  end = bootstrapWhenComplete({ ...parts, log }, 3)
})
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
