/** DNS over real sockets, with other name servers as recursors. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { DnsConfig } from '../../src/config/dns.ts'
import { systemClock } from '../../src/agent/system-clock.ts'
import type { Address } from '../../src/base/address.ts'
import type { Clock } from '../../src/base/clock.ts'
import { failure } from '../../src/base/failure.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { seededRandom } from '../../src/base/random.ts'
import { startDns, type RunningDns } from '../../src/dns/index.ts'
import type { DnsParts } from '../../src/dns/start.ts'
import { udpHosts } from '../../src/dns/sockets/udp-hosts.ts'
import { ask, registryWorld, type RegistryWorld } from '../support/api-world.ts'
import { DnsClient, decodeReply, encodeQuestion } from '../support/dns-client.ts'
import { addressesIn, usualConfig } from './dns-world.ts'

const host = '127.0.86.1'
const [first, second] = [
  { host: '127.0.86.2', port: 5300 },
  { host: '127.0.86.3', port: 5300 },
] as const

let world: RegistryWorld
/** Stands still, so nothing times out on a slow machine. Tests of timeouts use the real clock. */
let clock: Clock
let endings: (() => unknown)[]
/** The server that was started last. */
let running: RunningDns
beforeEach(() => {
  world = registryWorld()
  clock = world.clock
  endings = []
})
afterEach(async () => {
  for (const end of endings.toReversed()) await end()
})

type Source = Pick<DnsParts, 'registry' | 'handler'>

async function serve(config: Partial<DnsConfig> = {}, source?: Source): Promise<DnsClient> {
  const { registry, handler } = source ?? { registry: world.registry, handler: world.api }
  const parts = { clock, random: seededRandom(1), log: silentLogger, metrics: silentMetrics }
  const settings = { ...usualConfig, hosts: [host], ...config }
  running = await startDns({ ...parts, registry, handler, declaredNames: [] }, settings, 'dc1')
  endings.push(running.stop)
  return new DnsClient(host)
}

const register = (body: object) => ask(world.api, 'PUT /v1/catalog/register', { body })

/** Another name server. `answer` receives each query, and may return nothing. */
async function recursor(
  { host, port }: { readonly host: string; readonly port: number },
  answer: (question: Buffer) => Buffer | undefined,
): Promise<UdpSocket> {
  const socket = createSocket('udp4')
  socket.on('message', (question, from) => {
    const reply = answer(question)
    if (reply) socket.send(reply, from.port, from.address)
  })
  socket.bind(port, host)
  await once(socket, 'listening')
  endings.push(() => socket.close())
  return socket
}

async function recursorOverTcp({ host, port }: Address): Promise<void> {
  const server = createServer((socket) =>
    socket.once('data', (message: Buffer) => {
      const reply = known(message.subarray(2))
      socket.end(Buffer.concat([Buffer.of(0, reply.length), reply]))
    }),
  )
  server.listen(port, host)
  await once(server, 'listening')
  endings.push(() => server.close())
}

/** Answers a query with one A record and a TTL of 77 s. */
function known(question: Buffer): Buffer {
  const reply = Buffer.concat([question, Buffer.from('c00c000100010000004d0004c0000201', 'hex')])
  reply.writeUInt16BE(0x8180, 2)
  reply.writeUInt16BE(1, 6)
  return reply
}

function refusal(question: Buffer, code: number): Buffer {
  const reply = Buffer.from(question)
  reply.writeUInt16BE(0x8180 | code, 2)
  return reply
}

function inSmallLetters(question: Buffer): Buffer {
  const name = question.toString('latin1', 12).toLowerCase()
  return Buffer.concat([question.subarray(0, 12), Buffer.from(name, 'latin1')])
}

function inCapitals(question: Buffer): Buffer {
  const name = question.toString('latin1', 12).toUpperCase()
  return Buffer.concat([question.subarray(0, 12), Buffer.from(name, 'latin1')])
}

const foreign = { name: 'www.example.org', type: 'A' } as const

