/** Connections of Consul agents, from the first byte to the reply. */
import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { connect, createServer, type Server } from 'node:net'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { silentLogger } from '../../src/base/logger.ts'
import { ConsulPort } from '../../src/consul-rpc/index.ts'
import { consulLimits, type ConsulLimits } from '../../src/consul-rpc/limits.ts'
import { encodeValues } from '../../src/formats/msgpack/value.ts'
import { relay } from '../../src/consul-rpc/relay.ts'
import { flags, kinds, windowBytes } from '../../src/consul-rpc/yamux/frames.ts'
import type { TlsSettings } from '../../src/ports/tls.ts'
import type { ApiHandler, ApiRequest } from '../../src/ports/request.ts'
import { memory } from '../../src/system/memory.ts'
import { exhaustMemory } from '../support/memory-account.ts'
import { eventually } from '../support/eventually.ts'
import { credentialsOf, TestAuthority, TestCertificates } from '../rpc/secured.ts'
import { Caller } from './caller.ts'
import { methods } from './all-methods.ts'

const host = '127.0.91.1'
const endings: (() => unknown)[] = []
afterEach(() => {
  for (let end = endings.pop(); end; end = endings.pop()) end()
  lines.length = 0
  rules.length = 0
})

const lines: string[] = []
const ports: ConsulPort[] = []
/** The last one is why nobody is accepted any more. */
const rules: string[] = []
const log = { ...silentLogger, warn: (sentence: string) => void lines.push(sentence) }

interface Rules {
  readonly tls?: TestCertificates
  readonly refusal?: string
  readonly limits?: Partial<ConsulLimits>
}

async function serve(handler: ApiHandler, { refusal, limits, tls }: Rules = {}): Promise<Caller> {
  const credentials = credentialsOf({ ...(tls && { tls }) })
  const port = new ConsulPort({
    methods,
    handler,
    log,
    refusal: async () => refusal,
    rule: () => rules.at(-1),
    credentials,
    handshakeMs: 60_000,
    limits: { ...consulLimits, ...limits },
  })
  ports.push(port)
  const server: Server = createServer((socket) => {
    socket.on('error', () => {})
    socket.once('data', (start: Buffer) => {
      socket.pause()
      port.take(socket, start)
    })
  })
  await new Promise<void>((resolve) => server.listen(8300, host, resolve))
  const caller = new Caller(host)
  endings.push(
    () => server.close(),
    () => port.drain(0),
    () => caller.socket.destroy(),
  )
  return caller
}

const ok = { status: 200, headers: { 'Content-Type': 'application/json' } }
const answering =
  (json: unknown): ApiHandler =>
  async () => ({ ...ok, body: Buffer.from(JSON.stringify(json)) })

test('a call becomes a request to the API, and its answer the reply', async () => {
  const requests: ApiRequest[] = []
  const caller = await serve(async (request) => {
    requests.push(request)
    return {
      ...ok,
      headers: { ...ok.headers, 'X-Consul-Index': '17', 'X-Consul-Knownleader': 'true' },
      body: Buffer.from('[]'),
    }
  })
  const args = { Node: 'web/1', Token: 'secret', MinQueryIndex: 16, MaxQueryTime: 2e9, AllowStale: true }
  expect(await caller.call('Health.NodeChecks', args)).toEqual({
    error: '',
    result: {
      HealthChecks: [],
      Index: 17,
      KnownLeader: true,
      LastContact: 0,
      ConsistencyLevel: '',
      NotModified: false,
      Backend: 0,
      ResultsFilteredByACLs: false,
    },
  })
  expect(requests).toMatchObject([
    {
      method: 'GET',
      path: '/v1/health/node/web%2F1',
      query: 'index=16&wait=2000ms&stale',
      headers: { 'x-consul-token': 'secret' },
    },
  ])
})

/** As an agent of 1.21.4 sends it first. */
const recorded = Buffer.from(
  '82a353657101ad536572766963654d6574686f64b7436174616c6f672e4e6f6465536572766963654c697374' +
    'de0010b8416c6c6f774e6f744d6f646966696564526573706f6e7365c2aa416c6c6f775374616c65c3aa4461746163656e746572a3646331' +
    'a646696c746572a0a64d617841676500ac4d6178517565727954696d6500b04d61785374616c654475726174696f6ece77359400b24d6572' +
    '676543656e7472616c436f6e666967c2ad4d696e5175657279496e64657800ae4d757374526576616c6964617465c2a44e6f6465a26331a8' +
    '506565724e616d65a0b152657175697265436f6e73697374656e74c2ac5374616c6549664572726f7200a5546f6b656ea0a8557365436163' +
    '6865c2',
  'hex',
)

