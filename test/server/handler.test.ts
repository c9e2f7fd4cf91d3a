import { expect, test } from 'vitest'
import { ForwardingHealth, LinkLost, receiptKeyOf } from '../../src/agent/link/index.ts'
import {
  type ApiHandler,
  type ApiReply,
  type ApiRequest,
  apiRequest,
  replyOf,
} from '../../src/ports/request.ts'
import type { Commit, Stamp } from '../../src/ports/stamp.ts'
import { codeOf } from '../../src/base/error-code.ts'
import { ServerDirectory } from '../../src/agent/membership/server-directory.ts'
import { serverHandler } from '../../src/server/handler.ts'
import { failure } from '../../src/base/failure.ts'
import { memory } from '../../src/system/memory.ts'
import { exhaustMemory } from '../support/memory-account.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classified } from '../support/routes.ts'
import { settle } from '../support/settle.ts'

type Parts = Parameters<typeof serverHandler>[0]

const done: ApiReply = { status: 200, headers: {}, body: Buffer.from('true') }

/** A follower that cannot follow. The leader gives these replies, one after the other, or is lost. */
function follower(...replies: (ApiReply | LinkLost)[]): { handler: ApiHandler; sent: ApiRequest[] } {
  return followerWith(undefined, replies)
}

function followerWith(
  whyNoLeader: string | undefined,
  replies: readonly (ApiReply | LinkLost)[],
  commit?: Commit,
): { handler: ApiHandler; sent: ApiRequest[] } {
  const sent: ApiRequest[] = []
  const handler = serverHandler(
    {
      raft: {
        whyNoLeader: () => whyNoLeader,
        status: () => ({ role: 'follower', leader: 'a', leaderAddress: 'a:8300' }),
        waitApplied: () => Promise.reject(failure('raft.no-leader')),
        onStatus(listener: (status: object) => void) {
          setImmediate(listener, { leader: 'a' })
          return () => {}
        },
      } as unknown as Parts['raft'],
      link: {
        request(_: string, request: ApiRequest) {
          sent.push(request)
          const reply = replies[sent.length - 1]
          return reply instanceof LinkLost ? Promise.reject(reply) : Promise.resolve(reply)
        },
      } as unknown as Parts['link'],
      servers: new ServerDirectory(),
      health: new ForwardingHealth(new ManualClock()),
      commit: () => commit,
      clock: new ManualClock(),
      api: () => Promise.reject(new Error('a follower does not write')),
    },
    { holdMs: 7_000 },
  )
  return { handler: classified(handler), sent }
}

test('a write is not held if Raft knows why there is no leader', async () => {
  const { handler } = followerWith('the disk is full', [replyOf(failure('raft.not-leader')), done])
  const { body } = await handler(apiRequest('PUT', '/v1/kv/a'))
  expect(body.toString()).toBe('No cluster leader: the disk is full')
})

test('a write that the leader has acknowledged is not sent again when this server cannot follow', async () => {
  const acknowledged = { ...done, appliedIndex: 7 }
  const { handler, sent } = follower(acknowledged, done)
  expect(await handler(apiRequest('PUT', '/v1/kv/a'))).toEqual({ ...acknowledged, leader: 'a' })
  expect(sent).toHaveLength(1)
})

test.each([
  { what: 'can be read again goes to the next leader', isSpent: false, times: 2 },
  { what: 'cannot be read again is not sent again', isSpent: true, times: 1 },
])('a rejected request whose body $what', async ({ isSpent, times }) => {
  const refused = replyOf(failure('raft.not-leader'))
  const { handler, sent } = follower(refused, done)
  const stream = { isSpent, async *[Symbol.asyncIterator]() {} }
  const reply = await handler({ ...apiRequest('PUT', '/v1/snapshot'), stream })
  expect(reply).toMatchObject(isSpent ? refused : done)
  expect(sent).toHaveLength(times)
})

test.each([
  {
    what: 'a question goes to the next one',
    method: 'GET',
    path: '/v1/operator/raft/configuration',
    times: 2,
  },
  {
    what: 'a session that is renewed is renewed at the next one',
    method: 'PUT',
    path: '/v1/session/renew/x',
    times: 2,
  },
  { what: 'a snapshot is not restored again', method: 'PUT', path: '/v1/snapshot', times: 1 },
  {
    what: 'nobody knows whether a peering was deleted, and it is not deleted again',
    method: 'DELETE',
    path: '/v1/peering/a',
    times: 1,
  },
])('when the leader is lost before it answers, $what', async ({ method, path, times }) => {
  const { handler, sent } = follower(new LinkLost('a:8300', { unsent: false }), done)
  expect((await handler(apiRequest(method, path))).status).toBe(times === 2 ? 200 : 500)
  expect(sent).toHaveLength(times)
})

test('a write that an unresponsive leader rejects late goes to its successor', async () => {
  const clock = new ManualClock()
  const sent: string[] = []
  let leader = 'a'
  const handler = serverHandler(
    {
      raft: {
        whyNoLeader: () => undefined,
        status: () => ({ role: 'follower', leader, leaderAddress: `${leader}:8300` }),
        onStatus(listener: (status: object) => void) {
          setImmediate(listener, { leader })
          return () => {}
        },
      } as unknown as Parts['raft'],
      link: {
        async request(address: string) {
          sent.push(address)
          if (sent.length > 1) return done
          clock.advance(10_000)
          leader = 'b'
          return replyOf(failure('raft.not-leader'))
        },
      } as unknown as Parts['link'],
      servers: new ServerDirectory(),
      health: new ForwardingHealth(new ManualClock()),
      commit: () => undefined,
      clock,
      api: () => Promise.reject(new Error('a follower does not write')),
    },
    { holdMs: 7_000 },
  )
  expect(await classified(handler)(apiRequest('PUT', '/v1/kv/a'))).toEqual({ ...done, leader: 'b' })
  expect(sent).toEqual(['a:8300', 'b:8300'])
})

