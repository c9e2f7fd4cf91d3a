import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { Readable } from 'node:stream'
import { afterEach, expect, test, vi } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import type { Audit } from '../../../src/api/http/audit.ts'
import { type ApiHandler, type ApiReply, type ApiRequest, replyOf } from '../../../src/ports/request.ts'
import { ApiClient } from '../../../src/api/client/client.ts'
import { startListener, type Listener } from '../../../src/api/index.ts'
import { registryWorld } from '../../support/api-world.ts'
import { exhaustMemory } from '../../support/memory-account.ts'
import { routes } from '../../support/routes.ts'

const host = '127.0.13.1'
const endings: (() => unknown)[] = []
afterEach(async () => {
  for (let end = endings.pop(); end; end = endings.pop()) await end()
})

interface Served {
  readonly listener: Listener
  readonly client: ApiClient
}

async function serve(
  handler: ApiHandler,
  more: { ui?: Map<string, { type: string; body: Buffer }>; audit?: Audit } = {},
): Promise<Served> {
  const listener = await startListener({ routes, handler, ...more }, { host, port: 0, bodyBytesMax: 10_000 })
  endings.push(() => listener.stop())
  return { listener, client: new ApiClient({ address: `${host}:${listener.address.port}` }) }
}

async function dial({ address }: Listener): Promise<Socket> {
  const socket = connect(address.port, address.host)
  endings.push(() => socket.destroy())
  await once(socket, 'connect')
  return socket
}

/** Reads until the text is there; the socket is of no use afterwards. */
async function readUntil(socket: Socket, text: string): Promise<string> {
  let received = ''
  for await (const chunk of socket) {
    received += String(chunk)
    if (received.includes(text)) return received
  }
  throw new Error(`the connection ended before ${JSON.stringify(text)}; received ${JSON.stringify(received)}`)
}

/** Without the time after which all connections are ended by force. */
async function stopGently(listener: Listener): Promise<void> {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  endings.push(() => vi.useRealTimers())
  await listener.stop()
}

const reply = (text: string, headers = {}): ApiReply => ({ status: 200, headers, body: Buffer.from(text) })
const json = { 'Content-Type': 'application/json' }

/** Answers each request only when the test says so. */
function heldHandler(): {
  handler: ApiHandler
  next(): Promise<{ request: ApiRequest; answer(text: string): void }>
} {
  type Held = { request: ApiRequest; answer(text: string): void }
  const held: Held[] = []
  let notice = (): void => {}
  return {
    handler: (request) =>
      new Promise((resolve) => {
        held.push({ request, answer: (text) => resolve(reply(text)) })
        notice()
      }),
    async next() {
      while (held.length === 0) await new Promise<void>((resolve) => (notice = resolve))
      return held.shift() as Held
    },
  }
}

test('a request reaches the handler as a value, and its reply comes back with the headers of the API', async () => {
  const seen: ApiRequest[] = []
  const { client } = await serve(async (request) => {
    seen.push(request)
    return reply('{"a":1}', { ...json, 'X-Consul-Index': '7' })
  })
  const { status, headers, body } = await client.request('PUT', '/v1/kv/a%2Fb', {
    query: 'cas=1',
    body: 'value',
  })
  expect(seen).toMatchObject([{ method: 'PUT', path: '/v1/kv/a%2Fb', query: 'cas=1' }])
  expect(seen[0]?.body.toString()).toBe('value')
  expect([status, body.toString()]).toEqual([200, '{"a":1}'])
  expect(headers).toMatchObject({
    'content-type': 'application/json',
    'content-length': '7',
    'x-consul-index': '7',
    vary: 'Accept-Encoding',
    'x-consul-default-acl-policy': 'allow',
  })
})

