import { once } from 'node:events'
import { connect } from 'node:net'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import { type Fields, type Logger, silentLogger } from '../../../src/base/logger.ts'
import type { Message } from '../../../src/raft/core/types.ts'
import type { Chunks, IncomingSnapshot } from '../../../src/raft/ports.ts'
import { GrpcPeerTransport } from '../../../src/raft/transport/grpc-transport.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { streamOptions } from '../../../src/rpc/outgoing-stream.ts'
import { eventually } from '../../support/eventually.ts'
import { openLine } from '../../support/slow-line.ts'
import { serversOf } from '../store/log-entries.ts'

const hosts: Readonly<Record<string, string>> = { a: '127.0.11.1', b: '127.0.11.2' }

/** A server with a transport. It keeps received messages until a test waits for them. */
class Peer {
  readonly messages: Message[] = []
  readonly warnings: { sentence: string; fields: Fields | undefined }[] = []
  lost = 0
  install: (snapshot: IncomingSnapshot) => Promise<void> = async () => {}
  address = ''
  readonly id: string
  clusterId: string | undefined
  readonly transport: GrpcPeerTransport
  readonly #server = new Server(streamOptions)
  #waiting: { holds: () => boolean; resolve: () => void } | undefined

  constructor(
    id: string,
    { cluster = 'dc1', addressOf = (_: string, configured: string) => configured } = {},
  ) {
    this.id = id
    const warn: Logger['warn'] = (sentence, fields) => {
      this.warnings.push({ sentence, fields })
      this.#look()
    }
    const log = { ...silentLogger, warn }
    this.transport = new GrpcPeerTransport(
      { log, addressOf, clusterId: () => this.clusterId, credentials: plainText },
      { node: id, cluster },
    )
    this.transport.addTo(this.#server)
    this.transport.start({
      onMessages: (_from, messages) => {
        this.messages.push(...messages)
        this.#look()
      },
      onLost: () => {
        this.lost++
        this.#look()
      },
      onSnapshot: (_from, snapshot) => this.install(snapshot),
    })
    peers.push(this)
  }

  async listen(host: string, port = 0): Promise<this> {
    const bound = await new Promise<number>((resolve, reject) => {
      const credentials = ServerCredentials.createInsecure()
      this.#server.bindAsync(`${host}:${port}`, credentials, (error, at) =>
        error ? reject(error) : resolve(at),
      )
    })
    this.address = `${host}:${bound}`
    return this
  }

  until(holds: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting = { holds, resolve }
      this.#look()
    })
  }

  async stop(): Promise<void> {
    await this.transport.close()
    this.#server.forceShutdown()
  }

  #look(): void {
    if (this.#waiting?.holds()) this.#waiting.resolve()
  }
}

const peers: Peer[] = []
afterEach(async () => {
  await Promise.all(peers.splice(0).map((peer) => peer.stop()))
})

async function pair(): Promise<[Peer, Peer]> {
  return [await new Peer('a').listen(hosts['a'] as string), await new Peer('b').listen(hosts['b'] as string)]
}

function heartbeat(round: number): Message {
  return { kind: 'heartbeat', term: 1, commit: 0, round }
}

/** Repeats messages that may be lost until something happens, as Raft does. */
async function repeat(
  from: Peer,
  { id, address }: Pick<Peer, 'id' | 'address'>,
  end: Promise<void>,
): Promise<void> {
  const timer = setInterval(() => from.transport.send(id, address, [heartbeat(0)]), 20)
  await end
  clearInterval(timer)
}

/**
 * Opens a stream. Discards what the other server received so far, and waits until nothing more is in flight.
 */
async function openStream(from: Peer, to: Peer): Promise<void> {
  await repeat(
    from,
    to,
    to.until(() => to.messages.length > 0),
  )
  from.transport.send(to.id, to.address, [heartbeat(1)])
  await to.until(() => to.messages.some((message) => message.kind === 'heartbeat' && message.round > 0))
  to.messages.length = 0
}