test('both transports give the same answers', async () => {
  const client = await serve()
  await register({ Node: 'db', Address: '10.0.0.1' })
  for (const tcp of [false, true]) {
    expect(addressesIn(await client.ask({ name: 'db.node.consul', type: 'A', tcp }))).toEqual(['10.0.0.1'])
  }
})

test('an agent that listens on all addresses has a socket for each, so that replies come from the queried one', () => {
  for (const all of ['0.0.0.0', '::']) {
    expect(udpHosts(all)).toEqual(expect.arrayContaining([all, '127.0.0.1']))
  }
  expect(udpHosts(host)).toEqual([host])
})

test('queries that arrive together over TCP, or in pieces, are answered in order', async () => {
  await serve()
  const socket = connect({ host, port: 8600, noDelay: true })
  const message = (id: number): Buffer => {
    const question = encodeQuestion({ name: `n${id}.node.consul`, type: 'A' }, id)
    return Buffer.concat([Buffer.of(0, question.length), question])
  }
  const all = Buffer.concat(Array.from({ length: 300 }, (_, id) => message(id)))
  for (let at = 0; at < all.length; at += 997) socket.write(all.subarray(at, at + 997))
  const ids: number[] = []
  let received: Buffer = Buffer.alloc(0)
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    received = Buffer.concat([received, chunk])
    while (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0)) {
      const length = received.readUInt16BE(0)
      ids.push(decodeReply(received.subarray(2, 2 + length)).id)
      received = received.subarray(2 + length)
    }
    if (ids.length === 300) break
  }
  expect(ids).toEqual(Array.from({ length: 300 }, (_, id) => id))
})

test('a client that closes its side of a TCP connection still gets the answers', async () => {
  await recursorOverTcp(first)
  await serve({ recursors: [first] })
  const socket = connect({ host, port: 8600, allowHalfOpen: true })
  const question = encodeQuestion(foreign)
  const message = Buffer.concat([Buffer.of(0, question.length), question])
  // More than may wait at a time.
  socket.end(Buffer.concat(Array.from({ length: 100 }, () => message)))
  const received = Buffer.concat(await socket.toArray())
  expect(received.length).toBe(100 * (2 + received.readUInt16BE(0)))
  expect(decodeReply(received.subarray(2, 2 + received.readUInt16BE(0))).answers).toHaveLength(1)
})

test('external names are answered by a recursor, and its reply is passed on unchanged', async () => {
  await recursor(first, known)
  const client = await serve({ recursors: [first] })
  expect(await client.ask(foreign)).toMatchObject({
    code: 0,
    flags: 'qr rd ra',
    answers: [{ name: 'www.example.org.', type: 'A', ttl: 77, data: '192.0.2.1' }],
  })
})

test('a recursor may change the letter case of a name', async () => {
  await recursor(first, (question) => known(inSmallLetters(question)))
  const client = await serve({ recursors: [first] })
  const { code, question } = await client.ask({ ...foreign, name: 'WWW.Example.org' })
  expect([code, question]).toEqual([0, 'WWW.Example.org. 1 1'])
})

test('the next recursor is asked if one is down, fails or refuses, but not if a name does not exist', async () => {
  let code = 2
  await recursor(first, (question) => refusal(question, code))
  await recursor(second, known)
  const client = await serve({ recursors: [{ host, port: 9 }, first, second] })
  const codes: number[] = []
  for (code of [2, 5, 3]) codes.push((await client.ask(foreign)).code)
  expect(codes).toEqual([0, 0, 3])
})

test('if no recursor answers, the reply is a server failure', async () => {
  clock = systemClock
  const client = await serve({ recursors: [first], recursorTimeoutMs: 50 })
  expect(await client.ask(foreign)).toMatchObject({ code: 2, flags: 'qr rd ra', answers: [] })
})