const putOf = (bytes: number): ApiRequest => ({ ...apiRequest('PUT', '/v1/kv/a'), body: Buffer.alloc(bytes) })

test('a large write counts as request memory until it is answered', async () => {
  const before = memory.heldBy('incoming')
  const reply = follower(replyOf(failure('raft.not-leader')), done).handler(putOf(400_000))
  expect(memory.heldBy('incoming')).toBe(before + 400_000)
  expect(await reply).toMatchObject(done)
  expect(memory.heldBy('incoming')).toBe(before)
})

test('without memory, a large write is rejected before it has any effect, and a small one succeeds', async () => {
  const { handler, sent } = follower(done)
  exhaustMemory('incoming')
  expect(await handler(putOf(400_000))).toMatchObject({ status: 429 })
  expect(sent).toEqual([])
  expect(await handler(putOf(65_536))).toMatchObject(done)
})

test.each([
  ['PUT', '/v1/kv/a', ['a first', 'b retry']],
  ['PUT', '/v1/session/renew/x', ['a', 'b']],
  ['GET', '/v1/operator/raft/configuration', ['a', 'b']],
  ['PUT', '/v1/snapshot', ['a']],
  ['PUT', '/v1/catalog/override', ['a first', 'b retry']],
])(
  'when Raft names the successor of a silent leader, %s %s has gone to %j',
  async (method, path, expected) => {
    const clock = new ManualClock()
    const listeners = new Set<(status: object) => void>()
    const sent: string[] = []
    const stampIds = new Set<string | undefined>()
    let leader: string | undefined = 'a'
    const status = () => ({ role: 'follower', leader, leaderAddress: leader })
    const onStatus = (listener: () => void) => (listeners.add(listener), () => listeners.delete(listener))
    const request = (address: string, { stamp }: ApiRequest) => {
      sent.push(stamp ? `${address} ${stamp.isRetry ? 'retry' : 'first'}` : address)
      stampIds.add(stamp?.id)
      return new Promise(() => {})
    }
    const handler = serverHandler(
      {
        raft: { whyNoLeader: () => undefined, status, onStatus } as unknown as Parts['raft'],
        link: { request } as unknown as Parts['link'],
        servers: new ServerDirectory(),
        health: new ForwardingHealth(clock),
        commit: () => ({ cluster: 'ours', position: 1 }),
        clock,
        api: () => Promise.reject(new Error('a follower does not write')),
      },
      { holdMs: 7_000 },
    )
    void classified(handler)(apiRequest(method, path))
    for (leader of [undefined, 'a', undefined, 'b']) {
      for (const listener of listeners) listener(status())
      await settle()
    }
    expect(sent).toEqual(expected)
    expect(stampIds.size).toBe(1)
  },
)

test.each([
  { hasReceipt: true, code: undefined },
  { hasReceipt: false, code: 'raft.outcome-unknown' },
])(
  'after the loss of the leader, only a receipt tells the outcome of a write: $hasReceipt',
  async ({ hasReceipt, code }) => {
    const replies = [new LinkLost('a:8300', { unsent: false }), { ...done, hasReceipt }]
    const { handler, sent } = followerWith(undefined, replies, { cluster: 'ours', position: 1 })
    expect(codeOf(await handler(apiRequest('PUT', '/v1/kv/a')))).toBe(code)
    expect(sent[1]?.stamp).toEqual({ ...sent[0]?.stamp, isRetry: true })
  },
)

test('a follower does not forward what another follower has forwarded', async () => {
  const [first, second] = [follower(done), follower(done)]
  await first.handler(apiRequest('PUT', '/v1/kv/a'))
  expect(codeOf(await second.handler(first.sent[0] as ApiRequest))).toBe('raft.not-leader')
})

test('a new leader withdraws what it has forwarded in doubt, and then needs no more stamps', async () => {
  const requests: ApiRequest[] = []
  const status = { role: 'follower', leader: 'a', leaderAddress: 'a:8300' }
  const answer = (reply: ApiReply) => async (request: ApiRequest) => (requests.push(request), reply)
  const timeOut = answer(replyOf(failure('link.timeout', { seconds: 60 })))
  const parts = {
    raft: { status: () => status, onStatus: () => () => {} },
    link: { request: (_: string, request: ApiRequest) => timeOut(request) },
    servers: new ServerDirectory(),
    health: new ForwardingHealth(new ManualClock()),
    commit: () => ({ cluster: 'ours', position: 1 }),
    clock: new ManualClock(),
    api: answer({ ...done, hasReceipt: true }),
  }
  const handler = classified(serverHandler(parts as never, { holdMs: 7_000 }))
  for (const role of ['follower', 'leader', 'leader']) {
    status.role = role
    await handler(apiRequest('PUT', '/v1/kv/a'))
  }
  const inDoubt = requests[0] as ApiRequest & { stamp: Stamp }
  const key = receiptKeyOf(inDoubt, inDoubt.stamp)
  expect(requests.map(({ stamp }) => stamp?.withdrawn)).toEqual([[], [key], undefined])
})
