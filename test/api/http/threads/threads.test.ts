import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Duplex } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../../../src/agent/system-clock.ts'
import { Listeners } from '../../../../src/base/listeners.ts'
import { silentLogger, type Logger } from '../../../../src/base/logger.ts'
import { ClientConnections } from '../../../../src/net/client-connections.ts'
import type { ApiReply, ApiRequest } from '../../../../src/ports/request.ts'
import type { TlsSettings } from '../../../../src/ports/tls.ts'
import { eventually } from '../../../support/eventually.ts'
import { OpensslAuthority } from '../../../support/openssl.ts'
import { threadWorld, type ThreadWorld } from './world.ts'

const reply = (body: string | Buffer): ApiReply => ({ status: 200, headers: {}, body: Buffer.from(body) })
const lastRequest = (target: string): string =>
  `GET ${target} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`
const cancelled = ({ cancellation }: ApiRequest): Promise<void> =>
  new Promise((resolve) => void cancellation.onCancel(resolve))

/** Answers blocking queries when they are cancelled, and all else at once. */
async function waiting(request: ApiRequest): Promise<ApiReply> {
  if (request.query.includes('index')) await cancelled(request)
  return reply('present')
}

async function dial({ address }: ThreadWorld): Promise<Socket> {
  const socket = connect(address.port, address.host).on('error', () => {})
  onTestFinished(() => void socket.destroy())
  await once(socket, 'connect')
  return socket
}

/** Resolves when the main thread has it. */
async function blockingQuery(world: ThreadWorld): Promise<{ socket: Socket; request: ApiRequest }> {
  const [before, socket] = [world.handled.length, await dial(world)]
  socket.write(lastRequest('/v1/kv/a?index=1'))
  return { socket, request: await eventually('the query arrives', () => world.handled[before]) }
}

test('requests and replies pass a thread unchanged', async () => {
  const world = await threadWorld(async ({ body }) => ({ status: 201, headers: { 'X-Name': 'a' }, body }))
  for (const body of [Buffer.alloc(0), randomBytes(10), randomBytes(300_000)]) {
    const response = await world.client.request('PUT', '/v1/kv/a%20b', { query: 'flags=1&token=t', body })
    expect([response.status, response.headers['x-name'], response.body.equals(body)]).toEqual([
      201,
      'a',
      true,
    ])
  }
  const [first] = world.handled
  expect(first).toMatchObject({ path: '/v1/kv/a%20b', query: 'flags=1', headers: { 'x-consul-token': 't' } })
  // Plain data, so the socket is in a thread.
  expect(first?.caller).toEqual({ remoteAddress: expect.any(String), remotePort: expect.any(Number) })
})

test('threads compress, and serve the web page', async () => {
  const long = reply('long '.repeat(1_000))
  const ui = new Map([['/ui/', { type: 'text/html', body: Buffer.from('the page') }]])
  const world = await threadWorld(async () => long, { ui })
  expect((await world.get('/ui/')).body.toString()).toBe('the page')
  const socket = await dial(world)
  socket.write(lastRequest('/v1/kv/a').replace('Host', 'Accept-Encoding: gzip\r\nHost'))
  const response = await buffer(socket)
  expect(gunzipSync(response.subarray(response.indexOf('\r\n\r\n') + 4))).toEqual(long.body)
})

test('files are streamed in both directions', async () => {
  const file = randomBytes(5_000_000)
  let stored = Buffer.alloc(0)
  async function* pieces(): AsyncGenerator<Buffer> {
    for (let at = 0; at < stored.length; at += 65_536) yield stored.subarray(at, at + 65_536)
  }
  const world = await threadWorld(async ({ stream }) => {
    if (!stream) return { ...reply(''), stream: pieces() }
    stored = Buffer.from(await buffer(stream))
    return reply('')
  })
  expect((await world.client.request('PUT', '/v1/snapshot', { body: file })).status).toBe(200)
  expect((await world.get('/v1/snapshot')).body.equals(file)).toBe(true)
})

test('a stream that breaks never looks complete, in either direction', async () => {
  async function* broken(): AsyncGenerator<Buffer> {
    yield Buffer.from('half')
    throw new Error('the disk is gone')
  }
  const outcomes: string[] = []
  const world = await threadWorld(async ({ stream }) => {
    if (!stream) return { ...reply(''), stream: broken() }
    outcomes.push(await text(stream).catch(() => 'broken'))
    return reply('')
  })
  await expect(world.get('/v1/snapshot')).rejects.toThrow()
  const socket = await dial(world)
  socket.write('PUT /v1/snapshot HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nhalf')
  await eventually('the upload has begun', () => world.handled.some(({ method }) => method === 'PUT'))
  socket.destroy()
  await eventually('it has ended', () => outcomes.length > 0)
  expect(outcomes).toEqual(['broken'])
})

test('a client that leaves cancels its query, and ends its stream', async () => {
  const ended = Promise.withResolvers<void>()
  async function* events(request: ApiRequest): AsyncGenerator<Buffer> {
    try {
      yield Buffer.from('first')
      await cancelled(request)
      yield Buffer.from('too late')
    } finally {
      ended.resolve()
    }
  }
  const world = await threadWorld(async (request) =>
    request.query === '' ? { ...reply(''), stream: events(request) } : waiting(request),
  )
  const { socket, request } = await blockingQuery(world)
  socket.destroy()
  await cancelled(request)
  const { body } = await world.client.open('GET', '/v1/watch/services')
  expect(String(await once(body, 'data'))).toBe('first')
  body.destroy()
  await ended.promise
})

