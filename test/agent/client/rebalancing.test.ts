import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { LinkLost } from '../../../src/agent/link/index.ts'
import { failure } from '../../../src/base/failure.ts'
import { streamRequest } from '../../../src/features/cache/protocol.ts'
import type { ApiRequest } from '../../../src/ports/request.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { clientAgent, done, request as read } from './client-agent.ts'

/** Agents that each keep a stream open, as their caches do. */
class Datacenter {
  readonly clock = new ManualClock()
  /** What a server answers to probes, if it is not a good one. `down` also refuses all other requests. */
  readonly faults = new Map<string, 'down' | 'no-leader' | 'misses-one'>()
  readonly requests: { server: string; path: string; atMs: number }[] = []
  readonly streams = new Map<ApiRequest, { server: string; end: () => void }>()
  readonly agents: ReturnType<typeof clientAgent>[]

  constructor(count: number) {
    this.agents = Array.from({ length: count }, (_, seed) =>
      clientAgent({ servers: ['s1', 's2', 's3'], ask: this.#ask, seed, clock: this.clock }),
    )
  }

  async openStreams(): Promise<this> {
    const follow = async ({ handle }: (typeof this.agents)[number]) => {
      for (;;) {
        const { stream } = await handle(streamRequest({ subjects: [] }))
        if (!stream) throw new Error('no server gives a stream')
        await buffer(stream).catch(() => {})
      }
    }
    for (const agent of this.agents) void follow(agent)
    await this.pass(0)
    return this
  }

  readonly #ask = async (address: string, request: ApiRequest) => {
    const server = address.replace(':8300', '')
    this.requests.push({ server, path: request.path, atMs: this.clock.nowMs() })
    const fault = this.faults.get(server)
    if (fault === 'misses-one') this.faults.delete(server)
    if (fault === 'down' || fault === 'misses-one') throw new LinkLost(address, { unsent: true })
    if (request.path === '/v1/status/leader')
      return { ...done, body: Buffer.from(fault ? '""' : '"s1:8300"') }
    if (request.path === read.path) return done
    const ended = Promise.withResolvers<void>()
    this.streams.set(request, { server, end: ended.resolve })
    request.cancellation.onCancel(ended.resolve)
    const { streams } = this
    async function* stream() {
      yield done.body
      await ended.promise
      streams.delete(request)
      throw failure('api.cancelled')
    }
    return { ...done, stream: stream() }
  }

  async pass(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs >= 0; leftMs -= 1_000) {
      this.clock.advance(Math.min(leftMs, 1_000))
      await settle()
    }
  }

  async kill(server: string): Promise<void> {
    this.faults.set(server, 'down')
    for (const { lose } of this.agents) lose(`${server}:8300`)
    for (const stream of this.streams.values()) if (stream.server === server) stream.end()
    await this.pass(0)
  }

  shareOf(server: string): number {
    return [...this.streams.values()].filter((each) => each.server === server).length / this.agents.length
  }
}

const expectNear = (share: number, expected: number) => expect(Math.abs(share - expected)).toBeLessThan(0.07)

test('agents spread evenly, and then send nothing to keep their servers', async () => {
  const datacenter = await new Datacenter(300).openStreams()
  for (const server of ['s1', 's2', 's3']) expectNear(datacenter.shareOf(server), 1 / 3)
  await datacenter.pass(1_000_000)
  expect(datacenter.requests).toHaveLength(300)
})

test('the agents of a lost server spread over the others, and all return within three minutes, a few at a time', async () => {
  const datacenter = await new Datacenter(300).openStreams()
  const share = datacenter.shareOf('s1')
  await datacenter.pass(95_000)
  await datacenter.kill('s1')
  for (const server of ['s2', 's3']) expectNear(datacenter.shareOf(server), 1 / 2)

  datacenter.faults.clear()
  datacenter.requests.length = 0
  await datacenter.pass(180_000)
  expect(datacenter.shareOf('s1')).toBe(share)
  expect(new Set(datacenter.requests.map(({ server }) => server))).toEqual(new Set(['s1']))
  const bySecond = Map.groupBy(datacenter.requests, ({ atMs }) => Math.floor(atMs / 1_000))
  expect(Math.max(...[...bySecond.values()].map(({ length }) => length))).toBeLessThan(20)
})

