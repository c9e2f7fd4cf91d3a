/** What a server does with a write while leaders change. */
import { expect, test } from 'vitest'
import { ForwardingHealth, LinkLost } from '../../src/agent/link/index.ts'
import { ServerDirectory } from '../../src/agent/membership/server-directory.ts'
import { codeOf } from '../../src/base/error-code.ts'
import { failure } from '../../src/base/failure.ts'
import { apiRequest, replyOf, type ApiReply, type ApiRequest } from '../../src/ports/request.ts'
import { forwardedHeader } from '../../src/ports/route.ts'
import { serverHandler } from '../../src/server/handler.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classified } from '../support/routes.ts'

const done: ApiReply = {
  status: 200,
  headers: {},
  body: Buffer.from('true'),
  appliedIndex: 7,
  hasReceipt: true,
}
const lost = new LinkLost('a', { unsent: false })

/** The server `self`. Each attempt takes a second, ends with the next outcome, and leaves the next leader. The last of both stay. */
async function write(
  leaders: readonly (string | undefined)[],
  outcomes: readonly (ApiReply | LinkLost)[],
  request = apiRequest('PUT', '/v1/kv/a'),
) {
  const clock = new ManualClock()
  const sent: string[] = []
  let applied = 0
  const current = <T>(all: readonly T[]) => all[Math.min(sent.length, all.length - 1)] as T
  const ask = async (server: string, { stamp }: ApiRequest): Promise<ApiReply> => {
    const outcome = current(outcomes)
    clock.advance(1_000)
    sent.push(stamp ? `${server} ${stamp.isRetry ? 'retry' : 'first'}` : server)
    if (outcome instanceof LinkLost) throw outcome
    return outcome
  }
  const raft = {
    status() {
      const leader = current(leaders)
      return { role: leader === 'self' ? 'leader' : 'follower', term: 3, leader, leaderAddress: leader }
    },
    whyNoLeader: () => undefined,
    onStatus: () => () => {},
    waitApplied: (index: number) =>
      new Promise((resolve) => clock.after(500, () => resolve((applied = index)))),
  }
  const handler = serverHandler(
    {
      raft: raft as never,
      link: { request: ask } as never,
      servers: new ServerDirectory(),
      health: new ForwardingHealth(clock),
      commit: () => ({ cluster: 'ours', position: 1 }),
      clock,
      api: (each) => ask('self', each),
    },
    { holdMs: 7_000 },
  )
  let hasEnded = false
  const reply = classified(handler)(request).finally(() => (hasEnded = true))
  await clock.advanceUntil(() => hasEnded || clock.nowMs() > 60_000, 100)
  expect(hasEnded).toBe(true)
  return { reply: await reply, sent, applied, tookMs: clock.nowMs() }
}

test.each([done, replyOf(failure('raft.outcome-unknown'))])(
  'a leader executes its own write once, without a stamp (%#)',
  async (reply) => {
    expect(await write(['self', 'a'], [reply])).toMatchObject({ reply, sent: ['self'] })
  },
)

test('a leader tells a follower the term of its write', async () => {
  const request = { ...apiRequest('PUT', '/v1/kv/a'), headers: { [forwardedHeader]: '1' } }
  expect((await write(['self'], [done], request)).reply).toEqual({ ...done, appliedTerm: 3 })
})

test('a deposed leader forwards a write that had no effect, and replies when it has applied it', async () => {
  expect(await write(['self', 'a'], [replyOf(failure('raft.not-leader')), done])).toMatchObject({
    reply: done,
    sent: ['self', 'a first'],
    applied: 7,
  })
})

test('a follower that succeeds a lost leader executes the write as a retry', async () => {
  expect(await write(['a', 'self'], [lost, done])).toMatchObject({
    reply: done,
    sent: ['a first', 'self retry'],
    applied: 0,
  })
})

test.each([
  { leaders: [undefined], code: 'raft.no-leader', seconds: 7 },
  { leaders: ['a', undefined], code: 'raft.outcome-unknown', seconds: 8 },
  { leaders: ['a'], code: 'raft.outcome-unknown', seconds: 7 },
])('with the unreachable leaders $leaders, a write ends as $code after $seconds s', async (each) => {
  const { reply, tookMs } = await write(each.leaders, [lost])
  expect([codeOf(reply), Math.floor(tookMs / 1_000)]).toEqual([each.code, each.seconds])
})

test('a write whose caller has gone is not sent again', async () => {
  const request = apiRequest('PUT', '/v1/kv/a')
  const written = write(['a', 'b'], [lost, done], request)
  request.cancellation.cancel()
  expect((await written).sent).toEqual(['a first'])
})