test('a write learns that its client has closed its sending side, and is still answered', async () => {
  const world = await threadWorld(async ({ hangUp, cancellation }) => {
    await new Promise<void>((resolve) => hangUp?.onCancel(resolve))
    return reply(`hung up: ${hangUp?.cancelled}, cancelled: ${cancellation.cancelled}`)
  })
  const socket = (await dial(world)).end('PUT /v1/kv/a HTTP/1.1\r\nHost: a\r\n\r\n')
  expect(await text(socket)).toContain('hung up: true, cancelled: false')
})

test('the limit for each client counts the connections of all threads', async () => {
  const world = await threadWorld(waiting, { count: 2, clients: new ClientConnections(() => 2) })
  const { socket } = await blockingQuery(world)
  await blockingQuery(world)
  expect(await text(await dial(world))).toContain('429 Too Many Requests')
  socket.destroy()
  await eventually('there is room again', async () => (await world.get('/v1/kv/a')).status === 200)
})

test('a client that replaces its connections at the limit is not refused', async () => {
  // Without timers, a busy machine cannot end the wait for the threads.
  const clock = { ...systemClock, after: () => () => {} }
  const world = await threadWorld(waiting, { count: 2, clock, clients: new ClientConnections(() => 3) })
  const askAgainAndAgain = async (): Promise<void> => {
    for (let round = 0; round < 30; round++) {
      const socket = await dial(world)
      socket.write(lastRequest('/v1/kv/a'))
      expect(await text(socket)).toMatch(/^HTTP\/1.1 200 /)
    }
  }
  await Promise.all(Array.from({ length: 3 }, askAgainAndAgain))
})

test('a client whose headers do not arrive is sent away', async () => {
  const world = await threadWorld(waiting, { listener: { timeLimits: { headMs: 50, stalledMs: 60_000 } } })
  const socket = await dial(world)
  socket.write('GET /v1/kv/a HTTP/1.1\r\n')
  expect(await text(socket)).toContain('408 Request Timeout')
})

test('at a stop, blocking queries get the present answer', async () => {
  const world = await threadWorld(waiting)
  const { socket } = await blockingQuery(world)
  const [response] = await Promise.all([text(socket), world.stop()])
  expect(response).toMatch(/^HTTP\/1.1 200 .*present$/s)
})

test('a thread that dies costs only its own connections, and is replaced', async () => {
  const errors: string[] = []
  const log = { ...silentLogger, error: (sentence: string) => void errors.push(sentence) }
  const world = await threadWorld(waiting, { count: 2, log, clients: new ClientConnections(() => 2) })
  const lost = await blockingQuery(world)
  const kept = await blockingQuery(world)
  const closed = new Promise((resolve) => lost.socket.resume().once('close', resolve))
  await world.workers[0]?.terminate()
  await Promise.all([closed, cancelled(lost.request)])
  expect((await world.get('/v1/kv/a')).status).toBe(200)
  await eventually('another thread starts', () => world.workers.length === 3)
  expect([kept.request.cancellation.cancelled, errors.length]).toEqual([false, 1])
})

test('while no thread runs, the main thread serves', async () => {
  const world = await threadWorld(waiting)
  await world.workers[0]?.terminate()
  expect((await world.get('/v1/kv/a')).body.toString()).toBe('present')
})

test('threads share their TLS sessions, take new certificates at once, and log whom they refuse', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-threads-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const authority = new OpensslAuthority(folder)
  const settingsOf = (name: string): TlsSettings => {
    const { cert, key } = authority.issue(name)
    const pair = { certificate: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') }
    const verifying = { verifyIncoming: false, verifyOutgoing: false, verifyServerHostname: false }
    return { ...pair, authorities: [authority.pem], minVersion: 'TLSv1.2', ciphers: undefined, ...verifying }
  }
  const [changes, warnings] = [new Listeners(), new Array<string>()]
  const tls = { current: settingsOf('first'), onChange: (run: () => void) => changes.add(run) }
  const refused = new Set<unknown>()
  const log: Logger = {
    ...silentLogger,
    warn(sentence, fields) {
      warnings.push(sentence)
      refused.add(fields?.['client'])
    },
    child: () => log,
  }
  const world = await threadWorld(waiting, { count: 2, tls, log })
  const shake = async (options: ConnectionOptions = {}) => {
    const trust = { ca: authority.pem, servername: 'localhost', maxVersion: 'TLSv1.2' } as const
    const socket = connectTls({ ...world.address, ...trust, ...options }).on('error', () => {})
    onTestFinished(() => void socket.destroy())
    await once(socket, 'secureConnect')
    return socket
  }
  const first = await shake()
  const session = first.getSession()
  expect((await shake({ session })).isSessionReused()).toBe(true)
  tls.current = settingsOf('second')
  changes.notify()
  for (const socket of [await shake({ session }), await shake({ session })])
    expect([socket.isSessionReused(), socket.getPeerCertificate().subject.CN]).toEqual([false, 'second'])
  first.write(lastRequest('/v1/kv/a'))
  expect(await text(first)).toMatch(/present$/)
  const plain = await dial(world)
  plain.resume().write(lastRequest('/v1/kv/a'))
  await eventually('the reason is logged', () => warnings.some((line) => line.includes('does not use TLS')))
  const hasty = await dial(world)
  const outgoing = new Duplex({ read() {}, write: (chunk: Buffer, _, done) => hasty.write(chunk, done) })
  const unfinished = connectTls({ socket: outgoing }).on('error', () => {})
  onTestFinished(() => void unfinished.destroy())
  await once(hasty, 'data')
  hasty.resetAndDestroy()
  await eventually('that is logged too', () =>
    warnings.some((line) => line.includes('closed the connection')),
  )
  expect([...refused]).toEqual([expect.stringMatching(/^127\./)])
})
