import { expect, test } from 'vitest'
import { LinkLost } from '../../src/agent/link/index.ts'
import { untilCaughtUp } from '../../src/server/until-caught-up.ts'
import { failure } from '../../src/base/failure.ts'
import { type ApiReply, type ApiRequest, apiRequest, replyOf } from '../../src/ports/request.ts'
import { streamRequest } from '../../src/features/cache/protocol.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classified } from '../support/routes.ts'

const from = (name: string): ApiReply => ({ status: 200, headers: {}, body: Buffer.from(name) })
const noLeader = replyOf(failure('raft.no-leader'))

/** An empty server beside others, by name: what each answers, and whether it has announced a cluster. */
function emptyServer(
  others: Record<string, { reply: ApiReply | 'lost'; isEmpty?: boolean }>,
  leader?: string,
) {
  const clock = new ManualClock()
  const state = { isCaughtUp: false }
  const sent: ApiRequest[] = []
  const members = Object.entries(others).map(([id, { isEmpty }]) => ({
    id,
    address: id,
    cluster: isEmpty ? '' : 'c',
  }))
  const parts = {
    clock,
    isCaughtUp: () => state.isCaughtUp,
    raft: {
      status: () => ({ id: 'self', leader, leaderAddress: leader }),
      onStatus: () => () => {},
    },
    servers: { alive: () => members, addressOf: (id: string) => id },
    link: {
      async request(address: string, request: ApiRequest) {
        sent.push(request)
        const reply = others[address]?.reply
        if (reply === 'lost') throw new LinkLost(address, { unsent: false })
        return reply
      },
    },
  }
  const handler = classified(untilCaughtUp(async () => from('self'), parts as never, 7_000))
  const ask = async (request: ApiRequest): Promise<string> => {
    let text: string | undefined
    void handler(request).then(({ body }) => (text = body.toString()))
    await clock.advanceUntil(() => text !== undefined)
    return text as string
  }
  return { ask, handler, clock, state, sent }
}

test.each([
  '/v1/kv/a?stale',
  '/v1/kv/a',
  '/v1/health/service/web?cached',
  '/v1/watch/services?stale',
  '/v1/snapshot?stale',
  '/v1/query/web/execute?stale',
  '/v1/internal/acl/rights?stale',
  '/v1/internal/ui/services?stale',
])('the leader answers %s until this server has caught up', async (target) => {
  const { ask, state } = emptyServer({ a: { reply: from('a') }, b: { reply: from('b') } }, 'b')
  expect(await ask(apiRequest('GET', target))).toBe('b')
  state.isCaughtUp = true
  expect(await ask(apiRequest('GET', target))).toBe('self')
})

test('without a leader, any server that has the state answers', async () => {
  const { ask } = emptyServer({
    empty: { reply: from('an empty server of 0.3.0'), isEmpty: true },
    gone: { reply: 'lost' },
    repairing: { reply: noLeader },
    intact: { reply: from('intact') },
  })
  expect(await ask(apiRequest('GET', '/v1/kv/a?stale'))).toBe('intact')
})

test('if no server has the state, a read waits as for a leader, and then fails', async () => {
  const { ask, clock, state } = emptyServer({})
  expect(await ask(apiRequest('GET', '/v1/kv/a?stale'))).toBe('No cluster leader')
  expect(clock.nowMs()).toBeGreaterThanOrEqual(7_000)
  clock.after(1_000, () => (state.isCaughtUp = true))
  expect(await ask(apiRequest('GET', '/v1/kv/a?stale'))).toBe('self')
})

test('a forwarded read is not forwarded again', async () => {
  const first = emptyServer({ a: { reply: from('a') } })
  await first.ask(apiRequest('GET', '/v1/kv/a?stale'))
  const second = emptyServer({ b: { reply: from('b') } })
  expect(await second.ask(first.sent[0] as ApiRequest)).toBe('No cluster leader')
  expect(second.sent).toEqual([])
})

test.each(['/v1/status/leader', '/v1/status/peers?stale', '/v1/operator/raft/configuration?stale'])(
  'an empty server answers %s itself, which forming a cluster needs',
  async (target) => {
    expect(await emptyServer({ a: { reply: from('a') } }, 'a').ask(apiRequest('GET', target))).toBe('self')
  },
)

test("a cache's stream through this server ends when it has caught up, so that the agent opens it here", async () => {
  let isReleased = false
  async function* confirmations() {
    try {
      for (;;) yield Buffer.from('confirmed')
    } finally {
      isReleased = true
    }
  }
  const { handler, state } = emptyServer({ a: { reply: { ...from(''), stream: confirmations() } } })
  let chunks = 0
  for await (const _ of (await handler(streamRequest({ subjects: [] }))).stream!) {
    state.isCaughtUp = ++chunks >= 3
    if (chunks > 3) break
  }
  expect([chunks, isReleased]).toEqual([3, true])
})