test('the first call of an agent of 1.21.4 is understood', async () => {
  const requests: ApiRequest[] = []
  const caller = await serve(async (request) => {
    requests.push(request)
    return { ...ok, body: Buffer.from('{"Node":null,"Services":null}') }
  })
  const stream = caller.openStream()
  caller.data(stream, recorded)
  expect((await caller.reply(stream)).result).toMatchObject({ NodeServices: { Node: null, Services: null } })
  expect(requests).toMatchObject([
    { method: 'GET', path: '/v1/catalog/node-services/c1', query: 'dc=dc1&stale&registered', headers: {} },
  ])
})

test('an error of the API is the error of the call', async () => {
  const body = Buffer.from('No cluster leader')
  const caller = await serve(async () => ({ status: 500, headers: {}, body }))
  expect(await caller.call('Health.NodeChecks', { Node: 'a' })).toEqual({
    error: 'No cluster leader',
    result: {},
  })
})

test('unknown methods are answered with words that make agents use older ones', async () => {
  const caller = await serve(answering(null))
  expect((await caller.call('Catalog.Absent')).error).toBe("rpc: can't find method Catalog.Absent")
  expect((await caller.call('Absent.Ping')).error).toBe("rpc: can't find service Absent.Ping")
  expect((await caller.call('toString')).error).toContain("rpc: can't find")
  expect((await caller.call('Status.Ping')).error).toBe('')
})

test('calls on one stream are answered in order, those on different streams at once', async () => {
  const held = Promise.withResolvers<void>()
  const caller = await serve(async ({ path }) => {
    if (path.endsWith('slow')) await held.promise
    return { ...ok, body: Buffer.from('[]') }
  })
  const stream = caller.openStream()
  const call = (Node: string): Buffer =>
    encodeValues({ ServiceMethod: 'Health.NodeChecks', Seq: 1 }, { Node })
  caller.data(stream, Buffer.concat([call('slow'), call('fast')]))
  await caller.call('Health.NodeChecks', { Node: 'other' })
  expect(caller.bytesOf(stream)).toHaveLength(0)
  held.resolve()
  const { result } = await caller.reply(stream)
  const reply = encodeValues({ Error: '', Seq: 1, ServiceMethod: 'Health.NodeChecks' }, result)
  await caller.until(() => caller.bytesOf(stream).length === 2 * reply.length || undefined)
})

test('a waiting request is cancelled when its stream is closed', async () => {
  const cancelled = Promise.withResolvers<void>()
  const asked = Promise.withResolvers<void>()
  const caller = await serve(async ({ cancellation }) => {
    cancellation.onCancel(() => cancelled.resolve())
    asked.resolve()
    await cancelled.promise
    return { ...ok, body: Buffer.from('[]') }
  })
  const stream = caller.openStream()
  caller.data(stream, encodeValues({ ServiceMethod: 'Health.NodeChecks', Seq: 1 }, { Node: 'a' }))
  await asked.promise
  caller.send(kinds.window, flags.end, stream, 0)
  await cancelled.promise
  await caller.until(() => caller.frames.find((frame) => frame.stream === stream && frame.flags & flags.end))
})

test('long replies are sent as far as the window of the caller allows', async () => {
  const caller = await serve(answering('x'.repeat(2 * windowBytes)))
  const stream = caller.openStream()
  caller.data(stream, encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {}))
  await caller.until(() => caller.bytesOf(stream).length === windowBytes || undefined)
  await caller.call('Status.Ping')
  expect(caller.bytesOf(stream)).toHaveLength(windowBytes)
  caller.send(kinds.window, 0, stream, 2 * windowBytes)
  expect((await caller.reply(stream)).result).toHaveLength(2 * windowBytes)
})

test('a stream gets no further replies while its caller does not take the last one', async () => {
  const paths: string[] = []
  const caller = await serve((request) => {
    paths.push(request.path)
    return answering(request.path.endsWith('leader') ? 'x'.repeat(2 * windowBytes) : [])(request)
  })
  const stream = caller.openStream()
  const call = encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {})
  caller.data(stream, Buffer.concat([call, call]))
  await caller.until(() => caller.bytesOf(stream).length === windowBytes || undefined)
  await caller.call('Status.Ping')
  expect(paths).toHaveLength(1)
  caller.send(kinds.window, 0, stream, 4 * windowBytes)
  await caller.until(() => caller.bytesOf(stream).length > 4 * windowBytes || undefined)
  expect(paths).toHaveLength(2)
})

