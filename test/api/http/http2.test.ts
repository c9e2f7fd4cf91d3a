/** What HTTP/2 adds to the listener: streams, resets, flow control, and bodies that nothing announces. */
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { constants } from 'node:http2'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { connect } from 'node:tls'
import { gunzipSync } from 'node:zlib'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { defaultRules } from '../../../src/api/http/http-rules.ts'
import { streamsMax } from '../../../src/api/http/http2.ts'
import { startListener, type ListenerSettings } from '../../../src/api/index.ts'
import { tokenHeader } from '../../../src/api/rights.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { ClientConnections } from '../../../src/net/client-connections.ts'
import { memory } from '../../../src/system/memory.ts'
import { exhaustMemory } from '../../support/memory-account.ts'
import type { ApiHandler, ApiReply, ApiRequest } from '../../../src/ports/request.ts'
import type { TlsSettings } from '../../../src/ports/tls.ts'
import { eventually } from '../../support/eventually.ts'
import { Http2Client, responseOf } from '../../support/http2-client.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { routes } from '../../support/routes.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-http2-'))
afterAll(() => rmSync(folder, { recursive: true }))
const authority = new OpensslAuthority(folder)
const pair = authority.issue('server')
const [certificate, key] = [readFileSync(pair.cert, 'utf8'), readFileSync(pair.key, 'utf8')]
const host = '127.0.13.7'
const trust = { ca: authority.pem, servername: 'localhost' }

const reply = (body: string | Buffer, headers = {}): ApiReply => ({
  status: 200,
  headers,
  body: Buffer.from(body),
})
const echo: ApiHandler = async ({ body }) => reply(body)
const cancelled = ({ cancellation }: ApiRequest): Promise<unknown> =>
  new Promise<void>((done) => cancellation.onCancel(done))

async function serve(
  handler: ApiHandler,
  settings: Partial<ListenerSettings> = {},
  change: Partial<TlsSettings> = {},
) {
  const checks = { verifyIncoming: false, verifyOutgoing: false, verifyServerHostname: false }
  const current = {
    certificate,
    key,
    authorities: [authority.pem],
    minVersion: 'TLSv1.2',
    ciphers: undefined,
    ...checks,
    ...change,
  } as const
  const tls = { source: { current, onChange: () => () => {} }, handshakeMs: 60_000, log: silentLogger }
  const audited: string[] = []
  const audit =
    ({ path, caller }: Pick<ApiRequest, 'path' | 'caller'>) =>
    (status: number) =>
      void audited.push(`${path} ${status} ${caller?.remoteAddress}`)
  const listener = await startListener({ routes, handler, audit }, {
    host,
    port: 0,
    tls,
    offersHttp2: true,
    ...settings,
  } as ListenerSettings)
  const client = new Http2Client(`https://${host}:${listener.address.port}`, trust)
  onTestFinished(() => (client.close(), listener.stop()))
  return { listener, client, audited }
}

test.each([
  [{}, {}, 'h2'],
  [{ offersHttp2: false }, {}, 'http/1.1'],
  [{}, { ciphers: 'ECDHE-ECDSA-AES128-SHA:ECDHE-ECDSA-AES128-GCM-SHA256' }, 'http/1.1'],
])('with %j and %j, a client that knows both gets %s', async (settings, tls, protocol) => {
  const { listener } = await serve(echo, settings, tls)
  const socket = connect({ ...listener.address, ...trust, ALPNProtocols: ['h2', 'http/1.1'] })
  await once(socket, 'secureConnect')
  expect(socket.destroy().alpnProtocol).toBe(protocol)
})

test('a client without a required certificate is refused', async () => {
  const { client } = await serve(echo, {}, { verifyIncoming: true })
  await expect(client.request('GET', '/v1/kv/a')).rejects.toThrow(/certificate|closed|cancel|reset/i)
})

