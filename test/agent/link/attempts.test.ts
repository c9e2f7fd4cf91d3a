import { expect, test } from 'vitest'
import { Attempts, LinkLost, receiptKeyOf, Stamps } from '../../../src/agent/link/index.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { failure } from '../../../src/base/failure.ts'
import { apiRequest, replyOf, type ApiReply, type ApiRequest } from '../../../src/ports/request.ts'
import type { Stamp } from '../../../src/ports/stamp.ts'
import { classify } from '../../support/routes.ts'
import { settle } from '../../support/settle.ts'

const commit = { cluster: 'ours', position: 7 }
const plain: ApiReply = { status: 200, headers: {}, body: Buffer.from('true') }
const logged = { ...plain, hasReceipt: true }
const refused = { ...replyOf(failure('raft.stamp-refused')), commit: { ...commit, position: 9 } }
const lost = new LinkLost('s1', { unsent: false })

function hop(request = apiRequest('PUT', '/v1/kv/a'), stamps = new Stamps(() => commit)) {
  const attempts = new Attempts(classify(request), stamps)
  const sent: (PromiseWithResolvers<ApiReply> & ApiRequest)[] = []
  const leaves = new Set<() => void>()
  const send = () =>
    attempts.send(
      (each) => {
        const attempt = { ...each, ...Promise.withResolvers<ApiReply>() }
        sent.push(attempt)
        return attempt.promise
      },
      (leave) => (leaves.add(leave), () => void leaves.delete(leave)),
    )
  return {
    attempts,
    sent,
    leaves,
    finish: async () => attempts.conclude((await send()) as ApiReply),
    /** Resolves with true if the request has left its server. */
    suspect() {
      const left = send().then(() => true)
      Array.from(leaves).at(-1)?.()
      return Promise.race([left, settle().then(() => false)])
    },
    async lose(loss = lost) {
      const attempt = send()
      sent.at(-1)?.reject(loss)
      await expect(attempt).rejects.toBe(loss)
    },
  }
}

test.each([
  { line: 'GET /v1/kv/a', leaves: true, survives: true },
  { line: 'PUT /v1/session/renew/a', leaves: true, survives: true },
  { line: 'PUT /v1/kv/a', leaves: true, survives: true },
  { line: 'PUT /v1/snapshot', leaves: false, survives: false },
  { line: 'DELETE /v1/peering/a', leaves: false, survives: false },
  { line: 'PUT /v1/internal/conditions', leaves: false, survives: true },
  { line: 'PUT /v1/event/fire/a', leaves: false, survives: false },
  { line: 'PUT /v1/unknown', leaves: false, survives: false },
])('$line leaves on suspicion: $leaves, and survives a loss: $survives', async ({ line, ...expected }) => {
  const { attempts, suspect } = hop(apiRequest(...(line.split(' ') as [string, string])))
  expect({ leaves: await suspect(), survives: attempts.survives(lost) }).toEqual(expected)
})

test('without a stamp, a write is not repeated, but a transaction that only reads is', () => {
  const survives = ['set', 'get'].map((Verb) =>
    new Attempts(classify(apiRequest('PUT', '/v1/txn', [{ KV: { Verb, Key: 'a' } }])), undefined).survives(
      lost,
    ),
  )
  expect(survives).toEqual([false, true])
})

test.each([0, 1])('a reply with a receipt to attempt %i wins at once, and ends the other', async (winner) => {
  const { sent, suspect, finish } = hop()
  await suspect()
  const reply = finish()
  expect(sent[1]?.stamp).toEqual({ ...sent[0]?.stamp, isRetry: true })
  sent[winner]?.resolve(logged)
  expect(await reply).toBe(logged)
  expect(sent.map(({ cancellation }) => cancellation.cancelled)).toEqual([winner === 1, winner === 0])
})

test.each([
  refused,
  plain,
  replyOf(failure('raft.no-leader')),
  replyOf(failure('raft.overloaded', { waiting: 1 })),
])('after a lost attempt, a reply without a receipt means that the outcome is unknown (%#)', async (last) => {
  const { sent, lose, finish } = hop()
  await lose()
  const reply = finish()
  sent[1]?.resolve(last)
  await settle()
  expect(sent).toHaveLength(2)
  expect(codeOf(await reply)).toBe('raft.outcome-unknown')
})

