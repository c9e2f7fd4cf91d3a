import { describe, expect, test } from 'vitest'
import {
  LineReader,
  streamRequest,
  type Message,
  type StreamRequest,
} from '../../../src/features/cache/protocol.ts'
import { aNode, aService } from '../../state/builders.ts'
import { ask } from '../../support/api-world.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { nodesIn, TestHost, TestServer } from './world.ts'

const read = async (host: TestHost, service = 'web'): Promise<readonly string[]> =>
  nodesIn(await host.get(`/v1/health/service/${service}?stale`))

function serverWith(clock: ManualClock, ...nodes: readonly string[]): TestServer {
  const server = new TestServer(clock)
  for (const node of nodes) server.register('web', node)
  return server
}

async function hostOf(...nodes: readonly string[]): Promise<TestHost> {
  const host = new TestHost()
  host.connect(serverWith(host.clock, ...nodes))
  await read(host)
  await host.pass(5_000)
  return host
}

async function moveTo(host: TestHost, server: TestServer): Promise<readonly string[]> {
  host.connect(server)
  await host.pass(6_000)
  return read(host)
}

describe('an older state never replaces an entry', () => {
  test('a server that lags or is empty is not used without a leader, but a newer one is', async () => {
    const host = await hostOf('a', 'b')
    for (const [nodes, expected] of [
      [[], 'a,b'],
      [['a'], 'a,b'],
      [['a', 'b', 'c'], 'a,b,c'],
    ] as const) {
      const server = serverWith(host.clock, ...nodes)
      server.loseLeader()
      expect((await moveTo(host, server)).join()).toBe(expected)
    }
  })

  test('a server that lags catches up with its leader first', async () => {
    const host = await hostOf('a', 'b')
    const server = serverWith(host.clock, 'a')
    const barrier = Promise.withResolvers<void>()
    server.registry.barrier = barrier.promise
    expect(await moveTo(host, server)).toEqual(['a', 'b'])
    for (const node of ['b', 'c']) server.register('web', node)
    barrier.resolve()
    await host.pass(6_000)
    expect(await read(host)).toEqual(['a', 'b', 'c'])
  })

  test('the leader of a rebuilt cluster replaces it, even with the same index, and wakes its watchers', async () => {
    const host = await hostOf('a', 'b')
    const watcher = host.send('GET /v1/health/service/web?stale&index=12')
    const rebuilt = new TestServer(host.clock)
    rebuilt.registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'other' })
    rebuilt.register('web', 'z')
    expect(await moveTo(host, rebuilt)).toEqual(['z'])
    expect([nodesIn(await watcher), (await watcher).headers['X-Consul-Index']]).toEqual([['z'], '12'])
  })

  test('a server that a recovery left behind is not used, although its index is higher', async () => {
    const host = await hostOf('a', 'b', 'c')
    const leftBehind = host.reached
    const recovered = serverWith(host.clock, 'a')
    const view = recovered.registry.raft()
    recovered.registry.raft = () => ({
      ...view,
      servers: view.servers.map((server) => ({ ...server, id: 'survivor' })),
    })
    expect(await moveTo(host, recovered)).toEqual(['a'])
    leftBehind.loseLeader()
    expect(await moveTo(host, leftBehind)).toEqual(['a'])
  })

  test('a server that has just started does not make the entry look older', async () => {
    const host = await hostOf('a')
    const restarted = serverWith(host.clock, 'a')
    restarted.loseLeader(365 * 86_400_000)
    await moveTo(host, restarted)
    const { headers } = await host.get('/v1/health/service/web?cached')
    expect([headers['X-Consul-Knownleader'], Number(headers['Age']) <= 7]).toEqual(['false', true])
  })

  test('an agent whose server has lost its leader asks for one that has it', async () => {
    const host = await hostOf('a')
    host.reached.loseLeader()
    host.opened.length = 0
    await host.pass(3_500)
    expect(JSON.parse(host.opened[0] ?? '')).toMatchObject({ needsLeader: true })
  })
})