test('a body without Content-Length is a body, up to the limit', async () => {
  const { client } = await serve(echo, { bodyBytesMax: 500_000 })
  const body = 'x'.repeat(400_000)
  expect((await client.request('PUT', '/v1/kv/a', { body })).body.toString()).toBe(body)
  expect((await client.request('PUT', '/v1/kv/a', { body: body + body })).status).toBe(413)
})

test.each([constants.NGHTTP2_NO_ERROR, constants.NGHTTP2_CANCEL])(
  'the part of a body before a reset with code %i is not written',
  async (code) => {
    const written: string[] = []
    const { client } = await serve(async ({ body }) => (written.push(body.toString()), reply('true')))
    const aborting = new AbortController()
    const stream = client.session.request(
      { ':method': 'PUT', ':path': '/v1/kv/a' },
      { signal: aborting.signal },
    )
    await new Promise((sent) => stream.on('error', () => {}).write('part', sent))
    if (code === constants.NGHTTP2_CANCEL) aborting.abort()
    else stream.destroy()
    await client.request('PUT', '/v1/kv/a', { body: 'whole' })
    expect(written).toEqual(['whole'])
  },
)

test('spaces around a token do not count, as in HTTP/1.1', async () => {
  const { client } = await serve(async ({ headers }) => reply(headers[tokenHeader] ?? 'anonymous'))
  for (const headers of [{ 'x-consul-token': ' secret\t' }, { authorization: 'Bearer secret ' }])
    expect((await client.request('GET', '/v1/kv/a', { headers })).body.toString()).toBe('secret')
})

test('unencoded bytes in the address are UTF-8', async () => {
  const { client } = await serve(async ({ path, query }) => reply(decodeURIComponent(`${path} ${query}`)))
  const get = (target: string) => client.request('GET', Buffer.from(target).toString('latin1'))
  expect((await get('/v1/kv/größe?filter=voilà')).body.toString()).toBe('/v1/kv/größe filter=voilà')
  expect((await client.request('PUT', '/v1/kv/\xff')).status).toBe(400)
  // The redirect has a header that is too long to send.
  void get(`/v1/kv//${'ä'.repeat(12_000)}`).catch(() => {})
  expect((await get('/v1/kv/a')).status).toBe(200)
})

test('a restore arrives as a stream, after 100 Continue', async () => {
  const { client } = await serve(async ({ stream }) =>
    reply(String((await buffer(stream as AsyncIterable<Buffer>)).length)),
  )
  const stream = client.begin('PUT', '/v1/snapshot', { expect: '100-continue' })
  await once(stream, 'continue')
  expect((await responseOf(stream.end(Buffer.alloc(6_000_000)))).body.toString()).toBe('6000000')
})

test('the rules, headers, compression and audit log of the listener apply', async () => {
  const headers = { Vary: 'Origin', Connection: 'close', 'X-Frame-Options': 'DENY' }
  const rules = { ...defaultRules, headers, blockedPaths: ['/v1/agent'], headerBytesMax: 2_000 }
  const { client, audited } = await serve(async () => reply('a'.repeat(200_000)), { rules })
  const answer = await client.request('GET', '/v1/kv/a', { headers: { 'accept-encoding': 'gzip' } })
  expect(answer.headers).toMatchObject({ vary: 'Accept-Encoding, Origin', 'x-frame-options': 'DENY' })
  expect(gunzipSync(answer.body)).toHaveLength(200_000)
  expect((await client.request('HEAD', '/v1/kv/a')).body).toHaveLength(0)
  await client.request('GET', '/v1/agent/self')
  await client.request('GET', '/v1/kv/b', { headers: { cookie: 'a'.repeat(3_000) } })
  expect(audited.slice(2)).toEqual([
    expect.stringMatching(/self 403 127\./),
    expect.stringMatching(/b 431 127\./),
  ])
})

