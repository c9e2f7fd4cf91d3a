import { EventEmitter, once } from 'node:events'
import { Readable } from 'node:stream'
import { Client, credentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { silentLogger, type Logger } from '../../../src/base/logger.ts'
import { AgentLink, LinkLost } from '../../../src/agent/link/index.ts'
import { LinkConnection } from '../../../src/agent/link/connection.ts'
import { linkLimits } from '../../../src/agent/link/limits.ts'
import { linkService } from '../../../src/agent/link/service-definition.ts'
import type { ApiReply, ApiRequest } from '../../../src/ports/request.ts'
import type { Frames, Frames__Output } from '../../../src/gen/proconsul/agent/v1/Frames.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { OutgoingStream } from '../../../src/rpc/outgoing-stream.ts'
import { ask, newLink, patient, reply, requestFor, serve } from './link-world.ts'

test('a request and its reply travel whole', async () => {
  let seen: ApiRequest | undefined
  const { address } = await serve(async (request) => {
    seen = request
    return {
      status: 404,
      headers: { 'X-Consul-Index': '12' },
      body: Buffer.from('né'),
      appliedIndex: 2 ** 40,
    }
  })
  const sent = {
    method: 'PUT',
    path: '/v1/kv/a%20b',
    query: 'cas=0&dc=dc1',
    headers: { 'x-consul-token': 'secret' },
    body: Buffer.from([0, 255, 10]),
  }
  expect(await ask(newLink(), address, requestFor('/', sent))).toEqual({
    status: 404,
    headers: { 'X-Consul-Index': '12' },
    body: Buffer.from('né'),
    appliedIndex: 2 ** 40,
  })
  expect(seen).toMatchObject(sent)
})

test('of a thousand requests at once, each gets its own reply', async () => {
  const { address } = await serve(async ({ path }) => reply(path))
  const link = newLink()
  const paths = Array.from({ length: 1_000 }, (_, n) => `/v1/kv/${n}`)
  const replies = await Promise.all(paths.map((path) => ask(link, address, requestFor(path))))
  expect(replies.map(({ body }) => body.toString())).toEqual(paths)
})

test('long bodies pass in both directions, and small requests overtake them', async () => {
  const { address } = await serve(async ({ body }) => reply(body))
  const link = newLink()
  const long = Buffer.alloc(5_000_001, 'long body ')
  const order: string[] = []
  const slow = ask(link, address, requestFor('/', { method: 'PUT', body: long })).then(({ body }) => {
    order.push('long')
    expect(body.equals(long)).toBe(true)
  })
  await ask(link, address, requestFor('/')).then(() => order.push('short'))
  await slow
  expect(order).toEqual(['short', 'long'])
})

test('cancelling a request cancels its waiting handler', async () => {
  const { handler, next } = patient()
  const { address } = await serve(handler)
  const cancellation = new Cancellation()
  const answer = ask(newLink(), address, requestFor('/', { cancellation }))
  const { request } = await next()
  const released = new Promise<void>((resolve) => request.cancellation.onCancel(resolve))
  cancellation.cancel()
  expect((await answer).status).toBe(499)
  await released
})

test('a broken stream rejects pending requests, and the next request opens a new one', async () => {
  const { handler, next } = patient()
  const { address, kill } = await serve(handler)
  const link = newLink()
  const answer = ask(link, address, requestFor('/', { method: 'PUT' })).catch((error: unknown) => error)
  await next()
  kill()
  const error = await answer
  expect(error).toBeInstanceOf(LinkLost)
  expect(error).toMatchObject({ code: 'link.lost', unsent: false, message: expect.stringContaining(address) })
  await serve(async () => reply('again'), linkLimits, Number(address.split(':')[1]))
  expect((await ask(link, address, requestFor('/'))).body.toString()).toBe('again')
})

test('a server of another datacenter, at an address that it took over, gets no request', async () => {
  let asked = 0
  const { address } = await serve(async () => {
    asked++
    return reply('')
  })
  const request = requestFor('/v1/kv/a', { method: 'PUT' })
  await expect(newLink().request(address, request, 'dc2')).rejects.toMatchObject({ unsent: true })
  expect(asked).toBe(0)
})

test('an idle connection is closed, but not one with a waiting request', async () => {
  const { handler, next } = patient()
  const busy = await serve(handler)
  const idle = await serve(async () => reply('again'))
  const closed = Promise.withResolvers<unknown>()
  const debug: Logger['debug'] = (_, { address, reason } = {}) => {
    if (reason === 'it was idle') closed.resolve(address)
  }
  const link = newLink({ ...linkLimits, unusedMs: 5 }, { ...silentLogger, debug })
  const waiting = ask(link, busy.address, requestFor('/'))
  const { answer } = await next()
  await ask(link, idle.address, requestFor('/'))
  expect(await closed.promise).toBe(idle.address)
  answer(reply('news'))
  expect((await waiting).body.toString()).toBe('news')
  expect((await ask(link, idle.address, requestFor('/'))).body.toString()).toBe('again')
})

test('a connection was used as long as a request waited on it', async () => {
  const { handler, next } = patient()
  const { address } = await serve(handler)
  const connection = new LinkConnection(
    { address, datacenter: 'dc1' },
    { id: 1, credentials: plainText, limits: linkLimits, onEnd: () => {} },
  )
  onTestFinished(() => connection.close())
  const waiting = connection.request(requestFor('/'))
  const looks = [connection.endIdlePeriod(), connection.endIdlePeriod()]
  const { answer } = await next()
  answer(reply('news'))
  await waiting
  looks.push(connection.endIdlePeriod(), connection.endIdlePeriod())
  expect(looks).toEqual([false, false, false, true])
})

test('a request to a server that refuses connections was certainly not sent', async () => {
  const { address, kill } = await serve(async () => reply(''))
  kill()
  const link = newLink()
  await expect(link.request(address, requestFor('/'))).rejects.toMatchObject({ unsent: true })
  expect(link.wasRefused(address)).toBe(true)
})

test('a connection that fails for another reason does not count as refused', async () => {
  const { address } = await serve(async () => reply(''))
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc2', credentials: plainText })
  onTestFinished(() => link.close())
  await expect(link.request(address, requestFor('/'))).rejects.toMatchObject({ unsent: true })
  expect(link.wasRefused(address)).toBe(false)
})

test('a handler is cancelled when its caller disconnects', async () => {
  const { handler, next } = patient()
  const { address } = await serve(handler)
  const link = newLink()
  const answer = ask(link, address, requestFor('/')).catch((error: unknown) => error)
  const { request } = await next()
  const released = new Promise<void>((resolve) => request.cancellation.onCancel(resolve))
  link.close()
  expect(await answer).toBeInstanceOf(LinkLost)
  await released
  await expect(link.request(address, requestFor('/'))).rejects.toMatchObject({ code: 'agent.stopping' })
})

test('a server about to stop answers the writes under way and declines all else', async () => {
  const { handler, next } = patient()
  const { address, service, kill } = await serve(handler)
  const link = newLink()
  const write = ask(link, address, requestFor('/write', { method: 'PUT' }))
  const { answer } = await next()
  const read = link.request(address, requestFor('/read')).catch((error: unknown) => error)
  await next()
  const drained = service.drain(600_000)
  expect(await read).toMatchObject({ unsent: true })
  await expect(link.request(address, requestFor('/new', { method: 'PUT' }))).rejects.toMatchObject({
    unsent: true,
  })
  answer(reply('written'))
  const another = write.then(() => link.request(address, requestFor('/another', { method: 'PUT' })))
  const refusal = another.catch((error: unknown) => error)
  await drained
  kill()
  expect((await write).body.toString()).toBe('written')
  expect(await refusal).toMatchObject({ unsent: true })
})

test('a request to a server that has begun to decline was certainly not handled, even if it stops now', async () => {
  const { handler, next } = patient()
  const { address, service, kill } = await serve(handler)
  const link = newLink()
  const write = ask(link, address, requestFor('/write', { method: 'PUT' })).catch((error: unknown) => error)
  await next()
  const drained = service.drain(600_000)
  await expect(link.request(address, requestFor('/declined'))).rejects.toMatchObject({ unsent: true })
  const late = link.request(address, requestFor('/late', { method: 'PUT' })).catch((error: unknown) => error)
  kill()
  expect(await late).toMatchObject({ unsent: true })
  expect(await write).toMatchObject({ unsent: false })
  void drained
})

test('every limit has an answer', async () => {
  const { handler, next } = patient()
  const limits = { ...linkLimits, requestsMax: 1, bodyBytesMax: 100_000, queueBytesMax: 1_000_000 }
  const strict = await serve(handler, limits)
  const tooLong = requestFor('/', { method: 'PUT', body: Buffer.alloc(100_001) })
  const say = async (answer: Promise<ApiReply>) =>
    `${(await answer).status} ${(await answer).body.toString()}`

  const careful = newLink(limits)
  expect(await say(careful.request(strict.address, tooLong))).toBe('413 the body is longer than 100000 bytes')
  const first = ask(careful, strict.address, requestFor('/'))
  const { answer } = await next()
  expect(await say(careful.request(strict.address, requestFor('/')))).toMatch(
    /^429 1 requests to server .* in progress/,
  )
  answer(reply(Buffer.alloc(100_001)))
  expect(await say(first)).toMatch(/^500 the reply of server .* is longer than 100000 bytes/)

  // The server does not rely on the care of its callers.
  const careless = newLink()
  expect(await say(ask(careless, strict.address, tooLong))).toBe('413 the body is longer than 100000 bytes')
  void ask(careless, strict.address, requestFor('/')).catch(() => {})
  await next()
  expect(await say(careless.request(strict.address, requestFor('/')))).toMatch(
    /^429 1 requests of this agent/,
  )
})

test('the total size of incoming bodies is limited, and space is released after a rejection', async () => {
  const { handler, next } = patient()
  const { address } = await serve(handler, { ...linkLimits, arrivingBytesMax: 100_000 })
  const put = (bytes: number) =>
    ask(newLink(), address, requestFor('/', { method: 'PUT', body: Buffer.alloc(bytes) }))
  for (let round = 0; round < 3; round++) {
    const refused = await put(200_000)
    expect(`${refused.status} ${refused.body.toString()}`).toMatch(
      /^429 requests that are being received or committed may take 100000 bytes/,
    )
    const taken = put(100_000)
    const { request, answer } = await next()
    expect(request.body.length).toBe(100_000)
    answer(reply(''))
    expect((await taken).status).toBe(200)
  }
})

test('requests that are never finished keep out long bodies, not short ones, and count only once', async () => {
  const { address } = await serve(async ({ body }) => reply(`${body.length}`), {
    ...linkLimits,
    arrivingBytesMax: 100_000,
  })
  const method = linkService.Exchange
  const answers = new EventEmitter()
  const faulty = new OutgoingStream<Frames, Frames__Output>(
    {
      address,
      datacenter: 'dc1',
      credentials: plainText,
      metadata: { datacenter: 'dc1' },
      method,
      openTimeoutMs: 30_000,
    },
    {
      onOpen: () => answers.emit('open'),
      onMessage: ({ frames = [] }) => frames.forEach(({ id, reply: head }) => answers.emit(`${id}`, head)),
      onEnd: () => {},
    },
  )
  onTestFinished(() => faulty.close())
  await once(answers, 'open')
  const request = { method: 'PUT', path: '/' }
  const body = Buffer.alloc(60_000)
  const begun = { id: 1, request, body }
  faulty.write({ frames: [begun, begun, begun, { id: 2, request, end: true }] })
  await once(answers, '2')
  const put = async (bytes: number) =>
    (await ask(newLink(), address, requestFor('/', { method: 'PUT', body: Buffer.alloc(bytes) }))).status
  expect([await put(65_536), await put(100_000)]).toEqual([200, 429])
  faulty.write({ frames: [{ id: 1, end: true }] })
  await once(answers, '1')
  expect(await put(100_000)).toBe(200)
})

test('an invalid protobuf message ends its own stream and nothing else', async () => {
  const { address } = await serve(async () => reply('fine'))
  const link = newLink()
  await ask(link, address, requestFor('/'))
  const client = new Client(address, credentials.createInsecure())
  const asIs = (bytes: Buffer) => bytes
  const stream = client.makeBidiStreamRequest('/proconsul.agent.v1.Link/Exchange', asIs, asIs)
  const ended = new Promise((resolve) => stream.on('error', resolve))
  stream.resume()
  stream.write(Buffer.from('ffffffffffffffffffff01', 'hex'))
  await ended
  client.close()
  expect((await link.request(address, requestFor('/'))).body.toString()).toBe('fine')
})

/** Chunks made one after the other; counts how far that went. */
function source(chunks: number, { failAt = Infinity } = {}) {
  const made = { count: 0, released: false, begun: false }
  async function* make(): AsyncGenerator<Buffer> {
    made.begun = true
    try {
      for (; made.count < chunks; made.count += 1) {
        if (made.count === failAt) throw new Error('the disk is gone')
        yield Buffer.alloc(100_000, made.count)
      }
    } finally {
      made.released = true
    }
  }
  const stream = {
    get isSpent() {
      return made.begun
    },
    [Symbol.asyncIterator]: make,
  }
  return { made, stream }
}

async function gather(stream: AsyncIterable<Buffer> | undefined): Promise<Buffer> {
  const chunks: Buffer[] = []
  for await (const chunk of stream ?? []) chunks.push(chunk)
  return Buffer.concat(chunks)
}

test('a streamed body passes in both directions', async () => {
  const received: Buffer[] = []
  const { address } = await serve(async ({ stream }) => {
    for await (const chunk of stream ?? []) received.push(chunk)
    return { ...reply('', { appliedIndex: 7 }), stream: Readable.from(received) }
  })
  const { stream } = source(50)
  const answer = await ask(newLink(), address, requestFor('/', { method: 'PUT', stream }))
  expect(answer).toMatchObject({ status: 200, appliedIndex: 7 })
  expect((await gather(answer.stream)).equals(await gather(source(50).stream))).toBe(true)
})

test('a streamed body is only produced as fast as it is read, and not before', async () => {
  const { made, stream } = source(1_000)
  const { address } = await serve(async ({ path }) => (path === '/' ? { ...reply(''), stream } : reply('')))
  const link = newLink()
  const answer = await ask(link, address, requestFor('/'))
  await ask(link, address, requestFor('/other'))
  expect(made.begun).toBe(false)
  const reader = (answer.stream as AsyncIterable<Buffer>)[Symbol.asyncIterator]()
  await reader.next()
  await ask(link, address, requestFor('/other'))
  expect(made.count).toBeLessThan(100)
  await reader.return?.()
  while (!made.released) await ask(link, address, requestFor('/other'))
  expect(made.count).toBeLessThan(100)
})

test('the reader of an incomplete streamed body receives the reason', async () => {
  const { address } = await serve(async () => ({ ...reply(''), stream: source(9, { failAt: 5 }).stream }))
  const answer = await ask(newLink(), address, requestFor('/'))
  await expect(gather(answer.stream)).rejects.toThrow('the disk is gone')
})

test('a handler may answer without reading a streamed body to its end', async () => {
  const { address } = await serve(async ({ stream }) => {
    for await (const chunk of stream ?? []) return reply(`${chunk.length} bytes are enough`)
    return reply('')
  })
  const link = newLink()
  const { made, stream } = source(1_000)
  const answer = await ask(link, address, requestFor('/', { method: 'PUT', stream }))
  expect(answer.body.toString()).toBe('65536 bytes are enough')
  while (!made.released) await ask(link, address, requestFor('/other'))
  expect(made.count).toBeLessThan(100)
})

test('a streamed body ends with an error when the connection breaks', async () => {
  const { address, kill } = await serve(async () => ({ ...reply(''), stream: source(1_000).stream }))
  const answer = await ask(newLink(), address, requestFor('/'))
  const reader = (answer.stream as AsyncIterable<Buffer>)[Symbol.asyncIterator]()
  await reader.next()
  kill()
  const rest = async () => {
    while (!(await reader.next()).done);
  }
  await expect(rest()).rejects.toMatchObject({ code: 'link.lost' })
})

test('a silent stream is notified when its reader disconnects', async () => {
  const gone = Promise.withResolvers<void>()
  const { address } = await serve(async ({ cancellation }) => {
    async function* silent(): AsyncGenerator<Buffer> {
      yield Buffer.from('first')
      await new Promise<void>((resolve) => cancellation.onCancel(resolve))
      gone.resolve()
    }
    return { ...reply(''), stream: silent() }
  })
  const request = requestFor('/')
  const answer = await ask(newLink(), address, request)
  const reader = (answer.stream as AsyncIterable<Buffer>)[Symbol.asyncIterator]()
  await reader.next()
  request.cancellation.cancel()
  await gone.promise
})

test('the end of an idle stream is reported, unless it was closed locally', async () => {
  const { address, kill } = await serve(async () => reply('yes'))
  const link = newLink()
  const lost: string[] = []
  const { promise, resolve } = Promise.withResolvers<void>()
  link.onLost((at) => {
    lost.push(at)
    resolve()
  })
  await ask(link, address, requestFor('/'))
  link.hangUp(address, 'dc1')
  await ask(link, address, requestFor('/'))
  expect(lost).toEqual([])
  kill()
  await promise
  expect(lost).toEqual([address])
})