test.each([refused, replyOf(failure('raft.overloaded', { waiting: 1 }))])(
  'a server that was only slow still decides after the retry has failed (%#)',
  async (last) => {
    const { sent, suspect, finish } = hop()
    await suspect()
    const reply = finish()
    sent[1]?.resolve(last)
    await settle()
    sent[0]?.resolve(plain)
    expect(await reply).toBe(plain)
  },
)

test('a request is not sent again once an attempt that was left has succeeded without a receipt', async () => {
  const { sent, suspect, finish } = hop()
  await suspect()
  sent[0]?.resolve(plain)
  await settle()
  expect(await finish()).toBe(plain)
})

test('an expired stamp is renewed twice while no attempt is in doubt, and then dropped', async () => {
  const { sent, lose, finish } = hop()
  await lose(new LinkLost('s1', { unsent: true }))
  const reply = finish()
  for (const each of [refused, refused, refused, plain]) {
    sent.at(-1)?.resolve(each)
    await settle()
  }
  expect(await reply).toBe(plain)
  expect(sent.map(({ stamp }) => stamp?.position)).toEqual([7, 7, 9, 9, undefined])
  expect(sent.some(({ stamp }) => stamp?.isRetry)).toBe(false)
})

test('only the agent that made a stamp may renew it', async () => {
  const { sent, finish } = hop({
    ...apiRequest('PUT', '/v1/kv/a'),
    stamp: { ...commit, id: 'a', isRetry: false, withdrawn: [] },
  })
  const reply = finish()
  sent[0]?.resolve(refused)
  expect(await reply).toBe(refused)
  expect(sent.map(({ stamp }) => stamp?.id)).toEqual(['a'])
})

test('a replay that cannot build the reply leaves it to the first attempt', async () => {
  const { sent, suspect, finish } = hop()
  await suspect()
  const reply = finish()
  sent[1]?.resolve({ ...replyOf(failure('raft.outcome-unknown')), hasReceipt: true })
  await settle()
  expect(sent[0]?.cancellation.cancelled).toBe(false)
  sent[0]?.resolve(logged)
  expect(await reply).toBe(logged)
})

const outcomes = {
  logged,
  plain,
  denied: { ...plain, status: 403 },
  void: replyOf(failure('sync.ticket-void')),
  doubt: replyOf(lost),
  leaderless: replyOf(failure('raft.no-leader')),
  refused,
  unstampable: replyOf(failure('raft.stamp-refused')),
}

test.each([
  ['plain', 'denied', 'plain'],
  ['denied', 'plain', 'denied'],
  ['plain', 'refused', 'plain'],
  ['plain', 'unstampable', 'plain'],
  ['plain', 'leaderless', 'plain'],
  ['leaderless', 'denied', 'denied'],
  ['refused', 'denied', 'denied'],
  ['denied', 'logged', 'logged'],
  ['logged', 'denied', 'logged'],
  ['doubt', 'logged', 'logged'],
  ['logged', 'doubt', 'logged'],
  ['doubt', 'void', 'void'],
  ['plain', 'doubt', 'doubt'],
] as const)(
  'a first attempt that ends as %s and a retry that ends as %s give %s, in any order',
  async (...row) => {
    for (const order of [
      [0, 1],
      [1, 0],
    ] as const) {
      const { sent, suspect, finish } = hop()
      await suspect()
      const reply = finish()
      for (const at of order) {
        sent[at]?.resolve(outcomes[row[at]])
        await settle()
      }
      expect(sent).toHaveLength(2)
      expect(await reply).toBe(outcomes[row[2]])
    }
  },
)

test('a later reply does not replace one with a receipt', async () => {
  const { sent, suspect, finish } = hop()
  await suspect()
  await suspect()
  sent[1]?.resolve(logged)
  sent[0]?.resolve(outcomes.denied)
  await settle()
  expect(await finish()).toBe(logged)
})

