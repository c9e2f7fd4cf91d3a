/** Clients that take all connections, never finish what they say, or never listen: cut off, and nobody else notices. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { ApiHandler, ApiReply } from '../../src/ports/request.ts'
import { ApiClient } from '../../src/api/client/client.ts'
import { startListener, type Listener } from '../../src/api/index.ts'
import { defaultRules } from '../../src/api/http/http-rules.ts'
import type { ListenerSettings } from '../../src/api/http/listener.ts'
import { ClientConnections } from '../../src/net/client-connections.ts'
import { memory } from '../../src/system/memory.ts'
import { exhaustMemory } from '../support/memory-account.ts'
import { eventually } from '../support/eventually.ts'
import { routes } from '../support/routes.ts'

const host = '127.0.88.1'
const endings: (() => unknown)[] = []
afterEach(async () => {
  for (let end = endings.pop(); end; end = endings.pop()) await end()
})

/** Tells when the agent's end of a connection is gone, which a client that does not read cannot see. */
class ObservedConnections extends ClientConnections {
  readonly #ended = [0, 1, 2].map(() => Promise.withResolvers<void>())
  #count = 0

  override end(client: string): void {
    super.end(client)
    this.#ended[this.#count++]?.resolve()
  }

  /** From 0, in the order in which they ended. */
  ended(which: number): Promise<void> | undefined {
    return this.#ended[which]?.promise
  }
}

const reply = (body: string | Buffer): ApiReply => ({ status: 200, headers: {}, body: Buffer.from(body) })
const answerOk: ApiHandler = async () => reply('ok')

async function serve(handler: ApiHandler, settings: Partial<ListenerSettings> = {}): Promise<Listener> {
  const listener = await startListener({ routes, handler }, { ...settings, host, port: 0 })
  endings.push(() => listener.stop())
  return listener
}

async function dial({ address }: Listener, allowHalfOpen = false): Promise<Socket> {
  const socket = connect({ port: address.port, host: address.host, allowHalfOpen })
  socket.on('error', () => {})
  endings.push(() => socket.destroy())
  await once(socket, 'connect')
  return socket
}

async function readAll(socket: Socket): Promise<string> {
  let received = ''
  for await (const chunk of socket) received += String(chunk)
  return received
}

/** A client whose connection is in use already, as that of any program that has been there for a while. */
async function steadyClient({ address }: Listener): Promise<() => Promise<string>> {
  const client = new ApiClient({ address: `${host}:${address.port}` })
  const ask = async (): Promise<string> => (await client.request('GET', '/v1/a')).body.toString()
  await eventually('the first answer', async () => (await ask()) === 'ok')
  return ask
}

const get = 'GET /v1/a HTTP/1.1\r\nHost: x\r\n\r\n'

test('an excess connection is closed with an error; the others stay, and closing one makes room', async () => {
  const listener = await serve(answerOk, { clients: new ClientConnections(() => 2) })
  const [first, second] = [await dial(listener), await dial(listener)]
  const refusal = await readAll(await dial(listener))
  expect(refusal).toMatch(/^HTTP\/1.1 429 Too Many Requests\r\n/)
  expect(refusal).toContain('2 are open (limits.http_max_conns_per_client)')
  second.write(get)
  expect(String(await once(second, 'data'))).toMatch(/^HTTP\/1.1 200 OK/)
  first.destroy()
  await eventually('there is room again', async () => {
    const next = await dial(listener)
    next.write(get)
    return String(await once(next, 'data')).startsWith('HTTP/1.1 200 OK')
  })
})

test('incomplete headers and silent clients are disconnected, even if they never close the connection', async () => {
  const clients = new ObservedConnections(() => Infinity)
  const listener = await serve(answerOk, { clients, timeLimits: { headMs: 400, stalledMs: 60_000 } })
  const ask = await steadyClient(listener)
  const slow = await dial(listener, true)
  slow.write('GET /v1/a HTTP/1.1\r\nHost: x\r\nX-Slow: ')
  const silent = await dial(listener, true)
  expect(await ask()).toBe('ok')
  const told = [readAll(slow), readAll(silent)]
  expect(await Promise.all(told)).toEqual([
    expect.stringMatching(/^HTTP\/1.1 408 Request Timeout\r\n/),
    expect.stringMatching(/^HTTP\/1.1 408 Request Timeout\r\n/),
  ])
  await Promise.all([clients.ended(0), clients.ended(1)])
  expect(await ask()).toBe('ok')
})

test('an incomplete body is not a request, and its connection is closed', async () => {
  const seen: string[] = []
  const handler: ApiHandler = async ({ method }) => {
    seen.push(method)
    return reply('ok')
  }
  const listener = await serve(handler, { timeLimits: { headMs: 60_000, stalledMs: 100 } })
  const ask = await steadyClient(listener)
  const slow = await dial(listener)
  slow.write('PUT /v1/a HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nhalf')
  expect(await ask()).toBe('ok')
  expect(await readAll(slow)).toBe('')
  expect(new Set(seen)).toEqual(new Set(['GET']))
  expect(await ask()).toBe('ok')
})

