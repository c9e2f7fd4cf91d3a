import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { writeOrder } from '../../src/agent/write-order.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { codeOf } from '../../src/base/error-code.ts'
import { apiRequest, type ApiReply } from '../../src/ports/request.ts'
import type { ClassifiedRequest } from '../../src/ports/route.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classify } from '../support/routes.ts'
import { settle } from '../support/settle.ts'

const done: ApiReply = { status: 200, headers: {}, body: Buffer.from('true') }

function agent(reply = done) {
  const clock = new ManualClock()
  const sent: { readonly request: ClassifiedRequest; readonly finish: () => void }[] = []
  const handler = writeOrder({ clock, elsewhere: ({ scope }) => scope.datacenter })(
    (request) => new Promise((resolve) => sent.push({ request, finish: () => resolve(reply) })),
  )
  const write = (line: string, namespace = 'default') => {
    const [method = '', target = ''] = line.split(' ')
    const body = target === '/v1/txn' ? [{ KV: { Verb: 'set', Key: 'z' } }] : undefined
    const request = { ...classify(apiRequest(method, target, body)), namespace, hangUp: new Cancellation() }
    const closeSendingSide = (): void => request.hangUp.cancel()
    const disconnect = (): void => {
      request.cancellation.cancel()
      closeSendingSide()
    }
    return { reply: handler(request), closeSendingSide, disconnect }
  }
  return { clock, sent, write }
}

test.each([
  ['PUT /v1/kv/a', 'PUT /v1/kv/a?cas=1', true],
  ['PUT /v1/kv/a/b', 'PUT /v1/kv/a%2Fb', true],
  ['PUT /v1/kv/a/b', 'DELETE /v1/kv/a?recurse', true],
  ['DELETE /v1/kv/?recurse', 'PUT /v1/kv/a', true],
  ['PUT /v1/txn', 'PUT /v1/kv/a', true],
  ['PUT /v1/catalog/register', 'PUT /v1/txn', true],
  ['PUT /v1/catalog/register', 'PUT /v1/catalog/deregister', true],
  ['PUT /v1/config', 'DELETE /v1/connect/intentions/exact', true],
  ['DELETE /v1/peering/a', 'POST /v1/peering/token', true],
  ['PUT /v1/catalog/override?dc=west', 'DELETE /v1/catalog/override?dc=west', true],
  ['PUT /v1/kv/a', 'PUT /v1/kv/b', false],
  ['PUT /v1/kv/a', 'PUT /v1/session/create', false],
  ['PUT /v1/kv/a?dc=west', 'PUT /v1/kv/a', false],
  ['PUT /v1/txn', 'PUT /v1/session/renew/a', false],
  ['PUT /v1/txn', 'GET /v1/kv/a', false],
])('after an abandoned %s, %s waits: %s', async (first, second, waits) => {
  const { sent, write } = agent()
  write(first).disconnect()
  write(second)
  await settle()
  expect(sent).toHaveLength(waits ? 1 : 2)
  expect(sent[0]?.request.cancellation.cancelled).toBe(false)
  sent[0]?.finish()
  await settle()
  expect(sent).toHaveLength(2)
})

test('a write waits neither for a caller who still waits, nor for another namespace', () => {
  const { sent, write } = agent()
  write('PUT /v1/kv/a')
  write('PUT /v1/kv/a', 'dev').disconnect()
  write('PUT /v1/kv/a')
  expect(sent).toHaveLength(3)
})

test.each([
  ['is noticed just after the next write', 'PUT /v1/kv/a', true, [1, 1]],
  ['never comes', 'PUT /v1/kv/a', false, [1, 2]],
  ['concerns another key', 'PUT /v1/kv/b', true, [2, 2]],
])('the hang-up of a slow write %s', async (_, first, hangsUp, expected) => {
  const { clock, sent, write } = agent()
  const slow = write(first)
  clock.advance(100)
  // It is abandoned too, and must not wait for itself.
  write('PUT /v1/kv/a').closeSendingSide()
  if (hangsUp) slow.disconnect()
  await settle()
  const atOnce = sent.length
  clock.advance(5)
  await settle()
  expect([atOnce, sent.length]).toEqual(expected)
  sent[0]?.finish()
  await settle()
  expect(sent).toHaveLength(2)
})

test('a slow write that has ended delays no later one', async () => {
  const { clock, sent, write } = agent()
  const { reply } = write('PUT /v1/kv/a')
  clock.advance(100)
  sent[0]?.finish()
  await reply
  write('PUT /v1/kv/a')
  expect(sent).toHaveLength(2)
})

test.each([
  [16, false],
  [17, true],
])('behind %i slow writes to other keys, a write pauses: %s', async (count, pauses) => {
  const { clock, sent, write } = agent()
  for (let at = 0; at < count; at++) write(`PUT /v1/kv/${at}.`)
  clock.advance(100)
  write('PUT /v1/kv/a')
  expect(sent).toHaveLength(pauses ? count : count + 1)
  clock.advance(5)
  await settle()
  expect(sent).toHaveLength(count + 1)
})

test('callers who only close their sending side are served, in order', async () => {
  const { sent, write } = agent()
  const replies = [1, 2, 3].map((number) => {
    const each = write(`PUT /v1/kv/a?flags=${number}`)
    each.closeSendingSide()
    return each.reply
  })
  for (const at of [0, 1, 2]) {
    await settle()
    expect(sent.slice(at).map(({ request }) => request.query)).toEqual([`flags=${at + 1}`])
    sent[at]?.finish()
  }
  expect(await Promise.all(replies)).toEqual([done, done, done])
})

test.each(['disconnect', 'closeSendingSide', 'wait for 15 s'] as const)(
  'a waiting write is never sent if its caller should %s',
  async (ending) => {
    const { clock, sent, write } = agent()
    write('PUT /v1/kv/a').closeSendingSide()
    const second = write('PUT /v1/kv/a')
    clock.advance(ending === 'wait for 15 s' ? 15_000 : 100)
    if (ending !== 'wait for 15 s') second[ending]()
    expect(codeOf(await second.reply)).toBe('api.busy')
    sent[0]?.finish()
    await settle()
    expect(sent).toHaveLength(1)
  },
)

test('beyond 1,024 abandoned writes, a write ends with its caller', () => {
  const { sent, write } = agent()
  for (let at = 0; at <= 1_024; at++) write(`PUT /v1/kv/${at}.`).disconnect()
  expect(sent.findIndex(({ request }) => request.cancellation.cancelled)).toBe(1_024)
})

test('a streamed reply ends with its reader', async () => {
  const { sent, write } = agent({ ...done, stream: Readable.from([]) })
  const { reply, disconnect } = write('PUT /v1/txn')
  sent[0]?.finish()
  await reply
  expect(sent[0]?.request.cancellation.cancelled).toBe(false)
  disconnect()
  expect(sent[0]?.request.cancellation.cancelled).toBe(true)
})