/** Two servers with an open stream from a to b. */
async function connected(): Promise<[Peer, Peer]> {
  const [a, b] = await pair()
  await openStream(a, b)
  return [a, b]
}

test('messages arrive complete, in order and in both directions', async () => {
  const [a, b] = await connected()
  const sent = Array.from({ length: 500 }, (_, round) => heartbeat(round))
  for (const message of sent) a.transport.send('b', b.address, [message])
  await b.until(() => b.messages.length === 500)
  expect(b.messages).toEqual(sent)
  await repeat(
    b,
    a,
    a.until(() => a.messages.length > 0),
  )
})

const data = Buffer.alloc(1_048_576, 'data')

function largeAppend(): Message {
  const entries = [1, 2, 3, 4, 5].map((index) => ({ index, term: 1, type: 1 as const, data }))
  return { kind: 'append', term: 1, prevIndex: 0, prevTerm: 0, commit: 0, entries }
}

test('appends of several megabytes arrive', async () => {
  const [a, b] = await connected()
  a.transport.send('b', b.address, [largeAppend()])
  await b.until(() => b.messages.length === 1)
  const [received] = b.messages
  expect(received?.kind === 'append' && received.entries.every((entry) => entry.data.equals(data))).toBe(true)
})

test('a heartbeat overtakes appends that a slow connection still carries', async () => {
  const [a, b] = await pair()
  const [to, port] = b.address.split(':') as [string, string]
  const close = await openLine({ from: '127.0.11.12', to, port: Number(port), roundTripMs: () => 4 })
  try {
    await eventually('the first to arrive is the heartbeat', async () => {
      b.messages.length = 0
      a.transport.send('b', `127.0.11.12:${port}`, [largeAppend(), heartbeat(7)])
      await b.until(() => b.messages.length === 2)
      return b.messages[0]?.kind === 'heartbeat'
    })
  } finally {
    close()
  }
})

test('both servers notice a broken stream, and the next messages open a new one', async () => {
  const [a, b] = await connected()
  const { address } = b
  await b.stop()
  await a.until(() => a.lost > 0)
  const again = await new Peer('b').listen(hosts['b'] as string, Number(address.split(':')[1]))
  await repeat(
    a,
    again,
    again.until(() => again.messages.length > 0),
  )
  await a.stop()
  await again.until(() => again.lost > 0)
})

test('a peer that refuses connections is reported as lost', async () => {
  const [a, b] = await pair()
  await b.stop()
  a.transport.send('b', b.address, [heartbeat(1)])
  await a.until(() => a.lost > 0)
})

test('a server that moved is found at its new address', async () => {
  let current = ''
  const a = await new Peer('a', { addressOf: () => current }).listen(hosts['a'] as string)
  const b = await new Peer('b').listen(hosts['b'] as string)
  current = b.address
  b.address = '127.0.11.99:8300'
  await repeat(
    a,
    b,
    b.until(() => b.messages.length > 0),
  )
})

test.each([
  { who: 'another server', id: 'c', cluster: 'dc1' },
  { who: 'another cluster', id: 'b', cluster: 'dc2' },
])('messages for $who are refused and logged', async ({ id, cluster }) => {
  const a = await new Peer('a').listen(hosts['a'] as string)
  const other = await new Peer(id, { cluster }).listen(hosts['b'] as string)
  await repeat(
    a,
    { id: 'b', address: other.address },
    other.until(() => other.warnings.length > 0),
  )
  expect(other.messages).toEqual([])
  expect(other.warnings).toEqual([
    {
      sentence: `refused Raft messages: this is server ${id} of ${cluster}`,
      fields: { from: 'a', to: 'b', cluster: 'dc1', clusterId: undefined, node: id },
    },
  ])
})