test('calls that were sent ahead leave turns for other work', async () => {
  let [calls, callsInFirstTurn] = [0, 0]
  const last = Promise.withResolvers<void>()
  const caller = await serve((request) => {
    if (++calls === 1) setImmediate(() => (callsInFirstTurn = calls))
    if (calls === 5_000) last.resolve()
    return answering('')(request)
  })
  const stream = caller.openStream()
  caller.send(kinds.window, 0, stream, 4 * windowBytes)
  const call = encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {})
  caller.data(stream, Buffer.concat(Array.from({ length: 5_000 }, () => call)))
  await last.promise
  expect(callsInFirstTurn).toBeGreaterThan(0)
  expect(callsInFirstTurn).toBeLessThan(1_000)
})

test('connections share a number of streams, besides the first 64 of each', async () => {
  const first = await serve(answering(''), { limits: { allStreamsMax: 6 } })
  const second = new Caller(host)
  endings.push(() => second.socket.destroy())
  const accepted = async (caller: Caller, count: number): Promise<number> => {
    const ids = Array.from({ length: count }, () => caller.openStream())
    await caller.until(() => caller.frames.find(({ stream }) => stream === ids.at(-1)))
    return caller.frames.filter((frame) => ids.includes(frame.stream) && frame.flags & flags.accept).length
  }
  expect([await accepted(first, 80), await accepted(second, 80)]).toEqual([70, 64])
  first.send(kinds.window, flags.end, 1, 0)
  await first.until(() => first.frames.find((frame) => frame.flags & flags.end))
  expect(await accepted(second, 2)).toBe(1)
  first.socket.destroy()
  await eventually(
    'the streams of a closed connection are free',
    async () => (await accepted(second, 8)) === 5,
  )
})

test('long calls arrive in pieces, and the window of the server grows with them', async () => {
  const sizes: number[] = []
  const caller = await serve(async ({ body }) => {
    sizes.push(body.length)
    return { ...ok, body: Buffer.from('true') }
  })
  const stream = caller.openStream()
  const args = { Node: 'a', Address: 'x'.repeat(2 * windowBytes) }
  const bytes = encodeValues({ ServiceMethod: 'Catalog.Register', Seq: 1 }, args)
  let allowed = windowBytes
  for (let sent = 0; sent < bytes.length;) {
    const part = bytes.subarray(sent, Math.min(allowed, sent + 50_000))
    caller.data(stream, part)
    sent += part.length
    await caller.until(() => {
      const grants = caller.frames.filter((frame) => frame.stream === stream && frame.kind === kinds.window)
      allowed = grants.reduce((sum, { value }) => sum + value, windowBytes)
      return allowed > sent || undefined
    })
  }
  expect((await caller.reply(stream)).error).toBe('')
  expect(sizes).toEqual([JSON.stringify(args).length])
})

test('a server that stops sends waiting callers to another one, and answers writes', async () => {
  const asked = Promise.withResolvers<void>()
  const written = Promise.withResolvers<void>()
  let count = 0
  const caller = await serve(async ({ method }) => {
    if (++count === 2) asked.resolve()
    await (method === 'PUT' ? written.promise : new Promise(() => {}))
    return { ...ok, body: Buffer.from('true') }
  })
  const waiting = caller.call('Health.NodeChecks', { Node: 'a', MinQueryIndex: 5 })
  const write = caller.call('Catalog.Register', { Node: 'a', Address: '127.0.0.1' })
  await asked.promise
  const drained = ports.at(-1)?.drain(60_000)
  expect((await waiting).error).toBe('No cluster leader')
  expect((await caller.call('Status.Leader')).error).toBe('No cluster leader')
  written.resolve()
  expect((await write).error).toBe('')
  await drained
  await caller.closed()
})

test('pings are answered', async () => {
  const caller = await serve(answering(null))
  caller.send(kinds.ping, flags.open, 0, 4_711)
  const answer = await caller.until(() => caller.frames.find(({ kind }) => kind === kinds.ping))
  expect(answer).toMatchObject({ flags: flags.accept, value: 4_711 })
})

/** What an agent with these certificates sends first. */
async function dialTls(tls?: TlsSettings): Promise<TLSSocket> {
  const raw = connect(8300, host)
  endings.push(() => raw.destroy())
  raw.write(Buffer.of(3))
  const { certificate: cert, key } = tls ?? {}
  const socket = connectTls({ socket: raw, rejectUnauthorized: false, ...(cert && { cert, key }) })
  socket.on('error', () => {})
  await once(socket, 'secureConnect')
  return socket
}

