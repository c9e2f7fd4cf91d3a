/** What other members may request over TCP. The tests use raw sockets. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { systemClock } from '../../../src/agent/system-clock.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { startPool, type GossipPool, type PoolTiming } from '../../../src/gossip/index.ts'
import { encodePushPull, FrameReader, type Frame } from '../../../src/gossip/wire/frame.ts'
import { encodeSwim } from '../../../src/gossip/wire/swim-messages.ts'
import { eventually } from '../../support/eventually.ts'
import * as vectors from '../wire/vectors.ts'

const host = '127.0.54.20'
let pool: GossipPool

async function start(timing: Partial<PoolTiming> = {}): Promise<void> {
  const address = { bindHost: host, bindPort: 8301, advertiseHost: host, advertisePort: 8301 }
  pool = await startPool(
    { clock: systemClock, random: seededRandom(1), log: silentLogger },
    {
      name: 'one',
      tags: {},
      ...address,
      snapshotFile: undefined,
      rejoinAfterLeave: false,
      refuse: () => undefined,
      timing,
    },
  )
}
beforeEach(() => start())
afterEach(() => pool.stop())

/** Undefined if the stream is closed without an answer. */
async function ask(stream: Buffer): Promise<Frame | undefined> {
  const socket = connect(8301, host)
  socket.write(stream)
  const answer = await buffer(socket)
  return answer.length === 0 ? undefined : new FrameReader().push(answer)
}

const ping = (node: string): Buffer =>
  encodeSwim('ping', { seqNo: 70_010, node, sourceAddr: Buffer.alloc(0), sourcePort: 0, sourceNode: '' })

test('a ping is answered with its number, but not if it is for another name', async () => {
  expect(await ask(ping('one'))).toMatchObject({ kind: 'ack', body: { seqNo: 70_010 } })
  expect(await ask(ping(''))).toMatchObject({ kind: 'ack' })
  expect(await ask(ping('two'))).toBeUndefined()
})

test('a state is answered with ours, even if theirs is then refused', async () => {
  for (const join of [true, false]) {
    const answer = await ask(encodePushPull({ join, nodes: [], userState: Buffer.alloc(0) }))
    expect(answer).toMatchObject({ kind: 'pushPull', body: { join, nodes: [{ name: 'one', state: 0 }] } })
  }
  expect(await ask(vectors.serfJoin)).toMatchObject({ kind: 'pushPull' })
  expect(pool.members().map(({ name }) => name)).toEqual(['one', 'n2'])
})

test('a message that is too long for a packet is accepted over TCP', async () => {
  const received = new Promise((resolve) => void pool.onUserEvent(resolve))
  expect(await ask(vectors.tcpUserEvent)).toBeUndefined()
  expect(await received).toMatchObject({ name: 'tcpev', payload: Buffer.from('zz') })
})

/** An incomplete state. */
async function begin(start = vectors.serfJoin.subarray(0, 100)): Promise<Socket> {
  const socket = connect(8301, host)
  socket.on('error', () => {})
  await once(socket, 'connect')
  socket.write(start)
  return socket.resume()
}

test('a stream that stalls is closed after a timeout', async () => {
  await pool.stop()
  await start({ streamTimeoutMs: 50 })
  const socket = await begin()
  // Closed with an error if the pool had not read all of it yet.
  await new Promise((resolve) => socket.on('close', resolve))
})

test('more than 1,024 simultaneous streams are refused', async () => {
  await pool.stop()
  await start({ streamTimeoutMs: 600_000 })
  const sockets: Socket[] = []
  while (sockets.length < 1_024) sockets.push(await begin())
  const refused = await ask(ping('one')).catch((error: NodeJS.ErrnoException) => error.code)
  expect([undefined, 'ECONNRESET', 'EPIPE']).toContain(refused)
  const [first] = sockets
  first?.destroy()
  await eventually(
    'another stream is accepted',
    async () => (await ask(ping('one')).catch(() => undefined)) !== undefined,
  )
  for (const socket of sockets) socket.destroy()
})

test('endless states cannot fill the memory', async () => {
  await pool.stop()
  await start({ streamTimeoutMs: 600_000 })
  // A compressed frame of 39 MiB is allowed.
  const head = Buffer.from('0982a4416c676f00a3427566db02700000', 'hex')
  const sockets = await Promise.all(Array.from({ length: 3 }, () => begin(head)))
  const cut = new Promise((resolve) => {
    for (const socket of sockets) socket.on('close', resolve).write(Buffer.alloc(38 * 1_024 * 1_024))
  })
  await cut
  await eventually(
    'other streams are answered',
    async () => (await ask(ping('one')).catch(() => undefined)) !== undefined,
  )
  for (const socket of sockets) socket.destroy()
})

test('long states that wait for their turn are answered, even if their senders have closed their side', async () => {
  const userState = Buffer.from(Array.from({ length: 200_000 }, (_, at) => at).join())
  const state = encodePushPull({ join: false, nodes: [], userState })
  const answers = await Promise.all(Array.from({ length: 16 }, () => buffer(connect(8301, host).end(state))))
  expect(new Set(answers.map((answer) => new FrameReader().push(answer)?.kind))).toEqual(
    new Set(['pushPull']),
  )
})