test.each([
  ['unchanged', (question: Buffer) => question],
  ['in capitals', inCapitals],
])('a recursor that sends the query back to us, %s, does not cause a loop', async (_how, changed) => {
  let questions = 0
  const back = createSocket('udp4')
  endings.push(() => back.close())
  const loop = await recursor(first, () => undefined)
  loop.on('message', (question, from) => {
    questions++
    back.send(changed(question), 8600, host)
    // Once this one is answered, the other was received too.
    back.send(encodeQuestion({ name: 'absent.node.consul', type: 'A' }), 8600, host)
    back.once('message', () => loop.send(refusal(question, 2), from.port, from.address))
  })
  const client = await serve({ recursors: [first] })
  expect((await client.ask(foreign)).code).toBe(2)
  expect(questions).toBe(1)
})

test('an external alias is returned with its address', async () => {
  await recursor(first, known)
  const client = await serve({ recursors: [first] })
  await register({ Node: 'a', Address: '10.0.0.1', Service: { Service: 'www', Address: 'www.example.org' } })
  const { answers } = await client.ask({ name: 'www.service.consul', type: 'A' })
  expect(answers).toEqual([
    { name: 'www.service.consul.', type: 'CNAME', ttl: 0, data: 'www.example.org.' },
    { name: 'www.example.org.', type: 'A', ttl: 77, data: '192.0.2.1' },
  ])
})

test('a query of type ANY for an alias includes its address, even if recursors refuse this type', async () => {
  await recursor(first, (question) =>
    question.readUInt16BE(question.length - 4) === 1 ? known(question) : refusal(question, 4),
  )
  const client = await serve({ recursors: [first] })
  await register({ Node: 'a', Address: 'www.example.org' })
  const { answers } = await client.ask({ name: 'a.node.consul', type: 'ANY' })
  expect(answers.map(({ type }) => type)).toEqual(['CNAME', 'A'])
})

test('an SRV record with an external target is returned with the address of the target', async () => {
  await recursor(first, known)
  const client = await serve({ recursors: [first] })
  for (const Node of ['a', 'b'])
    await register({ Node, Address: '10.0.0.1', Service: { Service: 'www', Address: 'www.example.org' } })
  for (const tcp of [false, true]) {
    const { answers, additional } = await client.ask({ name: 'www.service.consul', type: 'SRV', tcp })
    expect(answers.map(({ data }) => data)).toEqual(['1 1 0 www.example.org.', '1 1 0 www.example.org.'])
    expect(additional).toEqual([{ name: 'www.example.org.', type: 'A', ttl: 77, data: '192.0.2.1' }])
  }
})

test('an SRV record does not wait long for the address of its target', async () => {
  clock = systemClock
  await recursor(first, () => undefined)
  const client = await serve({ recursors: [first] })
  await register({ Node: 'a', Address: '10.0.0.1', Service: { Service: 'www', Address: 'www.example.org' } })
  const { answers, additional } = await client.ask({ name: 'www.service.consul', type: 'SRV' })
  expect([answers.length, additional.length]).toEqual([1, 0])
})

test('if the addresses of an alias do not fit into UDP, they are requested over TCP', async () => {
  await recursor(first, (question) => refusal(question, 0x0200))
  await recursorOverTcp(first)
  const client = await serve({ recursors: [first] })
  await register({ Node: 'a', Address: 'www.example.org' })
  expect((await client.ask({ name: 'a.node.consul', type: 'A' })).answers).toHaveLength(2)
})

test('a malformed name from a recursor is not passed on', async () => {
  await recursor(first, (question) => {
    const label = Buffer.concat([Buffer.of(80), Buffer.alloc(80, 'a'), Buffer.of(0)])
    const reply = Buffer.concat([question, Buffer.from('c00c000500010000004d0052', 'hex'), label])
    reply.writeUInt32BE(0x8180_0001, 2)
    reply.writeUInt16BE(1, 6)
    return reply
  })
  const client = await serve({ recursors: [first] })
  await register({ Node: 'a', Address: 'www.example.org' })
  expect((await client.ask({ name: 'a.node.consul', type: 'A' })).answers).toHaveLength(1)
})