test('a new server joins the first cluster that writes to it, and refuses another cluster with the same name', async () => {
  const first = await new Peer('a').listen(hosts['a'] as string)
  const second = await new Peer('c').listen(hosts['a'] as string)
  const newcomer = await new Peer('b').listen(hosts['b'] as string)
  first.clusterId = 'one'
  second.clusterId = 'two'
  await openStream(first, newcomer)
  await repeat(
    second,
    newcomer,
    newcomer.until(() => newcomer.warnings.length > 0),
  )
  expect(newcomer.messages).toEqual([])
  expect(newcomer.warnings.map(({ sentence }) => sentence)).toEqual([
    'refused Raft messages: this server belongs to another cluster with the same name, dc1',
  ])
  // Its own messages now carry the id of that cluster.
  await repeat(
    newcomer,
    second,
    second.until(() => second.warnings.length > 0),
  )
  expect(second.messages).toEqual([])
})

test.each([
  ['random bytes', Buffer.from('9f3c00ff17a2b4c6d8e0', 'hex')],
  ['plain HTTP', Buffer.from('GET /v1/status/leader HTTP/1.1\r\nHost: a\r\n\r\n')],
])('%s on the port only end their own connection', async (_what, bytes) => {
  const [a, b] = await pair()
  const [host, port] = b.address.split(':')
  const socket = connect(Number(port), host)
  socket.on('error', () => {})
  socket.resume()
  socket.write(bytes)
  await once(socket, 'close')
  await repeat(
    a,
    b,
    b.until(() => b.messages.length > 0),
  )
})

test('a server that was just removed from the configuration still receives the last messages', async () => {
  const [a, b] = await connected()
  a.transport.send('b', '', [heartbeat(7)])
  await b.until(() => b.messages.length > 0)
  expect(b.messages).toEqual([heartbeat(7)])
  // The address of this server was never known.
  a.transport.send('stranger', '', [heartbeat(8)])
})