test('a new server gets its share within three minutes, and no other agent moves', async () => {
  const datacenter = await new Datacenter(300).openStreams()
  for (const { members } of datacenter.agents) members.push({ ...members[0]!, id: 's4', address: 's4:8300' })
  datacenter.requests.length = 0
  await datacenter.pass(180_000)
  for (const server of ['s1', 's2', 's3', 's4']) expectNear(datacenter.shareOf(server), 1 / 4)
  expect(new Set(datacenter.requests.map(({ server }) => server))).toEqual(new Set(['s4']))
})

test.each(['down', 'no-leader'] as const)('a preferred server that is %s gets only probes', async (fault) => {
  const datacenter = await new Datacenter(30).openStreams()
  await datacenter.kill('s1')
  datacenter.faults.set('s1', fault)
  datacenter.requests.length = 0
  await datacenter.pass(400_000)
  expect(new Set(datacenter.requests.map(({ server, path }) => `${server} ${path}`))).toEqual(
    new Set(['s1 /v1/status/leader']),
  )
})

test('a preferred server gets a second probe', async () => {
  const datacenter = await new Datacenter(1).openStreams()
  const preferred = datacenter.requests[0]!.server
  await datacenter.kill(preferred)
  datacenter.faults.set(preferred, 'misses-one')
  // Long enough for one review, and too short for two.
  await datacenter.pass(150_000)
  expect(datacenter.faults.size).toBe(0)
  expect(datacenter.shareOf(preferred)).toBe(1)
})

test('an agent without streams has no timer, and returns after a request', async () => {
  const datacenter = new Datacenter(1)
  const serverOfRead = async () => {
    await datacenter.agents[0]!.handle(read)
    await datacenter.pass(0)
    return datacenter.requests.findLast(({ path }) => path === read.path)?.server
  }
  const preferred = (await serverOfRead())!
  await datacenter.kill(preferred)
  datacenter.faults.clear()
  expect(await serverOfRead()).not.toBe(preferred)
  await datacenter.pass(170_000)
  expect(datacenter.clock.pending).toBe(0)
  expect(await serverOfRead()).not.toBe(preferred)
  expect(await serverOfRead()).toBe(preferred)
})

test('reviews are 100 to 150 s apart', async () => {
  const datacenter = await new Datacenter(20).openStreams()
  for (const { connection } of datacenter.agents) connection.id++
  await datacenter.pass(99_000)
  expect(datacenter.requests).toHaveLength(20)
  await datacenter.pass(51_000)
  expect(datacenter.requests).toHaveLength(40)
})

test('reviews go on for the other streams when one has ended', async () => {
  const datacenter = await new Datacenter(1).openStreams()
  const { handle, connection } = datacenter.agents[0]!
  const request = streamRequest({ subjects: [] })
  const reading = buffer((await handle(request)).stream!).catch(() => {})
  await settle()
  request.cancellation.cancel()
  await reading
  connection.id++
  await datacenter.pass(150_000)
  expect(datacenter.requests).toHaveLength(3)
})

test('no timer outlives the last stream', async () => {
  const { agents, clock } = new Datacenter(1)
  const request = streamRequest({ subjects: [] })
  const reading = buffer((await agents[0]!.handle(request)).stream!).catch(() => {})
  await settle()
  request.cancellation.cancel()
  await reading
  clock.advance(1_000)
  expect(clock.pending).toBe(0)
})

test('a server that asks for a new connection and refuses it loses its streams', async () => {
  const datacenter = await new Datacenter(1).openStreams()
  const server = datacenter.requests[0]!.server
  datacenter.agents[0]!.connection.refusedBy = `${server}:8300`
  await datacenter.pass(150_000)
  expect(datacenter.shareOf(server)).toBe(0)
  const opened = () => datacenter.requests.filter(({ path }) => path !== '/v1/status/leader').length
  await datacenter.pass(600_000)
  expect(opened()).toBe(2)
})

test.each([
  ['the agent has a new certificate', { id: 2 }],
  ['the server has new certificates', { isOutdated: true }],
])('if %s, the stream moves to a new connection once', async (_, change) => {
  const datacenter = await new Datacenter(1).openStreams()
  Object.assign(datacenter.agents[0]!.connection, change)
  await datacenter.pass(150_000)
  expect(datacenter.requests).toHaveLength(2)
  await datacenter.pass(600_000)
  expect(datacenter.requests).toHaveLength(2)
})