test('one connection carries many blocking queries, and a reset cancels only its own', async () => {
  const waiting = new Set<string>()
  const { client } = await serve(async (request) => {
    if (request.query === '') return reply('now')
    waiting.add(request.path)
    await cancelled(request)
    waiting.delete(request.path)
    return reply('')
  })
  await client.request('GET', '/v1/kv/a')
  expect(client.session.remoteSettings.maxConcurrentStreams).toBe(streamsMax)
  const streams = Array.from({ length: 1_100 }, (_, at) => client.begin('GET', `/v1/kv/${at}?index=1`).end())
  await eventually('all wait', () => waiting.size === 1_100)
  for (const stream of streams.slice(1)) stream.close(constants.NGHTTP2_CANCEL)
  await eventually('one waits', () => waiting.size === 1)
  expect((await client.request('GET', '/v1/kv/a')).body.toString()).toBe('now')
  client.close()
  await eventually('none waits', () => waiting.size === 0)
})

test('an address has a limit on blocking queries, which spares its other requests', async () => {
  let waiting = 0
  const handler: ApiHandler = async (request) => {
    if (request.path !== '/v1/kv/slow') return reply('now')
    waiting++
    await cancelled(request)
    return reply('')
  }
  const { client } = await serve(handler, { clients: new ClientConnections(() => 1) })
  const watch = () => client.request('GET', '/v1/kv/a', { query: 'index=1' })
  const streams = Array.from({ length: 8 + 64 }, () => client.begin('GET', '/v1/kv/slow?index=1').end())
  await eventually('all wait', () => waiting === streams.length)
  const refused = await watch()
  expect(refused.status).toBe(429)
  expect(refused.body.toString()).toContain('limits.http_max_conns_per_client')
  expect((await client.request('PUT', '/v1/agent/check/pass/a')).status).toBe(200)
  streams.at(-1)?.close(constants.NGHTTP2_CANCEL)
  await eventually('there is room again', async () => (await watch()).status === 200)
})

test('without memory, a connection still gets a few requests at a time', async () => {
  exhaustMemory('requests')
  const { client } = await serve((request) => cancelled(request).then(() => reply('')))
  for (let count = 0; count < 8; count++) client.begin('GET', '/v1/kv/a?index=1').end()
  expect((await client.request('GET', '/v1/kv/a', { query: 'index=1' })).status).toBe(429)
})

test.each(['/v1/kv/a?index=1', '/v1/watch/services'])(
  'the memory of watches such as %s never rejects a renewal',
  async (target) => {
    exhaustMemory('requests')
    const { client } = await serve(async (request) => {
      if (request.method === 'GET') await cancelled(request)
      return reply('')
    })
    for (let count = 0; count < 8; count++) client.begin('GET', target).end()
    expect((await responseOf(client.begin('GET', target).end())).status).toBe(429)
    const renewals = await Promise.all(
      Array.from({ length: 50 }, () => client.request('PUT', '/v1/session/renew/a')),
    )
    expect(new Set(renewals.map(({ status }) => status))).toEqual(new Set([200]))
  },
)

test('a flood of short requests is limited, and so are its unfinished rejections', async () => {
  exhaustMemory('streams')
  const { client } = await serve(echo)
  const unfinished = () => client.begin('PUT', '/v1/kv/a')
  Array.from({ length: 8 }, unfinished)
  expect((await client.request('GET', '/v1/kv/a')).status).toBe(429)
  const last = Array.from({ length: 1_010 }, unfinished).at(-1)
  await eventually('it is reset', () => last?.rstCode === constants.NGHTTP2_REFUSED_STREAM)
})

test.each(['h2', 'http/1.1'])(
  'connections for %s that the client closes unused are closed at once',
  async (protocol) => {
    const { listener } = await serve(echo, { timeLimits: { headMs: 250_000, stalledMs: 250_000 } })
    const closed = Array.from({ length: 30 }, () => {
      const socket = connect({ ...listener.address, ...trust, ALPNProtocols: [protocol] }, () => socket.end())
      return new Promise((resolve) =>
        socket
          .resume()
          .on('error', () => {})
          .on('close', resolve),
      )
    })
    await Promise.all(closed)
  },
)