describe('a snapshot', () => {
  const chunk = Buffer.alloc(262_144, 'state ')
  const meta = { index: 900, term: 4, configuration: serversOf('a', 'b'), configurationIndex: 7 }

  async function* repeated(count: number): Chunks {
    for (let sent = 0; sent < count; sent++) yield chunk
  }

  function snapshotOf(count: number, content = repeated(count)): IncomingSnapshot {
    return { snapshot: { ...meta, size: count * chunk.length }, content }
  }

  test('arrives complete, and the sender learns that it was installed', async () => {
    const [a, b] = await pair()
    const received: Buffer[] = []
    let head: unknown
    b.install = async ({ content, ...rest }) => {
      head = rest
      for await (const part of content) received.push(part)
    }
    await a.transport.sendSnapshot('b', b.address, snapshotOf(20))
    expect(head).toEqual({ snapshot: { ...meta, size: 20 * chunk.length } })
    expect(received).toHaveLength(20)
    expect(received.every((part) => part.equals(chunk))).toBe(true)
  })

  test('without content arrives as well', async () => {
    const [a, b] = await pair()
    b.install = async ({ content }) => {
      for await (const part of content) expect(part).toBeUndefined()
    }
    await a.transport.sendSnapshot('b', b.address, snapshotOf(0))
  })

  test('that is not needed is not transferred completely', async () => {
    const [a, b] = await pair()
    await a.transport.sendSnapshot('b', b.address, snapshotOf(Number.MAX_SAFE_INTEGER / chunk.length))
  })

  test('that cannot be installed fails on both sides, with the reason', async () => {
    const [a, b] = await pair()
    b.install = async ({ content }) => {
      await content[Symbol.asyncIterator]().next()
      throw new Error('the disk is full')
    }
    const ended = Promise.withResolvers<void>()
    async function* endless(): Chunks {
      try {
        for (;;) yield chunk
      } finally {
        ended.resolve()
      }
    }
    const sending = a.transport.sendSnapshot('b', b.address, snapshotOf(1e9, endless()))
    await expect(sending).rejects.toThrow(
      'server b could not receive the snapshot that it needs: the disk is full',
    )
    await ended.promise
  })

  test('whose sender gives up fails for the receiver', async () => {
    const [a, b] = await pair()
    const begun = Promise.withResolvers<void>()
    const outcome = Promise.withResolvers<string>()
    b.install = async ({ content }) => {
      begun.resolve()
      try {
        for await (const part of content) expect(part).toHaveLength(chunk.length)
        outcome.resolve('complete')
      } catch (error) {
        outcome.resolve((error as Error).name)
        throw error
      }
    }
    async function* damaged(): Chunks {
      yield chunk
      await begun.promise
      throw new Error('a wrong bit')
    }
    await expect(a.transport.sendSnapshot('b', b.address, snapshotOf(3, damaged()))).rejects.toThrow(
      'a wrong bit',
    )
    expect(await outcome.promise).not.toBe('complete')
  })

  test('waits for a slow receiver', async () => {
    const [a, b] = await pair()
    const [begun, goOn] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    b.install = async ({ content }) => {
      begun.resolve()
      await goOn.promise
      for await (const part of content) expect(part).toHaveLength(chunk.length)
    }
    let made = 0
    async function* counted(): Chunks {
      for (; made < 200; made++) yield chunk
    }
    const sending = a.transport.sendSnapshot('b', b.address, snapshotOf(200, counted()))
    await begun.promise
    // Many more messages pass meanwhile than it would take to send the whole snapshot.
    await repeat(
      a,
      b,
      b.until(() => b.messages.length > 50),
    )
    expect(made).toBeLessThan(200)
    goOn.resolve()
    await sending
    expect(made).toBe(200)
  })

  test('replaces an older transfer in progress', async () => {
    const [a, b] = await pair()
    const c = await new Peer('c').listen('127.0.11.3')
    let running = 0
    const begun = Promise.withResolvers<void>()
    b.install = async ({ content }) => {
      expect(++running).toBe(1)
      begun.resolve()
      try {
        for await (const part of content) expect(part).toHaveLength(chunk.length)
      } finally {
        running--
      }
    }
    async function* stuck(): Chunks {
      yield chunk
      await new Promise<never>(() => {})
    }
    const older = a.transport.sendSnapshot('b', b.address, snapshotOf(2, stuck()))
    const refused = expect(older).rejects.toThrow('another transfer started')
    await begun.promise
    await c.transport.sendSnapshot('b', b.address, snapshotOf(2))
    await refused
  })

  test('in transfer is given up when either server stops', async () => {
    const [a, b] = await pair()
    const begun = Promise.withResolvers<void>()
    b.install = async ({ content }) => {
      begun.resolve()
      for await (const part of content) expect(part).toHaveLength(chunk.length)
    }
    const sending = a.transport.sendSnapshot('b', b.address, snapshotOf(1e9))
    const givenUp = expect(sending).rejects.toThrow('this server cancelled the transfer')
    await begun.promise
    await a.transport.close()
    await givenUp
  })
})

test('a question gets an answer only from the server and the cluster that it is meant for', async () => {
  const [a, b] = await pair()
  const ask = async (id: string, ofAnyCluster = false): Promise<string | undefined> =>
    (await a.transport.ask(id, b.address, Buffer.from('ping'), { ofAnyCluster }))?.toString()
  b.transport.answerWith((question) => Buffer.from(`${question} back`))
  await eventually('it answers', async () => (await ask('b')) === 'ping back')
  expect(await ask('c')).toBeUndefined()
  a.clusterId = 'one'
  b.clusterId = 'another'
  expect(await ask('b')).toBeUndefined()
  await eventually('it answers any cluster', async () => (await ask('b', true)) === 'ping back')
  await b.stop()
  expect(await ask('b', true)).toBeUndefined()
})