test('pipelined requests are answered in their order, however long each takes', async () => {
  const { handler, next } = heldHandler()
  const { listener } = await serve(handler)
  const socket = await dial(listener)
  const line = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`
  socket.write(line('/v1/a') + line('/v1/b'))
  const [first, second] = [await next(), await next()]
  second.answer('second')
  first.answer('first')
  const received = await readUntil(socket, 'second')
  expect(received.indexOf('first')).toBeLessThan(received.indexOf('second'))
  expect(received.indexOf('first')).toBeGreaterThan(0)
})

test('pipelined writes are applied in order, and later reads see their effects', async () => {
  const { handler, next } = heldHandler()
  const { listener, client } = await serve(handler)
  const socket = await dial(listener)
  const line = (method: string): string => `${method} /v1/kv/a HTTP/1.1\r\nHost: x\r\n`
  socket.write(`${line('PUT')}Content-Length: 1\r\n\r\nx${line('DELETE')}\r\n${line('GET')}\r\n`)
  for (const method of ['PUT', 'DELETE', 'GET']) {
    const { request, answer } = await next()
    expect(request.method).toBe(method)
    // By the time that another was served, one that does not wait would have begun.
    const another = client.request('GET', '/v1/b')
    const { request: second, answer: answerSecond } = await next()
    expect(second.path).toBe('/v1/b')
    answerSecond('')
    await another
    answer(`did ${method}`)
  }
  expect(await readUntil(socket, 'did GET')).toMatch(/did PUT.*did DELETE/s)
})

test('a client that disconnects cancels its request', async () => {
  const { handler, next } = heldHandler()
  const { listener } = await serve(handler)
  const socket = await dial(listener)
  socket.write('GET /v1/a?index=7 HTTP/1.1\r\nHost: x\r\n\r\n')
  const { request, answer } = await next()
  const cancelled = new Promise<void>((resolve) => request.cancellation.onCancel(resolve))
  socket.destroy()
  await cancelled
  answer('to nobody')
})

test('a caller that closes only its own end still gets its answer', async () => {
  const { handler, next } = heldHandler()
  const { listener, client } = await serve(handler)
  const socket = connect({ port: listener.address.port, host, allowHalfOpen: true })
  endings.push(() => socket.destroy())
  socket.end('PUT /v1/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx')
  const { answer } = await next()
  // By the time that another was served, the listener knows of the closed end.
  const another = client.request('GET', '/v1/b')
  ;(await next()).answer('')
  await another
  answer('done')
  expect(await readUntil(socket, 'done')).toMatch(/^HTTP\/1.1 200 OK/)
})

test('a caller that closes only its own end still gets a whole snapshot', async () => {
  const heard = Promise.withResolvers<void>()
  async function* archive(): AsyncGenerator<Buffer> {
    yield Buffer.from('begin')
    await heard.promise
    yield Buffer.from('finish')
  }
  const { listener, client } = await serve(async ({ path }) =>
    path === '/v1/snapshot' ? { ...reply(''), stream: archive() } : reply(''),
  )
  const socket = connect({ port: listener.address.port, host, allowHalfOpen: true })
  endings.push(() => socket.destroy())
  socket.write('GET /v1/snapshot HTTP/1.1\r\nHost: x\r\n\r\n')
  await once(socket, 'data')
  socket.end()
  // By the time that another was served, the listener knows of the closed end.
  await client.request('GET', '/v1/b')
  heard.resolve()
  expect(await readUntil(socket, 'finish')).toContain('finish')
})

test('a stream leaves its connection as it was, however many came over it', async () => {
  async function* words(): AsyncGenerator<Buffer> {
    yield Buffer.from('word')
  }
  const { listener } = await serve(async ({ path }) =>
    path === '/v1/stream' ? { ...reply(''), stream: words() } : reply('still here'),
  )
  const socket = await dial(listener)
  for (let count = 0; count < 65; count++) {
    socket.write('GET /v1/stream HTTP/1.1\r\nHost: x\r\n\r\n')
    for (let received = ''; !received.endsWith('0\r\n\r\n');)
      received += String((await once(socket, 'data'))[0])
  }
  socket.write('GET /v1/a HTTP/1.1\r\nHost: x\r\n\r\n')
  expect(await readUntil(socket, 'still here')).toMatch(/^HTTP\/1.1 200 OK/)
})

test('a stream behind an answer that waits begins when it is its turn', async () => {
  let begun = false
  async function* words(): AsyncGenerator<Buffer> {
    begun = true
    yield Buffer.from('streamed')
  }
  const { handler, next } = heldHandler()
  const asked = Promise.withResolvers<void>()
  const { listener, client } = await serve(async (request) => {
    if (request.path !== '/v1/stream') return handler(request)
    asked.resolve()
    return { ...reply(''), stream: words() }
  })
  const socket = await dial(listener)
  socket.write('GET /v1/a HTTP/1.1\r\nHost: x\r\n\r\nGET /v1/stream HTTP/1.1\r\nHost: x\r\n\r\n')
  const first = await next()
  await asked.promise
  // By the time that another was served, the stream would have begun.
  const another = client.request('GET', '/v1/b')
  ;(await next()).answer('')
  await another
  expect(begun).toBe(false)
  first.answer('first')
  expect(await readUntil(socket, 'streamed')).toContain('first')
})

test('stopping waits for finished requests, and ends blocking queries with the reason', async () => {
  const writing = Promise.withResolvers<ApiRequest>()
  const written = Promise.withResolvers<ApiReply>()
  const waiting = Promise.withResolvers<void>()
  const { listener, client } = await serve((request) => {
    if (request.method === 'PUT') {
      writing.resolve(request)
      return written.promise
    }
    waiting.resolve()
    // As a client agent does, which has no answer of its own.
    return new Promise((resolve) =>
      request.cancellation.onCancel(() => resolve({ ...reply(''), status: 499 })),
    )
  })
  const write = client.request('PUT', '/v1/kv/a', { body: 'x' })
  const news = client.request('GET', '/v1/kv/a', { query: 'index=7' })
  const { cancellation } = await writing.promise
  await waiting.promise
  const stopped = listener.stop()
  expect(cancellation.cancelled).toBe(false)
  written.resolve(reply('true'))
  expect(await write).toMatchObject({ status: 200, body: Buffer.from('true') })
  expect(await news).toMatchObject({ status: 503, body: Buffer.from('the agent is shutting down') })
  await stopped
})

test('stopping lets blocking queries return the current state, and closes the port', async () => {
  const { api, clock } = registryWorld()
  const { listener, client } = await serve(api)
  expect((await client.request('GET', '/v1/kv/a')).status).toBe(404)
  const waiting = client.request('GET', '/v1/kv/a', { query: 'index=1&wait=10m' })
  while (clock.pending === 0) await new Promise((resolve) => setImmediate(resolve))
  await stopGently(listener)
  const { status, headers } = await waiting
  expect([status, headers['x-consul-index'], headers.connection]).toEqual([404, '1', 'close'])
  await expect(client.request('GET', '/v1/kv/a')).rejects.toThrow(
    `no answer from an agent at http://${host}:`,
  )
})