test('a refused stamp is renewed only when the attempt that was left has ended without an effect', async () => {
  const { sent, suspect, finish } = hop()
  await suspect()
  const reply = finish()
  sent[1]?.resolve(refused)
  await settle()
  expect(sent).toHaveLength(2)
  sent[0]?.resolve(outcomes.leaderless)
  await settle()
  expect(sent[2]?.stamp).toMatchObject({ position: 9, isRetry: false })
  expect(sent[2]?.stamp?.id).not.toBe(sent[0]?.stamp?.id)
  sent[2]?.resolve(logged)
  expect(await reply).toBe(logged)
})

test('the caller chooses the next server after one without a leader, and the stamp stays', async () => {
  const { sent, finish } = hop()
  const reply = finish()
  sent[0]?.resolve(outcomes.leaderless)
  await settle()
  expect(sent).toHaveLength(1)
  expect(await reply).toBe(outcomes.leaderless)
  void finish()
  expect(sent[1]?.stamp).toEqual(sent[0]?.stamp)
})

test('a retry of the previous hop stays a retry', () => {
  const stamp = { ...commit, id: 'a', isRetry: true, withdrawn: [] }
  const { sent, finish } = hop({ ...apiRequest('PUT', '/v1/kv/a'), stamp })
  void finish()
  expect(sent[0]?.stamp).toEqual(stamp)
})

test('any request survives the loss of a server that it was never sent to', () => {
  const { attempts } = hop(apiRequest('PUT', '/v1/event/fire/a'))
  expect(attempts.survives(new LinkLost('s1', { unsent: true }))).toBe(true)
})

test('a read is cancelled at the server that it leaves', async () => {
  const { sent, suspect } = hop(apiRequest('GET', '/v1/kv/a'))
  await suspect()
  expect(sent[0]?.cancellation.cancelled).toBe(true)
})

test.each([
  { what: 'a waiting attempt', reply: undefined, isCancelled: true },
  {
    what: 'a stream',
    reply: { ...plain, stream: { async *[Symbol.asyncIterator]() {} } },
    isCancelled: true,
  },
  { what: 'no attempt that has ended', reply: plain, isCancelled: false },
])('a caller that disconnects cancels $what', async ({ reply, isCancelled }) => {
  const request = apiRequest('GET', '/v1/kv/a')
  const { sent, finish } = hop(request)
  void finish()
  if (reply) sent[0]?.resolve(reply)
  await settle()
  request.cancellation.cancel()
  expect(sent[0]?.cancellation.cancelled).toBe(isCancelled)
})

test('a server is no longer watched once it has replied or is lost', async () => {
  const { sent, leaves, lose, finish } = hop()
  await lose()
  const reply = finish()
  expect(leaves.size).toBe(1)
  sent[1]?.resolve(logged)
  await reply
  expect(leaves.size).toBe(0)
})

test.each([
  { unsent: true, reached: false, code: undefined },
  { unsent: true, reached: true, code: undefined },
  { unsent: false, reached: true, code: 'raft.outcome-unknown' },
])('only a loss after a handler may have got the write leaves it in doubt: %j', async ({ code, ...loss }) => {
  const { sent, lose, finish } = hop()
  await lose(new LinkLost('s1', loss))
  const reply = finish()
  sent[1]?.resolve(plain)
  expect(codeOf(await reply)).toBe(code)
})

test('a write in doubt is withdrawn by each later one, until one of them has a receipt', async () => {
  const stamps = new Stamps(() => commit)
  const write = async (reply: ApiReply) => {
    const { sent, finish } = hop(undefined, stamps)
    const ended = finish()
    sent[0]?.resolve(reply)
    await ended
    return sent[0] as ApiRequest & { stamp: Stamp }
  }
  const inDoubt = await write(replyOf(failure('link.timeout', { seconds: 60 })))
  const key = receiptKeyOf(inDoubt, inDoubt.stamp)
  const later = [await write({ ...plain, status: 403 }), await write(logged), await write(logged)]
  expect(later.map(({ stamp }) => stamp.withdrawn)).toEqual([[key], [key], []])
})