describe('resuming', () => {
  test('another server sends only the subjects that changed, also if its state comes from a snapshot', async () => {
    const host = await hostOf('a', 'b')
    host.reached.register('db')
    await read(host, 'db')
    await host.pass(5_000)
    const other = new TestServer(host.clock)
    other.registry.index = host.reached.registry.index
    await other.registry.restore(ReadableStream.from(host.reached.registry.state.snapshot()))
    other.register('db', 'n2')
    host.received = ''
    await moveTo(host, other)
    expect(host.received.match(/"subject":"[^"]*"/g)).toEqual(['"subject":"service:db"'])
  })

  test('an agent without servers asks about every three seconds', async () => {
    const host = await hostOf('a')
    host.connect(undefined)
    await host.pass(20_000)
    host.opened.length = 0
    await host.pass(60_000)
    expect(host.opened.length).toBeGreaterThan(12)
    expect(host.opened.length).toBeLessThan(30)
  })

  test('a confirmation that has waited in a buffer does not make the entry look fresh', async () => {
    const host = await hostOf('a')
    const { promise, resolve } = Promise.withResolvers<void>()
    host.buffered = promise
    await host.pass(8_000)
    host.connect(undefined)
    resolve()
    await host.pass(0)
    const { headers } = await host.get('/v1/health/service/web?stale')
    expect(Number(headers['X-Consul-Lastcontact'])).toBeGreaterThanOrEqual(7_000)
  })

  test('a stream stays open, unless the server follows an entry that has left the cache', async () => {
    const host = new TestHost()
    for (const name of ['db', 'once']) host.reached.register(name)
    for (const name of ['db', 'once']) await host.get(`/v1/health/service/${name}?stale`)
    await host.pass(5_000)
    await host.get('/v1/health/service/db?stale')
    const opened = host.opened.length
    await host.pass(590_000)
    expect(host.opened).toHaveLength(opened)
    await host.pass(400_000)
    expect(host.opened.slice(opened)).toEqual([expect.not.stringContaining('once')])
  })

  test('a silent stream is replaced', async () => {
    const host = await hostOf('a')
    host.isFrozen = true
    await host.pass(2_000)
    host.isFrozen = false
    host.reached.register('web', 'b')
    await host.pass(10_000)
    expect(await read(host)).toEqual(['a', 'b'])
  })
})

describe('limits of the cache', () => {
  const names = (prefix: string, count: number): string[] =>
    Array.from({ length: count }, (_, at) => prefix + at)
  const sendAll = (host: TestHost, all: readonly string[]): void => {
    for (const name of all) void host.send(`GET /v1/health/service/${name}?stale`)
  }

  test('any number of subjects ends up in one stream', async () => {
    const host = await hostOf('a')
    for (const name of names('s', 150)) {
      host.reached.register(name)
      await read(host, name)
    }
    await host.pass(5_000)
    const gauge = (name: string): unknown => host.reached.gauges.get(name)?.()
    expect([gauge('cache.streams'), gauge('cache.subscriptions')]).toEqual([1, 151])
  })

  test('a flood of missing names leaves nothing behind, and never touches the main stream', async () => {
    const host = await hostOf('a')
    host.opened.length = 0
    for (let batch = 0; batch < 30; batch++) {
      sendAll(host, names(`x${batch}-`, 300))
      await host.pass(100)
    }
    await host.pass(5_000)
    expect([host.cache.size, host.reached.gauges.get('cache.feeds')?.(), host.forwarded]).toEqual([1, 1, []])
    expect([host.cache.evictions, host.opened.filter((body) => body.includes('service:web'))]).toEqual([
      0,
      [],
    ])
  })

  test('missing names that are asked for again take a small part of the cache', async () => {
    const host = await hostOf('a')
    for (const _ of [1, 2, 3]) {
      sendAll(host, names('x', 600))
      await host.pass(1_000)
    }
    expect(host.cache.size).toBe(1 + 256)
  })

  test('without servers, a flood does not displace a name that was used once', async () => {
    const host = await hostOf('a')
    host.connect(undefined)
    for (let batch = 0; batch < 20; batch++) {
      sendAll(host, names(`x${batch}-`, 300))
      await host.pass(100)
    }
    expect(host.cache.size).toBeLessThanOrEqual(4_096)
    expect(await read(host)).toEqual(['a'])
  })

  test('a full cache keeps what is in use, and forwards what does not fit', async () => {
    const host = new TestHost({ bytesMax: 2_000 })
    const server = host.reached
    for (const name of ['web', ...names('once', 10)]) server.register(name)
    for (const node of names('n', 10)) server.register('large', node)
    for (const _ of [1, 2]) await read(host).then(() => host.pass(1_000))
    for (const name of names('once', 10)) expect(await read(host, name)).toEqual(['n1'])
    for (const _ of [1, 2]) expect(await read(host, 'large')).toHaveLength(10)
    expect(host.cache.bytes).toBeLessThanOrEqual(2_000)
    expect(host.opened.filter((body) => body.includes('service:large'))).toHaveLength(1)
    host.connect(undefined)
    expect(await read(host)).toEqual(['n1'])
  })

  test('a name that was used once leaves after ten minutes, and one in use stays', async () => {
    const host = await hostOf('a')
    await read(host)
    host.reached.register('once')
    await read(host, 'once')
    await host.pass(602_000)
    expect([...host.cache.held()].map(({ entry }) => entry.subject)).toEqual(['service:web'])
  })

  test('a list that is too long is forwarded', async () => {
    const host = new TestHost()
    for (const key of names('a/', 4_200)) host.reached.setKey(key, '')
    expect((await host.get('/v1/kv/a/?recurse&cached')).json).toHaveLength(4_200)
    expect([host.forwarded.length, host.received.includes('"refused":"too-large"')]).toEqual([1, true])
  })
})

describe('a server', () => {
  /** A host that reads one chunk whenever it is told to. */
  async function open(server: TestServer, subjects: StreamRequest['subjects']) {
    const request = streamRequest({ subjects })
    const chunks = (await server.api(request)).stream?.[Symbol.asyncIterator]()
    const next = async (): Promise<Buffer> => (await chunks?.next())?.value as Buffer
    return { next, close: () => request.cancellation.cancel() }
  }
  const messagesIn = (chunk: Buffer): readonly Message[] => new LineReader<Message>().read(chunk)

  test('encodes a change once for all hosts, and forgets them when they leave', async () => {
    const { clock, reached: server, pass } = bound(new TestHost())
    server.register('web')
    const hosts = await Promise.all([1, 2, 3].map(() => open(server, [['service:web', '']])))
    await Promise.all(hosts.map(({ next }) => next()))
    const coming = Promise.all(hosts.map(({ next }) => next()))
    const service = aService({ id: 'big', name: 'web', meta: { text: 'x'.repeat(20_000) } })
    server.registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks: [] })
    await pass(20)
    expect(new Set(await coming).size).toBe(1)
    for (const { close } of hosts) close()
    await pass(12_000)
    expect([server.gauges.get('cache.feeds')?.(), clock.pending]).toEqual([0, 0])
  })

  test('keeps nothing for a host that does not read, and sends it the current rows when it does', async () => {
    const { reached: server, pass } = bound(new TestHost())
    server.register('web')
    const slow = await open(server, [['service:web', '']])
    await slow.next()
    for (let change = 0; change < 200; change++) {
      server.register('web', 'n1', change % 2 ? 'warning' : 'critical')
      await pass(20)
    }
    const coming = slow.next()
    await pass(20)
    const edits = [{ row: { checks: [{ status: 'warning' }] } }]
    expect(messagesIn(await coming)).toMatchObject([{ change: { edits } }, { confirm: { position: 211 } }])
  })

  test('tells a newer agent which subjects it does not know', async () => {
    const { next } = await open(new TestServer(new ManualClock()), [['intentions:web' as 'key:', '']])
    expect(messagesIn(await next())[1]).toMatchObject({ change: { marks: { refused: 'unknown' } } })
  })

  test.each([
    ['', 'the body is not JSON'],
    ['null', 'subjects: expected a list of pairs'],
    ['{"subjects":[["web",""]]}', 'subjects: expected a list of pairs'],
    ['{"subjects":[],"known":null}', 'known: expected'],
    [JSON.stringify({ subjects: Array(4_097).fill(['key:a', '']) }), 'expected at most 4096, got 4097'],
  ])('refuses an invalid request (%#)', async (body, reason) => {
    const { status, text } = await ask(
      new TestServer(new ManualClock()).api,
      'GET /v1/internal/cache/stream',
      { body },
    )
    expect([status, text]).toEqual([400, expect.stringContaining(reason)])
  })
})

function bound(host: TestHost) {
  return { clock: host.clock, reached: host.reached, pass: (ms: number) => host.pass(ms) }
}