test('stopping ends the connections of streams with them', async () => {
  const { listener } = await serve(async ({ cancellation }) => {
    async function* untilCancelled(): AsyncGenerator<Buffer> {
      yield Buffer.from('begun')
      await new Promise<void>((resolve) => cancellation.onCancel(resolve))
    }
    return { ...reply(''), stream: untilCancelled() }
  })
  const socket = await dial(listener)
  socket.write('GET /v1/agent/monitor HTTP/1.1\r\nHost: x\r\n\r\n')
  await once(socket, 'data')
  await stopGently(listener)
})

test('stopping ends the connection of an answer that is just being indented', async () => {
  const asked = Promise.withResolvers<void>()
  const { listener } = await serve(async () => {
    asked.resolve()
    return reply(JSON.stringify(Array.from({ length: 100_000 }, (_, at) => at)), json)
  })
  const socket = await dial(listener)
  socket.write('GET /v1/a?pretty HTTP/1.1\r\nHost: x\r\n\r\n')
  let received = ''
  socket.on('data', (chunk) => (received += String(chunk)))
  await asked.promise
  // It takes some fifty turns of the event loop.
  for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve))
  await Promise.all([once(socket, 'close'), stopGently(listener)])
  expect(received).toMatch(/ 99999\n\]\n$/)
})

test('stopping lets a long answer reach its reader', async () => {
  const long = Buffer.alloc(64 * 1_048_576, 'x')
  const { listener } = await serve(async () => ({ ...reply(''), body: long }))
  const socket = await dial(listener)
  socket.write('GET /v1/a HTTP/1.1\r\nHost: x\r\n\r\n')
  await once(socket, 'readable')
  const stopped = stopGently(listener)
  let bytes = 0
  for await (const chunk of socket) bytes += (chunk as Buffer).length
  expect(bytes).toBeGreaterThan(long.length)
  await stopped
})

test('long responses are compressed if the client accepts it, short ones never', async () => {
  const long = JSON.stringify(Array.from({ length: 500 }, (_, at) => at))
  const { client, listener } = await serve(async ({ path }) => reply(path === '/v1/long' ? long : '[]', json))
  const ask = async (path: string): Promise<Response> =>
    fetch(`http://${host}:${listener.address.port}${path}`, { headers: { 'Accept-Encoding': 'gzip' } })
  const compressed = await ask('/v1/long')
  expect(compressed.headers.get('content-encoding')).toBe('gzip')
  expect(await compressed.text()).toBe(long)
  expect((await ask('/v1/short')).headers.get('content-encoding')).toBeNull()
  expect((await client.request('GET', '/v1/long')).body.toString()).toBe(long)
})