test('beyond the first streams of a connection, answers and bodies of middle size count too', async () => {
  exhaustMemory('answers')
  exhaustMemory('incoming')
  const body = 'x'.repeat(30_000)
  const { client } = await serve(async (request) => {
    if (request.query !== '') await cancelled(request)
    return reply(request.path === '/v1/kv/small' ? 'x' : body)
  })
  const statuses = async () => [
    (await client.request('GET', '/v1/kv/a')).status,
    (await client.request('PUT', '/v1/kv/a', { body })).status,
    (await client.request('GET', '/v1/kv/small')).status,
  ]
  expect(await statuses()).toEqual([200, 200, 200])
  for (let count = 0; count < 8; count++) client.begin('GET', '/v1/kv/a?index=1').end()
  expect(await statuses()).toEqual([200, 200, 200])
  for (let count = 0; count < 8; count++) client.begin('GET', '/v1/kv/a?slow').end()
  expect(await statuses()).toEqual([429, 429, 200])
})

test('a stop ends blocking queries, and lets a large answer arrive', async () => {
  const arrived = Promise.withResolvers<void>()
  const { client, listener } = await serve(async (request) => {
    if (request.query === '') return reply(Buffer.alloc(3_000_000))
    arrived.resolve()
    return cancelled(request).then(() => reply('the present state'))
  })
  const answers = [client.request('GET', '/v1/kv/a'), client.request('GET', '/v1/kv/a', { query: 'index=1' })]
  await arrived.promise
  await Promise.all([listener.stop(), once(client.session, 'goaway')])
  expect((await Promise.all(answers)).map(({ body }) => body.length)).toEqual([3_000_000, 17])
})

test('a stream that fails ends with an error, and not like a whole answer', async () => {
  async function* stream(): AsyncGenerator<Buffer> {
    yield Buffer.from('first')
    throw new Error('the state was replaced')
  }
  const { client } = await serve(async () => ({ ...reply(''), stream: stream() }))
  await expect(client.request('GET', '/v1/snapshot')).rejects.toThrow(/INTERNAL_ERROR/)
})

test('a client that stalls loses its stream, and one that stays silent its connection', async () => {
  const timeLimits = { headMs: 300, stalledMs: 100 }
  const { client, listener } = await serve(async () => reply(Buffer.alloc(3_000_000)), { timeLimits })
  const [reader, writer] = [client.begin('GET', '/v1/kv/a').end().pause(), client.begin('PUT', '/v1/kv/a')]
  await eventually('both are reset', () =>
    [reader, writer].every(({ rstCode }) => rstCode === constants.NGHTTP2_INTERNAL_ERROR),
  )
  const silent = connect({ ...listener.address, ...trust, ALPNProtocols: ['h2'] }).on('error', () => {})
  await new Promise((closed) => silent.resume().on('close', closed))
})

test.each([
  [999, 'slow', { 'content-length': 30_000 }, 8_192],
  [1_000, 'slow', { 'content-length': 30_000 }, 38_192],
  [1_000, 'slow', {}, 38_192],
  [1_000, 'index=1', { 'content-length': 30_000 }, 0],
])('behind %i requests with ?%s, a write with %j holds %i bytes', async (count, query, headers, bytes) => {
  let waiting = 0
  const { client } = await serve((request) => (waiting++, cancelled(request).then(() => reply(''))))
  await eventually('earlier streams are closed', () => memory.heldBy('streams') === 0)
  for (let at = 0; at < count; at++) client.begin('GET', `/v1/kv/a?${query}`).end()
  await eventually('all wait', () => waiting === count)
  const before = memory.heldBy('streams')
  client.begin('PUT', '/v1/kv/a', headers).end(Buffer.alloc(30_000))
  await eventually('the write waits', () => waiting > count)
  expect(memory.heldBy('streams') - before).toBe(bytes)
  client.close()
  await eventually('all is released', () => memory.heldBy('streams') === 0)
})
