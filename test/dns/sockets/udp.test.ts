/** How the sockets handle packets, whatever the answers are. */
import { createSocket, Socket } from 'node:dgram'
import { once } from 'node:events'
import * as ffi from 'node:ffi'
import { isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { afterEach, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { Batch, openBatch } from '../../../src/dns/sockets/batch.ts'
import { loadSystem } from '../../../src/dns/sockets/system-calls.ts'
import { serveUdp } from '../../../src/dns/sockets/udp.ts'
import { eventually } from '../../support/eventually.ts'

const host = '127.0.87.1'

let endings: (() => unknown)[] = []
afterEach(async () => {
  for (const end of endings.toReversed()) await end()
  endings = []
})

/** Echoes packets, with the sender if the reply is delayed. `long` is repeated, and `none` gets no reply. */
const responder = {
  answer(packet: Buffer): Buffer | 'later' | undefined {
    const text = packet.toString()
    if (text.includes('none')) return undefined
    if (text.includes('later')) return 'later'
    return Buffer.from(text.includes('long') ? text.padEnd(50_000, '.') : text)
  },
  answerLater: async (packet: Buffer, _isTcp: boolean, sender?: string) =>
    Buffer.from(`${packet.toString()} from ${sender}`),
}

async function serve(batch: Batch | undefined, at = host, port = 8600): Promise<void> {
  const end = await serveUdp({ responder, log: silentLogger, batch }, { host: at, port }, false)
  if (end) endings.push(end)
}

interface Client {
  readonly received: string[]
  send(text: string): void
  /** Resolves when every packet that needs a reply has one. */
  readonly done: Promise<void>
}

async function connect(count: number, to = host, port = 8600): Promise<Client> {
  const socket = createSocket(isIPv6(to) ? 'udp6' : 'udp4')
  endings.push(() => socket.close())
  socket.connect(port, to)
  await once(socket, 'connect')
  const done = Promise.withResolvers<void>()
  const received: string[] = []
  socket.on('message', (packet) => {
    received.push(packet.toString().replace(/\.+$/, ''))
    if (received.length === count) done.resolve()
  })
  return { received, done: done.promise, send: (text) => socket.send(text) }
}

test('on Linux, many packets are received at a time', async () => {
  expect((await openBatch(silentLogger)) !== undefined).toBe(process.platform === 'linux')
})

const ways = [
  ['one by one', () => Promise.resolve(undefined)],
  ['many at a time', () => openBatch(silentLogger)],
] as const

/** Simulates a network that is slower than the server. */
async function openFull(): Promise<Batch | undefined> {
  return (
    (await openBatch(silentLogger)) && new Batch({ ...(await loadSystem(silentLogger)), sendmmsg: () => -1 })
  )
}

/** Simulates a system without signal-driven I/O. */
async function openWithoutSignals(): Promise<Batch | undefined> {
  return (
    (await openBatch(silentLogger)) && new Batch({ ...(await loadSystem(silentLogger)), fcntl: () => -1 })
  )
}

/** Possible changes of the experimental module in other releases of Node.js. */
const { dlopen, getRawPointer } = ffi
type Functions = Record<string, (...given: unknown[]) => unknown>
const withFunctions = (change: (functions: Functions) => Functions): object => ({
  getRawPointer,
  dlopen: (...given: Parameters<typeof dlopen>) => ({
    functions: change(dlopen(...given).functions as unknown as Functions),
  }),
})
const refuse = (): never => {
  throw new TypeError('another argument is expected')
}
const otherModules: readonly (readonly [string, object])[] = [
  ['has no dlopen', { getRawPointer }],
  ['has no pointers', { dlopen }],
  ['gives pointers of another kind', { dlopen, getRawPointer: () => ({}) }],
  ['has other functions', withFunctions(() => ({}))],
  ...['socket', 'bind', 'recvmmsg', 'sendmmsg'].map(
    (name) => [`refuses ${name}`, withFunctions((all) => ({ ...all, [name]: refuse }))] as const,
  ),
  ['returns nothing', withFunctions((all) => ({ ...all, recvmmsg: () => undefined }))],
]

test.each(otherModules)(
  'if node:ffi %s, Node.js handles all packets, and this is logged once',
  async (_, module) => {
    vi.doMock('node:ffi', () => module)
    endings.push(() => vi.doUnmock('node:ffi'))
    const lines: string[] = []
    const log = { ...silentLogger, info: (line: string) => void lines.push(line) }
    await serve(await openBatch(log))
    const client = await connect(100)
    for (let sent = 0; sent < 100; sent++) client.send(sent % 2 === 0 ? 'later' : 'short')
    await client.done
    expect(new Set(client.received)).toEqual(new Set(['later from 127.0.0.1', 'short']))
    expect(lines).toEqual([expect.stringContaining('node:ffi is not available')])
  },
)

test.each([...ways, ['many at a time to a full socket', openFull] as const])(
  'packets that arrive together all get their own replies, %s',
  async (_way, open) => {
    await serve(await open())
    const clients = await Promise.all([connect(40), connect(40)])
    // The long ones arrive together, and exceed what a single call sends. More
    // would not fit into a normal socket buffer.
    const kinds = Array.from({ length: 50 }, (_, at) => ['none', 'later', 'short', 'short', 'short'][at % 5])
    kinds.splice(27, 2, 'long', 'long')
    for (const [at, kind] of kinds.entries()) for (const client of clients) client.send(`${at} ${kind}`)
    const wanted = kinds.flatMap((kind, at) =>
      kind === 'none' ? [] : `${at} ${kind}${kind === 'later' ? ' from 127.0.0.1' : ''}`,
    )
    for (const { received, done } of clients) {
      await done
      expect(received.toSorted()).toEqual(wanted.toSorted())
    }
  },
)

test.each(ways)('other work has its turn before a flood of packets is answered, %s', async (_way, open) => {
  await serve(await open())
  const client = await connect(200)
  const answer = vi.spyOn(responder, 'answer')
  const answeredBefore = new Promise<number>((resolve) =>
    answer.mockImplementationOnce((packet) => {
      setImmediate(() => resolve(answer.mock.calls.length))
      return packet
    }),
  )
  for (let sent = 0; sent < 200; sent++) client.send('short')
  expect(await answeredBefore).toBeLessThan(180)
  await client.done
  answer.mockRestore()
})

test('replies that the network does not accept are dropped before they fill the memory', async () => {
  await serve(undefined)
  const client = await connect(1)
  const queued = vi.spyOn(Socket.prototype, 'getSendQueueSize').mockReturnValueOnce(2_000_000)
  client.send('too many')
  await eventually('a reply is dropped', () => queued.mock.calls.length === 1)
  client.send('one more')
  await client.done
  expect(client.received).toEqual(['one more'])
  queued.mockRestore()
})

test.each(ways)('dual-stack sockets recognise their senders, %s', async (_way, open) => {
  await serve(await open(), `::ffff:${host}`)
  const client = await connect(40)
  for (let sent = 0; sent < 40; sent++) client.send(sent % 2 === 0 ? 'later' : 'short')
  await client.done
  expect(new Set(client.received)).toEqual(new Set(['later from ::ffff:127.0.0.1', 'short']))
})

/** An address that is only valid together with its interface. Not every host has one. */
const [linkLocal] = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
  addresses.filter(({ scopeid }) => scopeid).map(({ address }) => `${address}%${name}`),
)

test.runIf(linkLocal).each([...ways, ['many at a time without signals', openWithoutSignals] as const])(
  'a client with a link-local address gets a reply, %s',
  async (way, open) => {
    await serve(await open(), '::', 8687)
    const client = await connect(40, linkLocal, 8687)
    for (let sent = 0; sent < 40; sent++) client.send('later')
    await client.done
    // The signal-driven socket replies to the raw address, so it needs no interface name.
    const sender = way === 'many at a time' ? linkLocal?.split('%')[0] : linkLocal
    expect(new Set(client.received)).toEqual(new Set([`later from ${sender}`]))
  },
)

test.runIf(process.platform === 'linux').each([
  ['0.0.0.0', '127.0.0.1'],
  ['::', '::ffff:127.0.0.1'],
])('a socket on %s replies from any address that was queried', async (wildcard, sender) => {
  await serve(await openBatch(silentLogger), wildcard, 8689)
  // A connected socket ignores replies from other addresses.
  const clients = await Promise.all(['127.0.87.7', '127.0.87.8'].map((to) => connect(40, to, 8689)))
  for (let sent = 0; sent < 60; sent++)
    for (const client of clients)
      client.send(sent === 2 ? 'long' : (['none', 'later', 'short'][sent % 3] ?? ''))
  for (const { received, done } of clients) {
    await done
    expect(new Set(received)).toEqual(new Set([`later from ${sender}`, 'short', 'long']))
  }
})

test.runIf(process.platform === 'linux').each(['fcntl', 'recvmmsg', 'sendmmsg'])(
  'without %s, Node.js serves the wildcard',
  async (call) => {
    const listeners = process.listenerCount('SIGURG')
    await serve(new Batch({ ...(await loadSystem(silentLogger)), [call]: () => -1 }), '0.0.0.0', 8689)
    const client = await connect(1, '127.0.0.1', 8689)
    client.send('short')
    await client.done
    expect([client.received, process.listenerCount('SIGURG')]).toEqual([['short'], listeners])
  },
)

test.each(ways)('an address in use is reported, %s', async (_way, open) => {
  const batch = await open()
  await serve(batch)
  await expect(serve(batch)).rejects.toThrow(/127\.0\.87\.1:8600 \(UDP\): .*EADDRINUSE.*-dns-port/)
})

test.each(ways)('one of several addresses may be missing, %s', async (_way, open) => {
  const parts = { responder, log: silentLogger, batch: await open() }
  const missing = { host: '192.0.2.254', port: 8600 }
  await expect(serveUdp(parts, missing, false)).rejects.toThrow('EADDRNOTAVAIL')
  expect(await serveUdp(parts, missing, true)).toBeUndefined()
})