test('pretty answers are indented, and only if they are JSON', async () => {
  const { client } = await serve(async ({ path }) => reply('{"a":[]}', path === '/v1/json' ? json : {}))
  const ask = async (path: string, query: string): Promise<string> =>
    (await client.request('GET', path, { query })).body.toString()
  expect(await ask('/v1/json', 'pretty')).toBe('{\n    "a": []\n}\n')
  expect(await ask('/v1/json', 'x=pretty')).toBe('{"a":[]}')
  expect(await ask('/v1/raw', 'pretty')).toBe('{"a":[]}')
})

test('a body above the limit is 413, announced or not, and the connection stays of use', async () => {
  const { client, listener } = await serve(async ({ body }) => reply(String(body.length)))
  expect(await client.request('PUT', '/v1/a', { body: Buffer.alloc(10_000) })).toMatchObject({ status: 200 })
  expect(await client.request('PUT', '/v1/a', { body: Buffer.alloc(10_001) })).toMatchObject({ status: 413 })
  const socket = await dial(listener)
  const chunk = `${(6_000).toString(16)}\r\n${'x'.repeat(6_000)}\r\n`
  socket.write(`PUT /v1/a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n${chunk}${chunk}0\r\n\r\n`)
  socket.write('GET /v1/a HTTP/1.1\r\nHost: x\r\n\r\n')
  expect(await readUntil(socket, 'HTTP/1.1 200')).toMatch(/^HTTP\/1.1 413 /)
})

test.each([
  ['/v1/kv//a?raw', 307, '', '/v1/kv/a?raw'],
  ['/v1/kv/a/.././b%20c', 307, '', '/v1/kv/b%20c'],
  ['/v1/kv/a%2F%2Fb', 200, '/v1/kv/a%2F%2Fb', undefined],
  ['/v1/kv/%2Fa/%2E%2E/b', 200, '/v1/kv/%2Fa/%2E%2E/b', undefined],
  ['/v1/kv/%01', 400, '', undefined],
  ['/v1/kv/%zz', 400, 'Bad Request: invalid percent-encoding in the path /v1/kv/%zz', undefined],
  [
    '/nope',
    404,
    `Invalid URL path: if attempting to use the HTTP API, ensure the path starts with '/v1/'\n`,
    undefined,
  ],
  ['/', 200, expect.stringMatching(/^Consul Agent: UI disabled/), undefined],
])('%s is answered %i at the door', async (target, status, text, location) => {
  const { client } = await serve(async ({ path }) => reply(path))
  const [path = '', query = ''] = target.split('?')
  const answered = await client.request('GET', path, { query })
  expect([answered.status, answered.body.toString(), answered.headers.location]).toEqual([
    status,
    text,
    location,
  ])
})

test('a delete whose key is empty is not sent to where all keys are deleted', async () => {
  const { client } = await serve(async ({ path }) => reply(path))
  const remove = async (path: string): Promise<unknown[]> => {
    const { status, headers } = await client.request('DELETE', path, { query: 'recurse' })
    return [status, headers.location]
  }
  for (const path of ['/v1/kv//', '/v1/kv/.', '/v1/kv/a/../', '//v1/kv//', '/v1/kv/../kv/'])
    expect([path, ...(await remove(path))]).toEqual([path, 400, undefined])
  expect(await remove('//v1/kv/')).toEqual([307, '/v1/kv/?recurse'])
  expect(await remove('/v1/kv/a//b')).toEqual([307, '/v1/kv/a/b?recurse'])
  expect(await remove('/v1/kv/')).toEqual([200, undefined])
})

test('data that is not HTTP is rejected with an error message', async () => {
  const { listener } = await serve(async () => reply(''))
  const socket = await dial(listener)
  socket.write('hello\r\n\r\n')
  expect(await readUntil(socket, '400 Bad Request: ')).toMatch(/^HTTP\/1.1 400 Bad Request\r\n/)
})

test('invalid data after a complete request is rejected after the response to that request', async () => {
  const { handler, next } = heldHandler()
  const { listener, client } = await serve(handler)
  const socket = await dial(listener)
  // As by those who count characters and send bytes.
  socket.write('PUT /v1/a HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n\u00e9\u00e9')
  const { request, answer } = await next()
  expect(request.body.toString()).toBe('\u00e9')
  socket.write('more')
  const another = client.request('GET', '/v1/b')
  ;(await next()).answer('')
  await another
  answer('done')
  expect(await readUntil(socket, 'Invalid method')).toMatch(/^HTTP\/1.1 200 .*done.*HTTP\/1.1 400 /s)
})