test.each([
  ['', 'GET /v1/long HTTP/1.1\r\nHost: x\r\n\r\n'],
  [' behind another', `${get}GET /v1/long HTTP/1.1\r\nHost: x\r\n\r\n`],
])('a client that never reads its answer%s is given up', async (_, asked) => {
  const clients = new ObservedConnections(() => Infinity)
  const long = Buffer.alloc(64 * 1_048_576)
  const handler: ApiHandler = async ({ path }) => reply(path === '/v1/long' ? long : 'ok')
  const listener = await serve(handler, { clients, timeLimits: { headMs: 60_000, stalledMs: 100 } })
  const ask = await steadyClient(listener)
  const deaf = await dial(listener)
  deaf.pause()
  deaf.write(asked)
  expect(await ask()).toBe('ok')
  await clients.ended(0)
  expect(await ask()).toBe('ok')
})

test('a client that never reads its response is disconnected, even if it continues to send', async () => {
  const clients = new ObservedConnections(() => Infinity)
  const long = Buffer.alloc(64 * 1_048_576)
  const answered = Promise.withResolvers<void>()
  const handler: ApiHandler = async ({ path }) => {
    if (path === '/v1/long') setImmediate(answered.resolve)
    return reply(path === '/v1/long' ? long : 'ok')
  }
  const listener = await serve(handler, { clients, timeLimits: { headMs: 60_000, stalledMs: 400 } })
  const deaf = await dial(listener)
  deaf.pause()
  deaf.write('GET /v1/long HTTP/1.1\r\nHost: x\r\n\r\n')
  await answered.promise
  deaf.write('PUT /v1/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx')
  await clients.ended(0)
})

test('if only some networks can write, a client that has already disconnected cannot', async () => {
  const clients = new ObservedConnections(() => Infinity)
  const seen: string[] = []
  const handler: ApiHandler = async ({ method }) => {
    seen.push(method)
    return reply('ok')
  }
  const { address } = await serve(handler, {
    clients,
    rules: { ...defaultRules, writersFrom: ['10.0.0.0/8'] },
  })
  const put = 'PUT /v1/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx'
  // Meanwhile this process accepts nothing: it finds a connection whose other end has no address any more.
  execFileSync(process.execPath, [
    '-e',
    `const socket = require('node:net').connect(${address.port}, '${host}', () =>
      socket.write(${JSON.stringify(put)}, () => socket.resetAndDestroy()))`,
  ])
  await clients.ended(0)
  expect(seen).toEqual([])
})

test('requests sent without waiting for answers have a limit, and the answers their order', async () => {
  const held: (() => void)[] = []
  const full = Promise.withResolvers<void>()
  const listener = await serve(
    ({ path }) =>
      new Promise((resolve) => {
        held.push(() => resolve(reply(path)))
        if (held.length === 64) full.resolve()
      }),
  )
  const socket = await dial(listener)
  socket.write(Array.from({ length: 65 }, (_, at) => get.replace('/v1/a', `/v1/${at}.`)).join(''))
  await full.promise
  for (const answer of held) answer()
  let received = ''
  for await (const chunk of socket) {
    received += String(chunk)
    if (received.includes('open another')) break
  }
  expect(received.match(/HTTP\/1.1 \d+/g)).toEqual([
    ...Array.from({ length: 64 }, () => 'HTTP/1.1 200'),
    'HTTP/1.1 429',
  ])
  expect(received.match(/\/v1\/\d+/g)).toEqual(held.map((_, at) => `/v1/${at}`))
})

test('headers that are too long cause an error with the limit', async () => {
  const listener = await serve(answerOk, { rules: { ...defaultRules, headerBytesMax: 1_000 } })
  const socket = await dial(listener)
  socket.write(`GET /v1/a HTTP/1.1\r\nX-Long: ${'x'.repeat(2_000)}\r\n\r\n`)
  const told = await readAll(socket)
  expect(told).toMatch(/^HTTP\/1.1 431 Request Header Fields Too Large\r\n/)
  expect(told).toContain('limited to 1000 bytes (http_config.max_header_bytes)')
})

test('a body that breaks off gives its memory back, and only large ones are refused for memory', async () => {
  const listener = await serve(answerOk)
  const put = (sent: number, length = sent): string =>
    `PUT /v1/a HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n${'x'.repeat(sent)}`
  const statusOf = async (length: number): Promise<string> => {
    const socket = await dial(listener)
    socket.write(put(length))
    const [answer] = await once(socket, 'data')
    socket.destroy()
    return String(answer).slice(9, 12)
  }
  const slow = await dial(listener)
  slow.write(put(800, 900))
  await eventually('it is counted', () => memory.heldBy('incoming') === 800)
  slow.destroy()
  await eventually('it is released', () => memory.heldBy('incoming') === 0)
  exhaustMemory('incoming')
  expect([await statusOf(100_000), await statusOf(60_000)]).toEqual(['429', '200'])
})