test('an alias is not resolved to addresses for other record types', async () => {
  await recursor(first, (question) =>
    question.readUInt16BE(question.length - 4) === 1 ? known(question) : refusal(question, 0),
  )
  const client = await serve({ recursors: [first] })
  await register({ Node: 'a', Address: '10.0.0.1', Service: { Service: 'www', Address: 'www.example.org' } })
  const { answers } = await client.ask({ name: 'www.service.consul', type: 'CAA' })
  expect(answers.map(({ type }) => type)).toEqual(['CNAME'])
})

test('clients that query a name at the same time each get it in their own letter case', async () => {
  const names = ['www.example.org', 'WWW.Example.org']
  const arrived = Promise.withResolvers<void>()
  const replies: (() => void)[] = []
  const socket = await recursor(first, () => undefined)
  socket.on('message', (question, from) => {
    replies.push(() => socket.send(known(question), from.port, from.address))
    arrived.resolve()
  })
  const client = await serve({ recursors: [first] })
  const answers = names.map((name) => client.ask({ ...foreign, name }))
  await arrived.promise
  // Once this one is answered, the others were received too.
  await client.ask({ name: 'absent.node.consul', type: 'A' })
  for (const reply of replies) reply()
  expect((await Promise.all(answers)).map(({ question }) => question)).toEqual(
    names.map((name) => `${name}. 1 1`),
  )
  expect(replies).toHaveLength(1)
})

test('the maximum age of answers can be changed at run time', async () => {
  const client = await serve()
  const question = { name: 'db.node.consul', type: 'A' } as const
  await register({ Node: 'db', Address: '10.0.0.1' })
  expect((await client.ask(question)).code).toBe(0)
  world.registry.lastContactMs = 5_000
  world.registry.barrier = Promise.reject(failure('raft.no-leader'))
  world.registry.barrier.catch(() => {})
  const codes: number[] = []
  for (const change of [{ maxStaleMs: 60_000 }, { maxStaleMs: 4_000 }, { allowStale: false }, {}]) {
    running.reconfigure({ ...usualConfig, ...change })
    codes.push((await client.ask(question)).code)
  }
  expect(codes).toEqual([0, 2, 2, 0])
})

describe('without access to the registry, recursors still answer', () => {
  const questions = [foreign, { name: '1.2.0.192.in-addr.arpa', type: 'PTR' }] as const

  test('on a server that waits for a leader', async () => {
    await recursor(first, known)
    const client = await serve({ recursors: [first], allowStale: false })
    world.registry.barrier = Promise.reject(failure('raft.no-leader'))
    world.registry.barrier.catch(() => {})
    for (const question of questions) expect((await client.ask(question)).code).toBe(0)
    expect((await client.ask({ name: 'db.node.consul', type: 'A' })).code).toBe(2)
  })

  test('on a client that waits for a server', async () => {
    clock = systemClock
    await recursor(first, known)
    const client = await serve(
      { recursors: [first] },
      { registry: undefined, handler: () => new Promise(() => {}) },
    )
    for (const question of questions) expect((await client.ask(question)).code).toBe(0)
  })
})

test('a port in use keeps the agent from starting, and the error names the flag', async () => {
  await serve()
  await expect(serve()).rejects.toThrow(/^cannot answer DNS on 127\.0\.86\.1:8600 .*see -dns-port$/)
})

test.runIf(process.platform === 'linux').each([
  { hosts: [host], port: 8600, wanted: host },
  { hosts: ['0.0.0.0'], port: 8686, wanted: '127.0.0.1' },
])('no other program can share the port of an agent that listens on $hosts.0', async (at) => {
  await serve(at)
  const other = createSocket({ type: 'udp4', reuseAddr: true })
  endings.push(() => other.close())
  other.bind(at.port, at.wanted)
  await expect(once(other, 'listening')).rejects.toThrow('EADDRINUSE')
})