test('a port in use causes an error with the remedy', async () => {
  const other = createServer().listen(0, host)
  endings.push(() => other.close())
  await once(other, 'listening')
  const { port } = other.address() as { port: number }
  await expect(startListener({ routes, handler: async () => reply('') }, { host, port })).rejects.toThrow(
    `the HTTP API cannot listen on ${host}:${port}: another process is using it`,
  )
})

test('a socket in a missing folder causes an error that does not mention ports', async () => {
  const place = { file: '/nowhere/agent.sock', rights: {} }
  await expect(startListener({ routes, handler: async () => reply('') }, place)).rejects.toThrow(
    'the HTTP API cannot listen on /nowhere/agent.sock: its directory must exist and be writable by this user',
  )
})

test('a file that is too long to be sent to the next leader again is reported as interrupted', async () => {
  const { client } = await serve(async ({ stream }) => {
    for await (const _ of stream ?? []);
    return replyOf(failure('raft.not-leader'))
  })
  const restore = async (mebibytes: number): Promise<string> => {
    const file = Array.from({ length: mebibytes }, () => Buffer.alloc(1_048_576))
    const { status, body } = await client.request('PUT', '/v1/snapshot', { body: Readable.from(file) })
    return `${status} ${body.toString()}`
  }
  expect(await restore(1)).toBe('500 node is not the leader')
  expect(await restore(65)).toBe(
    '500 the leader changed during the restore, and this agent can only resend archives of up to 64 MiB; ' +
      'restore the snapshot again, which is safe',
  )
})

test('after a file was refused halfway, the connection takes the next request', async () => {
  const { listener } = await serve(async ({ stream }) => {
    if (!stream) return { status: 200, headers: {}, body: Buffer.from('second') }
    await stream[Symbol.asyncIterator]().next()
    return replyOf(failure('limits.state-quota', { reason: 'too large' }))
  })
  const socket = await dial(listener)
  const file = Buffer.alloc(8 * 1_048_576)
  socket.write(`PUT /v1/snapshot HTTP/1.1\r\nHost: x\r\nContent-Length: ${file.length}\r\n\r\n`)
  socket.write(file)
  socket.write('GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n')
  expect(await readUntil(socket, 'second')).toContain('507')
})

test('the audit log has the status of a large answer that is refused', async () => {
  const statuses: number[] = []
  const audit: Audit = () => (status) => void statuses.push(status)
  const { listener } = await serve(() => Promise.resolve(reply('x'.repeat(2_000_000))), { audit })
  exhaustMemory('answers')
  const socket = await dial(listener)
  socket.write('GET /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n')
  expect([await readUntil(socket, 'not read yet'), statuses]).toEqual([
    expect.stringContaining(' 429 '),
    [429],
  ])
})

test('a connection with one long header is closed when the buffers for heads are full, but none with a long body', async () => {
  const { listener } = await serve(() => Promise.resolve(reply('handled')))
  exhaustMemory('incoming')
  const long = 'a'.repeat(500_000)
  const refused = (await dial(listener)).on('error', () => {}).resume()
  refused.write(`GET /v1/kv/a HTTP/1.1\r\nHost: x\r\nX: ${long}`)
  await new Promise((closed) => refused.once('close', closed))
  const socket = await dial(listener)
  socket.write(`PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: ${long.length}\r\n\r\n${long}`)
  socket.write('GET /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n')
  expect([refused.bytesRead, await readUntil(socket, 'handled')]).toEqual([
    0,
    expect.stringContaining('200 OK'),
  ])
})

test('unfinished headers count for the memory of long requests, and those without room are never handled', async () => {
  const handler = vi.fn<ApiHandler>(() => Promise.resolve(reply('handled')))
  const { listener } = await serve(handler)
  const head = `GET /v1/kv/a HTTP/1.1\r\nHost: x\r\n${`X: ${'a'.repeat(2_000)}\r\n`.repeat(40)}`
  const release = exhaustMemory('requests')
  for (const end of ['', '\r\n']) {
    const socket = (await dial(listener)).on('error', () => {}).resume()
    socket.write(head + end)
    await new Promise((closed) => socket.once('close', closed))
    expect(socket.bytesRead).toBe(0)
  }
  expect(handler).not.toHaveBeenCalled()
  release()
  const socket = await dial(listener)
  socket.write(`${head}\r\n`)
  expect(await readUntil(socket, 'handled')).toContain('200 OK')
})
