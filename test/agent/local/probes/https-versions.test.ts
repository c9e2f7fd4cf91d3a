/** HTTPS checks let the server choose the version of HTTP. */
import { once } from 'node:events'
import { createServer as createPlainServer } from 'node:http'
import { constants, createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2'
import type { AddressInfo, Server, Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { createServer as createTlsServer } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { cert, key } from './certificate.ts'
import { httpCheck, resultOf, type HttpAction } from './result-of.ts'

const tls = { serverName: '', skipVerify: true }

/** The test ends only when the check has closed its connections. */
async function urlOf(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => new Promise((closed) => server.close(() => closed())))
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function answer(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
  const { url, method, headers, httpVersion } = request
  const body = await text(request)
  if (url === '/endless') response.write('x'.repeat(100_000))
  else if (url === '/length') response.writeHead(headers['content-length'] ? 200 : 411).end()
  else if (url === '/padded') response.writeHead(302, { location: '/ ' }).end()
  else if (url === '/cut') response.write('so far', () => request.stream.destroy(new Error('failed')))
  else if (url === '/old' && httpVersion === '2.0') request.stream.close(constants.NGHTTP2_HTTP_1_1_REQUIRED)
  else
    response
      .writeHead(Number(url.slice(1)) || 200, { location: '/' })
      .end(
        [httpVersion, method, body, headers[':authority'], headers.authorization].filter(Boolean).join(' '),
      )
}
const aServer = (allowHTTP1 = false): Server =>
  createSecureServer({ cert, key, allowHTTP1 }, (request, response) => void answer(request, response)).on(
    'unknownProtocol',
    (socket) => socket.destroy(),
  )

test.each<[string, Partial<HttpAction>, string, string]>([
  ['/', {}, 'passing', '200 OK Output: 2.0 GET'],
  ['/', { method: 'HEAD' }, 'passing', '200 OK'],
  ['/404', {}, 'critical', '404 Not Found'],
  ['/503', {}, 'critical', '503 Service Unavailable'],
  ['/307', { method: 'POST', body: 'ping' }, 'passing', '2.0 POST ping'],
  ['/', { headers: { Host: ['shop'], Connection: ['close'] } }, 'passing', 'GET shop Basic YTpi'],
  ['/', { bodyContains: 'other' }, 'critical', 'the body does not contain'],
  ['/length', { method: 'POST' }, 'passing', '200 OK'],
  ['/', { headers: { Authorization: [' Bearer key '] } }, 'passing', 'Bearer key'],
  ['/padded', {}, 'passing', '200 OK'],
  ['/endless', {}, 'passing', 'xxx'],
  ['/cut', {}, 'passing', '200 OK'],
  ['/', { tls: { ...tls, skipVerify: false } }, 'critical', 'self-signed'],
])('with only HTTP/2, %s with %j is %s', async (path, changes, status, output) => {
  const url = (await urlOf(aServer())).replace('//', '//a:b@') + path
  expect(await resultOf(httpCheck(url, { tls, ...changes }))).toMatchObject({
    status,
    output: expect.stringContaining(output),
  })
})

test('a request without a response times out', async () => {
  const server = createSecureServer({ cert, key })
  const result = await resultOf(httpCheck(await urlOf(server), { tls }), 4_096, once(server, 'stream'))
  expect(result).toMatchObject({ status: 'critical', output: expect.stringContaining('i/o timeout') })
})

function behindTlsProxy(protocol: string): Server {
  const backend = createPlainServer((_, response) => response.end('1.1'))
  return createTlsServer({ cert, key, ALPNProtocols: [protocol] }, (socket: Socket) =>
    backend.emit('connection', socket),
  )
}

describe.each(['GET', 'POST'])('with %s', (method) => {
  test.each([
    ['demands HTTP/1.1', () => aServer(true)],
    [
      'demands HTTP/1.1 for the connection',
      () => failing((stream) => stream.session?.destroy(new Error(), constants.NGHTTP2_HTTP_1_1_REQUIRED)),
    ],
    ['refuses the stream', () => failing((stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM))],
    ['breaks the protocol', () => failing((stream) => stream.close(constants.NGHTTP2_PROTOCOL_ERROR))],
    ['accepts HTTP/2 without speaking it', () => behindTlsProxy('h2')],
    ['rejects both offers', () => behindTlsProxy('http/1.0')],
  ])('a server that %s still passes', async (_, create) => {
    const result = await resultOf(httpCheck(`${await urlOf(create())}/old`, { tls, method }))
    expect(result).toMatchObject({ status: 'passing', output: expect.stringContaining('Output: 1.1') })
  })
})

/** Answers only over HTTP/1.1. */
function failing(fail: (stream: Http2ServerRequest['stream']) => void): Server {
  return createSecureServer({ cert, key, allowHTTP1: true }, ({ httpVersion, stream }, response) =>
    httpVersion === '2.0' ? fail(stream) : response.end('1.1'),
  )
}

test.each<[number, number, Partial<HttpAction>, string, number, string]>([
  [200, 500, {}, 'passing', 200, '2.0'],
  [415, 200, {}, 'passing', 200, '2.0 1.1'],
  [400, 200, { method: 'HEAD' }, 'passing', 200, '2.0 1.1'],
  [505, 200, {}, 'passing', 200, '2.0 1.1'],
  [404, 400, {}, 'critical', 404, '2.0 1.1'],
  [404, 429, {}, 'critical', 404, '2.0 1.1'],
  [415, 200, { bodyContains: 'other' }, 'critical', 415, '2.0 1.1'],
  [415, 200, { method: 'POST' }, 'critical', 415, '2.0'],
  [429, 200, {}, 'warning', 429, '2.0'],
  [503, 200, {}, 'critical', 503, '2.0'],
  [401, 200, { passingStatuses: [401] }, 'passing', 401, '2.0'],
  [401, 401, { passingStatuses: [401], bodyContains: '1.1' }, 'critical', 401, '2.0'],
  [200, 404, { headers: { Upgrade: ['none'] } }, 'critical', 404, '1.1'],
])(
  '%i over HTTP/2 and %i over HTTP/1.1, with %j, is %s',
  async (newer, older, changes, status, shown, versions) => {
    const asked: string[] = []
    const server = createSecureServer({ cert, key, allowHTTP1: true }, ({ httpVersion }, response) => {
      asked.push(httpVersion)
      response.writeHead(httpVersion === '2.0' ? newer : older).end(httpVersion)
    })
    const result = await resultOf(httpCheck(await urlOf(server), { tls, ...changes }))
    expect(result).toMatchObject({ status, output: expect.stringContaining(`: ${shown} `) })
    expect(asked.join(' ')).toBe(versions)
  },
)

test('the timeout of a check also ends its second request, and the first result stands', async () => {
  const repeated = Promise.withResolvers<void>()
  const server = createSecureServer({ cert, key, allowHTTP1: true }, ({ httpVersion }, response) =>
    httpVersion === '2.0' ? response.writeHead(415).end() : repeated.resolve(),
  )
  const result = await resultOf(httpCheck(await urlOf(server), { tls }), 4_096, repeated.promise)
  expect(result).toMatchObject({ status: 'critical', output: expect.stringContaining('415 Unsupported') })
})
