/** URLs as curl sends them: with the bytes that were typed. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { text as readAll } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { defaultRules } from '../../../src/api/http/http-rules.ts'
import { startListener } from '../../../src/api/index.ts'
import { QueryString } from '../../../src/api/query-string.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { ClientConnections } from '../../../src/net/client-connections.ts'
import type { ClassifiedRequest } from '../../../src/ports/route.ts'
import { TestAuthority, TestCertificates } from '../../rpc/secured.ts'
import { eventually } from '../../support/eventually.ts'
import { routes } from '../../support/routes.ts'

const [host, caller] = ['127.0.66.12', '127.0.66.13']
const certificates = new TestAuthority('ca').settingsFor('agent')
const http = (line: string, rest = '\r\n'): string => `${line} HTTP/1.1\r\nHost: agent\r\n${rest}`

async function open(hasTls: boolean) {
  const handled: ClassifiedRequest[] = []
  const audited: string[] = []
  const listener = await startListener(
    {
      routes,
      audit: (request) => (status) => void audited.push(`${request.caller?.remoteAddress} ${status}`),
      async handler(request) {
        const { path, query, body, cancellation } = request
        handled.push(request)
        if (query.includes('index=')) await new Promise<void>((resolve) => cancellation.onCancel(resolve))
        return { status: 200, headers: {}, body: Buffer.from(`${path} ${query} ${body.toString()}`) }
      },
    },
    {
      host,
      port: 0,
      bodyBytesMax: 5,
      clients: new ClientConnections(() => 1),
      rules: { ...defaultRules, headerBytesMax: 1_000, blockedPaths: ['/v1/acl'] },
      ...(hasTls && {
        tls: { source: new TestCertificates(certificates), handshakeMs: 60_000, log: silentLogger },
      }),
    },
  )
  onTestFinished(() => listener.stop())
  const { key, certificate: cert, authorities } = certificates
  const plain = connect({ ...listener.address, localAddress: caller })
  const socket = hasTls
    ? connectTls({ socket: plain, key, cert, ca: [...authorities], servername: 'agent' })
    : plain
  await once(socket, hasTls ? 'secureConnect' : 'connect')
  return { listener, socket, handled, audited }
}

describe.each([false, true])('TLS: %s', (hasTls) => {
  test.each([
    [http('PUT /v1/agent/check/pass/a?note=Montréal'), 200, 'note=Montr%C3%A9al'],
    [http('PUT /v1/kv/发?a=布', 'Content-Length: 2\r\n\r\né'), 200, '/v1/kv/%E5%8F%91 a=%E5%B8%83 é'],
    ['GET /v1/kv/a?é HTTP/1.0\r\nConnection: keep-alive\r\n\r\n', 200, 'Connection: close'],
    [http('GET /v1/acl/tokens?é'), 403, 'blocked'],
    [http('PUT /v1/kv/a?é', 'Content-Length: 6\r\n\r\n123456'), 413, 'too large'],
    [http(`GET /v1/kv/a?${'é'.repeat(200)}`), 431, '1000'],
    [http('GET /v1/kv/a?é', 'Bad Name: 1\r\n\r\n'), 400, 'header'],
    [http('GET /v1/kv/a?é', ''), 400, 'percent-encoding'],
    [http('GET /v1/kv/a?é\u{1}'), 400, 'percent-encoding'],
    [http('PUT /v1/kv/a?é', 'Content-Length: 2\r\n\r\n1'), 400, 'percent-encoding'],
    [http('PUT /v1/kv/a?é', 'Transfer-Encoding: chunked\r\n\r\n'), 400, 'percent-encoding'],
    [http('GET /v1/kv/a?é') + http('DELETE /v1/kv/a'), 400, 'percent-encoding'],
  ])('request %# gets its status, and the connection closes', async (request, status, part) => {
    const { socket, handled, audited } = await open(hasTls)
    socket.write(request)
    expect(await readAll(socket)).toMatch(new RegExp(`^HTTP/1.1 ${status} [^]*${part}`))
    expect(handled.map((each) => each.caller?.remoteAddress)).toEqual(status === 200 ? [caller] : [])
    expect(audited).toEqual([`${caller} ${status}`])
  })

  test.each([
    ['a whole request', http('GET /v1/kv/a'), http('GET /v1/kv/b?é'), ['/v1/kv/a', '/v1/kv/b'], '200 200'],
    [
      'two requests',
      http('GET /v1/kv/a'),
      http('GET /v1/kv/b') + http('GET /é'),
      ['/v1/kv/a', '/v1/kv/b'],
      '200 200 400',
    ],
    ['the rest of a head', `${http('GET /v1/kv/a')}GET /v1/kv/b`, http('?é'), ['/v1/kv/a'], '200 400'],
    [
      'what only looks like a request',
      `${http('GET /v1/kv/a')}GET `,
      http('DELETE /v1/kv/é'),
      ['/v1/kv/a'],
      '200 400',
    ],
  ])('a later packet with %s', async (_, first, later, paths, statuses) => {
    const { socket, handled } = await open(hasTls)
    socket.write(first)
    await once(socket, 'readable')
    socket.write(later)
    expect((await readAll(socket)).match(/(?<=HTTP\/1.1 )\d+/g)?.join(' ')).toBe(statuses)
    expect(handled.map(({ path }) => path)).toEqual(paths)
  })

  test('a blocking query on a reused connection has no time limit for being idle', async () => {
    const { socket, handled } = await open(hasTls)
    socket.write(http('GET /v1/kv/a'))
    await once(socket, 'readable')
    socket.write(http('GET /v1/kv/é?index=1'))
    await eventually('it waits', () => handled.length === 2)
    expect(handled[1]?.caller).toMatchObject({ timeout: 0 })
  })

  test('such a request does not overtake a waiting one', async () => {
    const { listener, socket, handled } = await open(hasTls)
    socket.write(http('GET /v1/kv/a?index=1'))
    await eventually('it waits', () => handled.length === 1)
    socket.end(http('GET /v1/kv/b?é'))
    await readAll(socket)
    await listener.stop()
    expect(handled).toHaveLength(1)
  })

  test('a client that closes its sending side gets the response', async () => {
    const { socket } = await open(hasTls)
    expect(await readAll(socket.end(http('GET /v1/kv/a?é')))).toContain('200 OK')
  })

  test.each(['client', 'listener'])('a blocking query ends with its %s', async (which) => {
    const { listener, socket, handled } = await open(hasTls)
    socket.write(http('GET /v1/kv/a?index=1&é'))
    await eventually('it waits', () => handled.length === 1)
    if (which === 'client') socket.end('more bytes')
    else void listener.stop()
    expect((await readAll(socket)).slice(9, 12)).toBe(which === 'client' ? '' : '200')
    await eventually('it is cancelled', () => handled[0]?.cancellation.cancelled)
  })
})

test.each([
  ['Montr%C3%A9al+1%2B1', 'Montréal 1+1'],
  ['Montr%E9al', 'Montr\u{FFFD}al'],
  ['%E5%8F%91%E5%B8', '发\u{FFFD}'],
  ['95%+full', '95% full'],
])('the note or reason %s reads as %s', (sent, read) => {
  const query = new QueryString(`note=${sent}&reason=${sent}`)
  expect([query.first('note'), query.first('reason')]).toEqual([read, read])
})

test('elsewhere, bytes that are not UTF-8 are replaced too, but a malformed escape is refused', () => {
  const query = new QueryString('tag=%E9+a&%ff=1')
  expect([query.first('tag'), query.first('\u{FFFD}')]).toEqual(['\u{FFFD} a', '1'])
  for (const raw of ['tag=95%', 'tag=%ff%f', '%zz'])
    expect(() => new QueryString(raw)).toThrow('percent-encoding')
})
