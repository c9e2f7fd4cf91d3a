import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { defaultRules, type HttpRules } from '../../../src/api/http/http-rules.ts'
import { auditLog, startListener, type Listener } from '../../../src/api/index.ts'
import { emptyReply } from '../../../src/api/replies.ts'
import type { ClassifiedHandler } from '../../../src/ports/route.ts'
import { tokens } from '../../support/access-control.ts'
import { eventually } from '../../support/eventually.ts'
import { routes } from '../../support/routes.ts'

const listeners: Listener[] = []
afterEach(async () => {
  for (const listener of listeners.splice(0)) await listener.stop()
})

interface Event {
  readonly payload: { readonly auth: object; readonly request: object; readonly response: object }
}

async function audited(handler: ClassifiedHandler = async () => emptyReply, rules: Partial<HttpRules> = {}) {
  const lines: string[] = []
  const control = tokens({ hush: '', 'hush-default': '' })
  const audit = auditLog({
    write: (line) => void lines.push(line),
    callers: {
      async of(secret) {
        return {
          ...(await control.access.callers.of(secret)),
          accessorId: secret.replace('hush', 'accessor'),
        }
      },
    },
    defaultToken: () => 'hush-default',
    wallNowMs: () => 0,
    newId: () => 'id',
  })
  const settings = { host: '127.0.66.9', port: 0, bodyBytesMax: 10, rules: { ...defaultRules, ...rules } }
  const listener = await startListener({ routes, handler, audit }, settings)
  listeners.push(listener)
  /** Resolves with the only event, after the response has begun. */
  const send = async (text: string): Promise<Event> => {
    const socket = connect(listener.address)
    socket.write(text)
    const [response] = (await once(socket, 'data')) as [Buffer]
    await eventually('it is recorded', () => lines.length > 0)
    socket.destroy()
    expect(lines).toHaveLength(1)
    expect(lines[0]).not.toContain('hush')
    const event = JSON.parse(lines.pop() as string) as Event
    expect(event.payload.response).toEqual({ status: response.toString().split(' ')[1] })
    return event
  }
  return { send, control, lines }
}

const http = (start: string, ...headers: string[]): string =>
  [`${start} HTTP/1.1`, 'Host: agent', ...headers, '', ''].join('\r\n')

test('a request is recorded with the token that it brought, but not with the secret', async () => {
  const { send } = await audited()
  expect(
    await send(`${http('PUT /v1/kv/a?flags=1', 'X-Consul-Token: hush', 'Content-Length: 4')}hush`),
  ).toEqual({
    created_at: '1970-01-01T00:00:00.000Z',
    event_type: 'audit',
    payload: {
      id: 'id',
      version: '1',
      type: 'HTTPEvent',
      timestamp: '1970-01-01T00:00:00.000Z',
      auth: { accessor_id: 'accessor' },
      request: {
        operation: 'PUT',
        endpoint: '/v1/kv/a?flags=1',
        remote_addr: expect.stringMatching(/^127\..*:\d+$/),
      },
      response: { status: '200' },
      stage: 'OperationComplete',
    },
  })
})

test.each([
  [http('GET /v1/kv/a?token=hush'), 'accessor'],
  [http('GET /v1/kv/a', 'Authorization: Bearer hush'), 'accessor'],
  [http('GET /v1/kv/a'), 'accessor-default'],
  [http('GET /v1/kv/a', 'X-Consul-Token: unknown-hush'), ''],
])('the token of %j is %j', async (request, id) => {
  const { send } = await audited()
  expect((await send(request)).payload.auth).toEqual({ accessor_id: id })
})

test('a logout is recorded with the token that it deletes', async () => {
  const { send, control } = await audited(async () => {
    control.set('hush', undefined)
    return emptyReply
  })
  expect((await send(http('POST /v1/acl/logout?token=hush'))).payload.auth).toEqual({
    accessor_id: 'accessor',
  })
})

test.each<[string, string, string, Partial<HttpRules>?]>([
  ['403', '/v1/kv/a', http('GET /v1/kv/a?token=hush'), { blockedPaths: ['/v1/kv'] }],
  ['403', '/v1/kv/a', http('DELETE /v1/kv/a'), { writersFrom: ['10.0.0.0/8'] }],
  ['413', '/v1/kv/a', `${http('PUT /v1/kv/a', 'Content-Length: 11')}hush hush!!`],
  ['400', '/v1/kv/a%0Ab', http('GET /v1/kv/a%0Ab')],
  ['400', '/v1/kv/a', 'GET /v1/kv/a HTTP/1.1\r\n\r\n'],
  ['307', '/v1/kv/a//b', http('GET /v1/kv/a//b?token=hush')],
  ['404', '/elsewhere', http('GET /elsewhere')],
  ['200', '/v1/kv/a', http('GET /v1/kv/a', 'Expect: something')],
  ['200', '/v1/kv/a', http('GET http://user:hush@agent/v1/kv/a')],
  ['400', '', 'hush hush\r\n\r\n'],
  ['431', '', http('GET /v1/kv/a', `Cookie: ${'hush'.repeat(999)}`), { headerBytesMax: 1_000 }],
])('status %s for %j is recorded, whichever part answers: %#', async (status, endpoint, request, rules) => {
  const { send } = await audited(undefined, rules)
  expect((await send(request)).payload).toMatchObject({ request: { endpoint }, response: { status } })
})

test('a stream is recorded when it begins', async () => {
  const { send } = await audited(async ({ cancellation }) => {
    async function* endless() {
      yield Buffer.from('first')
      await new Promise<void>((resolve) => cancellation.onCancel(resolve))
    }
    return { ...emptyReply, stream: endless() }
  })
  expect((await send(http('GET /v1/watch/services'))).payload.response).toEqual({ status: '200' })
})

test('a client that disconnects before the response is recorded too', async () => {
  const { lines } = await audited(async ({ cancellation }) => {
    socket.resetAndDestroy()
    await new Promise<void>((resolve) => cancellation.onCancel(resolve))
    return emptyReply
  })
  const socket = connect((listeners[0] as Listener).address)
  socket.write(http('DELETE /v1/kv/a'))
  await eventually('it is recorded', () => lines.length > 0)
  expect(lines).toEqual([expect.stringMatching(/"DELETE".*"remote_addr":"127\./)])
})