test('with TLS, the type of the connection follows inside', async () => {
  const root = new TestAuthority('root')
  const authority = new TestAuthority('issuing', root)
  const tls = new TestCertificates(authority.settingsFor('server.dc1.consul'))
  await serve(answering(null), { tls })
  const certificate = authority.settingsFor('client.dc1.consul')
  expect((await new Caller(await dialTls(certificate)).call('Status.Ping')).error).toBe('')
  const socket = await dialTls(certificate)
  socket.write(Buffer.of(8))
  const session = connectHttp2(`http://${host}`, { createConnection: () => relay(socket) })
  endings.push(() => session.destroy())
  await once(session, 'remoteSettings')
  const unknown = new Caller(await dialTls(root.settingsFor('client.dc1.consul')))
  await unknown.closed()
  expect(lines.join()).toMatch(/its certificate was issued by an unknown CA/)
})

test('a host that is refused is disconnected, and the log says why', async () => {
  const caller = await serve(answering(null), { refusal: 'it is a stranger' })
  await caller.closed()
  expect(lines).toEqual(['refused a connection to the server port: it is a stranger'])
})

const isReset = (caller: Caller, stream: number) => () =>
  caller.frames.find((frame) => frame.stream === stream && frame.flags & flags.reset)

test('bytes that arrive during a call count towards the limit for all agents', async () => {
  const caller = await serve(() => new Promise(() => {}))
  exhaustMemory('incoming')
  const stream = caller.openStream()
  caller.data(stream, encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {}))
  caller.data(stream, Buffer.alloc(20_000))
  await caller.until(isReset(caller, stream))
  expect(lines.join()).toContain('requests that are being received or committed take')
})

test('a call that is refused while its stream ends is subtracted only once', async () => {
  const caller = await serve(answering(null))
  const before = memory.heldBy('incoming')
  const invalid = Buffer.alloc(9_000, 0xc1)
  caller.send(kinds.data, flags.open | flags.end, 101, invalid.length, invalid)
  const incomplete = Buffer.concat([Buffer.of(0xc6, 0, 1, 0, 0), Buffer.alloc(12_000)])
  caller.send(kinds.data, flags.open, 103, incomplete.length, incomplete)
  await eventually('only the second counts', () => memory.heldBy('incoming') === before + incomplete.length)
})

const tooMuch = 'rate limit exceeded, try again later or against a different server'

/** An agent that asks for a long reply and receives only its beginning. The port holds one such reply, but not two. */
async function slowCaller(): Promise<{ readonly slow: Caller; readonly readAll: () => Promise<unknown> }> {
  // Replies may take three quarters of the total.
  const takenBytes = 0.75 * memory.totalBytes - 4 * windowBytes
  memory.add('answers', takenBytes)
  onTestFinished(() => memory.add('answers', -takenBytes))
  const slow = await serve(answering('x'.repeat(3 * windowBytes)))
  const stream = slow.openStream()
  slow.data(stream, encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {}))
  await slow.until(() => slow.bytesOf(stream).length === windowBytes || undefined)
  const readAll = (): Promise<unknown> => {
    slow.send(kinds.window, 0, stream, 3 * windowBytes)
    return slow.reply(stream)
  }
  return { slow, readAll }
}

/** Another agent makes the same call, and reads the reply at once. */
async function errorForOther(): Promise<string> {
  const other = new Caller(host)
  endings.push(() => other.socket.destroy())
  const stream = other.openStream()
  other.send(kinds.window, 0, stream, 3 * windowBytes)
  other.data(stream, encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {}))
  return (await other.reply(stream)).error
}

test('while too many replies wait for slow agents, others are sent to another server', async () => {
  const { readAll } = await slowCaller()
  expect(await errorForOther()).toContain(`${tooMuch}: large responses that clients have not read yet`)
  await readAll()
  await eventually('others are answered again', async () => (await errorForOther()) === '')
})

test('replies for an agent that is gone no longer wait', async () => {
  const { slow } = await slowCaller()
  slow.socket.destroy()
  await eventually('they are dropped', async () => (await errorForOther()) === '')
})

test('the calls of an agent that stopped are cancelled', async () => {
  const cancelled = Promise.withResolvers<void>()
  const caller = await serve(
    ({ cancellation }) => {
      cancellation.onCancel(() => cancelled.resolve())
      return new Promise(() => {})
    },
    { limits: { silentMs: 1_000 } },
  )
  const stream = caller.openStream()
  caller.data(stream, encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {}))
  await cancelled.promise
  await caller.closed()
})

test('agents are disconnected when the settings no longer accept them', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  endings.push(() => vi.useRealTimers())
  const caller = await serve(answering(null))
  expect((await caller.call('Status.Ping')).error).toBe('')
  vi.advanceTimersByTime(60_000)
  expect((await caller.call('Status.Ping')).error).toBe('')
  rules.push('it is a Consul agent')
  vi.advanceTimersByTime(10_000)
  await caller.closed()
  expect(lines.join()).toContain('it is a Consul agent')
})
