/** The streams of one host in several namespaces are confirmed in one message. Each `TestServer` stands for a namespace. */
import { expect, test } from 'vitest'
import { streamRequest } from '../../../src/features/cache/protocol.ts'
import type { Peer } from '../../../src/ports/request.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { sharedParts, TestServer } from './world.ts'

const connection = (): Peer => ({ address: '127.0.0.2', isLegacy: false })

function world() {
  const clock = new ManualClock()
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= 50) {
      clock.advance(50)
      for (let turn = 0; turn < 3; turn++) await settle()
    }
  }
  /** Returns the times at which the stream sends. */
  const follow = async (server: TestServer, peer: Peer) => {
    const request = { ...streamRequest({ subjects: [['service:web', '']] }), peer }
    const { stream } = await server.api(request)
    const timesMs: number[] = []
    void (async () => {
      for await (const _ of stream ?? []) timesMs.push(clock.nowMs())
    })()
    await settle()
    return { timesMs, close: () => request.cancellation.cancel() }
  }
  const shared = sharedParts(clock, 2)
  const { pacer } = shared
  const serverOf = (namespace: string): TestServer => {
    const server = new TestServer(clock, undefined, shared)
    Object.assign(server.registry, { namespace })
    return server
  }
  return { pass, follow, pacer, dev: serverOf('dev'), prod: serverOf('prod') }
}

const gapsOf = (timesMs: readonly number[]): number[] =>
  timesMs.slice(1).map((atMs, at) => atMs - (timesMs[at] as number))

test.each([50, 250, 450, 650, 850])(
  'streams that open %i ms apart come to send together',
  async (apartMs) => {
    const { pass, follow, dev, prod } = world()
    const peer = connection()
    const first = await follow(dev, peer)
    await pass(apartMs)
    const second = await follow(prod, peer)
    await pass(6_000)
    expect(second.timesMs.slice(-4)).toEqual(first.timesMs.slice(-4))
    expect(Math.min(...gapsOf(first.timesMs).slice(-3))).toBeGreaterThanOrEqual(750)
    for (const { timesMs } of [first, second]) expect(Math.max(...gapsOf(timesMs))).toBeLessThanOrEqual(1_050)
  },
)

test('so do the streams of two tokens in one namespace', async () => {
  const { pass, follow, dev } = world()
  const peer = connection()
  const first = await follow(dev, peer)
  await pass(450)
  const second = await follow(dev, peer)
  await pass(6_000)
  expect(second.timesMs.slice(-4)).toEqual(first.timesMs.slice(-4))
})

test('the streams of different hosts keep their own times', async () => {
  const { pass, follow, dev, prod } = world()
  await follow(dev, connection())
  await pass(450)
  const other = await follow(prod, connection())
  await pass(3_000)
  expect(other.timesMs).toEqual([450, 1_350, 2_250, 3_150])
})

test('a storm in one namespace does not make the others send with each of its changes', async () => {
  const { pass, follow, dev, prod } = world()
  const peer = connection()
  const [stormy, quiet] = [await follow(dev, peer), await follow(prod, peer)]
  for (let at = 0; at < 40; at++) {
    dev.register('web', `node-${at}`)
    await pass(50)
  }
  expect(stormy.timesMs.length).toBeGreaterThan(30)
  expect(Math.min(...gapsOf(quiet.timesMs))).toBe(400)
})

test('closed streams leave their places to new ones', async () => {
  const { pass, follow, dev, prod } = world()
  const peer = connection()
  const first = await follow(dev, peer)
  for (let count = 0; count < 20; count++) (await follow(prod, peer)).close()
  await pass(450)
  const last = await follow(prod, peer)
  await pass(3_000)
  expect(last.timesMs.at(-1)).toBe(first.timesMs.at(-1))
})

test("a storm that uses up the server's rate delays no change in another namespace", async () => {
  const { pass, follow, dev, prod } = world()
  for (let count = 0; count < 700; count++) await follow(dev, connection())
  const quiet = await follow(prod, connection())
  await pass(50)
  dev.register('web')
  for (let turn = 0; turn < 30; turn++) await settle()
  prod.register('web')
  for (let turn = 0; turn < 5; turn++) await settle()
  expect(quiet.timesMs).toEqual([0, 50])
})

test('the pacer learns how many streams a message had', async () => {
  const { pass, follow, pacer, dev, prod } = world()
  const [add, counts] = [pacer.add.bind(pacer), new Set<number>()]
  pacer.add = (namespace, send) =>
    add(namespace, () => {
      const streams = send()
      counts.add(streams)
      return streams
    })
  const peer = connection()
  await follow(dev, peer)
  await pass(450)
  await follow(prod, peer)
  await pass(500)
  expect([...counts]).toEqual([2])
})
