import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, linkSync, statSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import * as tls from 'node:tls'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import type { Leaf } from '../../../../src/features/mesh/ca/records.ts'
import { readChain } from '../../../../src/features/mesh/chain/chain.ts'
import { entryFromJson } from '../../../../src/features/mesh/entries/entry.ts'
import { renderMetrics } from '../../../../src/features/mesh/proxy/metrics.ts'
import type { Endpoint, SidecarState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { eventually } from '../../../support/eventually.ts'
import { call, closed, EchoService, exchange, openCall } from '../../../support/tcp-service.ts'
import { intentionsOf, proxyWorld, RunningProxy, uriOf } from './proxy-world.ts'

const world = await proxyWorld()
const { host, leaves, stateOf, upstreamOf, nextAddress, issue } = world
afterAll(world.remove)

function start(state: SidecarState): Promise<RunningProxy> {
  const proxy = new RunningProxy()
  onTestFinished(() => void proxy.close())
  return proxy.change(state)
}

async function startDb(name = 'db', Config = {}, changes: Partial<SidecarState> = {}) {
  const [local, address] = [nextAddress(), nextAddress()]
  const service = await new EchoService(name).listen(local)
  onTestFinished(() => service.close())
  const settings = { LocalServiceAddress: host, LocalServicePort: local.port, Config }
  const proxy = await start({ ...stateOf('db', address.port, settings), ...changes })
  return { service, proxy, address, port: address.port }
}

async function startWeb(lists: (readonly Partial<Endpoint>[])[], Config = {}) {
  const address = nextAddress()
  const upstreams = [upstreamOf({ LocalBindPort: address.port, Config }, ...lists)]
  return { address, proxy: await start({ ...stateOf('web', 0), upstreams }) }
}

/** A caller that speaks TLS itself, and trusts every server. */
function dial(port: number, leaf?: Leaf, options: tls.ConnectionOptions = {}): tls.TLSSocket {
  const own = leaf && { cert: leaf.certPem, key: leaf.privateKeyPem }
  return tls.connect({ host, port, rejectUnauthorized: false, ...own, ...options })
}

const logged = (proxy: RunningProxy, pattern: RegExp): Promise<unknown> =>
  eventually(`the log has ${pattern}`, () => expect(proxy.log).toMatch(pattern) ?? true, 10_000)

test('megabytes pass unchanged in both directions, also after the caller has ended its side', async () => {
  const { port } = await startDb()
  const web = await startWeb([[{ port }]])
  const sent = randomBytes(8_000_000)
  const received = await buffer(connect(web.address).end(sent))
  const hash = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex')
  expect(hash(received)).toBe(hash(Buffer.concat([Buffer.from('db:'), sent])))
  const labels = `service="web",direction="outbound",upstream="db",address="${host}:${web.address.port}"`
  expect(renderMetrics(web.proxy.status)).toContain(`proconsul_proxy_sent_bytes_total{${labels}} 8000000\n`)
})

test('large transfers at the same time keep their own bytes, also if some callers read late', async () => {
  const { port } = await startDb()
  const web = await startWeb([[{ port }]])
  const calls = Array.from({ length: 12 }, (_, at) => {
    const sent = randomBytes(2_000_000 + 9_001 * at)
    return { sent, caller: connect(web.address).end(sent) }
  })
  const isIntact = async ({ sent, caller }: (typeof calls)[number]): Promise<boolean> =>
    (await buffer(caller)).subarray('db:'.length).equals(sent)
  for (const some of [calls.slice(0, 6), calls.slice(6)])
    expect(await Promise.all(some.map(isIntact))).not.toContain(false)
})

test('a reset in the middle of a large transfer reaches the other side, in both directions', async () => {
  const db = await startDb()
  const web = await startWeb([[{ port: db.port }]])
  for (const side of ['service', 'caller']) {
    const caller = await openCall(web.address)
    const service = [...db.service.sockets].at(-1) as Socket
    caller.resume().write(Buffer.alloc(2_000_000))
    await eventually('the echo has arrived', () => caller.bytesRead > 2_000_000)
    const [one, other] = side === 'service' ? [service, caller] : [caller, service]
    one.resetAndDestroy()
    await closed(other)
    expect(other.errored).toMatchObject({ code: 'ECONNRESET' })
  }
})

test('a service that has ended its side still receives', async () => {
  const db = await startDb()
  const web = await startWeb([[{ port: db.port }]])
  const caller = connect({ ...web.address, allowHalfOpen: true }).resume()
  await once(caller, 'data')
  const [socket] = [...db.service.sockets] as [Socket]
  socket.unpipe().end()
  await once(caller, 'end')
  caller.end('late')
  expect(String(await buffer(socket))).toBe('late')
})

test('a reset of the service reaches the caller as a reset, and not as the end of the stream', async () => {
  const db = await startDb()
  const caller = await openCall((await startWeb([[{ port: db.port }]])).address)
  for (const socket of db.service.sockets) socket.resetAndDestroy()
  await closed(caller)
  expect(caller.errored).toMatchObject({ code: 'ECONNRESET' })
})

test('a caller that does not read stops the service, and the proxies hold little', async () => {
  const db = await startDb()
  const web = await startWeb([[{ port: db.port }]])
  const caller = (await openCall(web.address)).pause()
  const [socket] = [...db.service.sockets] as [Socket]
  socket.write(Buffer.alloc(100_000_000))
  const sockets = [
    ...(db.proxy.status.inbound?.held ?? []),
    ...(web.proxy.status.upstreams[0]?.tally.held ?? []),
  ]
  await eventually('both proxies have stopped reading', () => sockets.every((each) => each.isPaused()))
  const writers = [
    ...(db.proxy.status.inbound?.open ?? []),
    ...(web.proxy.status.upstreams[0]?.tally.open ?? []),
  ]
  expect([sockets.length, writers.length]).toEqual([2, 2])
  expect(Math.max(...writers.map(({ writableLength }) => writableLength))).toBeLessThan(400_000)
  expect(socket.writableLength).toBeGreaterThan(0)
  caller.destroy()
  await closed(socket)
})

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'with %s, only a service of this mesh reaches the application',
  async (maxVersion) => {
    const { port, service, proxy } = await startDb()
    const others = [
      undefined,
      issue(`URI:${uriOf('web')}`, { by: world.stranger }),
      issue(`URI:${uriOf('web')}`, { days: -1 }),
      issue(`URI:${uriOf('web', { trustDomain: 'other.consul' })}`),
      issue(`URI:${uriOf('web').replace(/ns.*/, 'agent/client/dc/dc1/id/node')}`),
      issue(`URI:${uriOf('web')},URI:${uriOf('admin')}`),
    ]
    for (const leaf of others) {
      let session: Buffer | undefined
      const first = dial(port, leaf, { maxVersion }).on('session', (ticket) => (session = ticket))
      expect(await exchange(first)).not.toContain('db:')
      expect(await exchange(dial(port, leaf, { maxVersion, session }))).not.toContain('db:')
    }
    expect(await call({ host, port }, 'GET / HTTP/1.1\r\n\r\n')).not.toContain('db:')
    expect(service.reached).toBe(0)
    expect(await exchange(dial(port, leaves.web, { maxVersion }))).toBe('db:hello')
    for (const reason of [
      /did not return a certificate/,
      /CERT_HAS_EXPIRED/,
      /other\.consul/,
      /http request/,
    ]) {
      expect(proxy.log).toMatch(reason)
    }
  },
)

test('a resumed session is judged by the current intentions and roots', async () => {
  const { port, proxy, service } = await startDb()
  const first = dial(port, leaves.web)
  const [[session]] = (await Promise.all([once(first, 'session'), exchange(first)])) as [[Buffer], string]
  const resume = async (): Promise<unknown> => {
    const socket = dial(port, leaves.web, { session })
    const answer = exchange(socket)
    await once(socket, 'secureConnect')
    return [socket.isSessionReused(), (await answer).startsWith('db:')]
  }
  expect(await resume()).toEqual([true, true])
  await proxy.change({ intentions: intentionsOf(true, { web: 'deny' }) })
  expect(await resume()).toEqual([true, false])
  await proxy.change({ intentions: intentionsOf(true), roots: world.rootsOf(world.stranger) })
  expect(await resume()).toEqual([false, false])
  expect(service.reached).toBe(2)
})

test('the proxy resumes its sessions with an instance', async () => {
  const address = nextAddress()
  const options = { cert: leaves.db.certPem, key: leaves.db.privateKeyPem }
  const server = tls.createServer(options, (socket) =>
    socket.resume().end(`${socket.isSessionReused()} ${socket.servername}`),
  )
  await once(server.listen(address), 'listening')
  onTestFinished(() => void server.close())
  const web = await startWeb([[address]])
  expect(await call(web.address)).toMatch(/^false db\.default\.dc1\.internal\./)
  expect(await call(web.address)).toMatch(/^true /)
  expect(await call(web.address)).toMatch(/^true /)
})

test('a new intention closes the connections that it denies, and no others; nor does a new certificate', async () => {
  const db = await startDb()
  const web = await startWeb([[{ port: db.port }]])
  const denied = await openCall(web.address)
  const kept = dial(db.port, issue(`URI:${uriOf('api')}`))
  await once(kept, 'data')
  await db.proxy.change({ leaf: issue(`URI:${uriOf('db')}`) })
  await db.proxy.change({ intentions: intentionsOf(false, { api: 'allow', web: 'http' }) })
  await closed(denied)
  expect(await exchange(kept, 'still')).toBe('still')
  expect(db.proxy.log).toMatch(/no longer allowed.*web => db has HTTP permissions/)
  await closed(
    connect(web.address)
      .on('error', () => {})
      .resume(),
  )
  await logged(web.proxy, /an intention may deny it/)
  expect(db.service.reached).toBe(2)
})

test('nothing is sent to an instance with another identity, and the next one is tried', async () => {
  const wrong = [
    issue(`URI:${uriOf('db2')}`),
    issue(`URI:${uriOf('db', { datacenter: 'dc2' })}`),
    issue(`URI:${uriOf('db', { trustDomain: 'other.consul' })}`),
    issue(`URI:${uriOf('db')}`, { by: world.stranger }),
  ]
  const right = await startDb()
  for (const leaf of wrong) {
    const impostor = await startDb('impostor', {}, { leaf })
    const web = await startWeb([[{ port: impostor.port, weight: 9 }, { port: right.port }]])
    expect(await call(web.address, 'secret')).toBe('db:secret')
    expect(impostor.proxy.status.inbound?.receivedBytes).toBe(0)
    expect(web.proxy.log).toMatch(/cannot connect to an instance.*(expected spiffe|certificate)/)
  }
})

test('healthy instances get connections by their weights', async () => {
  const [a, b, c] = await Promise.all([startDb('a'), startDb('b'), startDb('c')])
  const web = await startWeb([
    [{ port: a.port, weight: 3 }, { port: b.port }, { port: c.port, isHealthy: false }],
  ])
  for (let count = 0; count < 20; count++) await call(web.address)
  expect([a, b, c].map(({ service }) => service.reached)).toEqual([15, 5, 0])
})

test('the failover is used when no instance is healthy or none answers in time', async () => {
  const far = await startDb('far', {}, { leaf: issue(`URI:${uriOf('db', { datacenter: 'dc2' })}`) })
  const silent = nextAddress()
  const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(silent)
  onTestFinished(() => void server.close())
  const unhealthy = await startWeb([[{ ...silent, isHealthy: false }], [{ port: far.port }]])
  expect(await call(unhealthy.address)).toBe('far:hello')
  const web = await startWeb([[silent, nextAddress()], [{ port: far.port }]], { connect_timeout_ms: 1_000 })
  expect([await call(web.address), await call(web.address)]).toEqual(['far:hello', 'far:hello'])
  expect(web.proxy.status.upstreams[0]?.tally.failures.get('attempt')).toBe(2)
  expect(web.proxy.log).toMatch(/no connection in 1000 ms/)
  expect(web.proxy.log).toMatch(/ECONNREFUSED/)
})

test('the log says when there is no instance, and when the local service is down', async () => {
  const nowhere = await startWeb([[{ port: 1, isHealthy: false }]])
  await call(nowhere.address)
  await call(nowhere.address)
  expect(nowhere.proxy.lines.filter((line) => /no healthy instance.*"unhealthy":1/.test(line))).toHaveLength(
    1,
  )
  const db = await startDb()
  db.service.close()
  await exchange(dial(db.port, leaves.web))
  expect(db.proxy.log).toMatch(/cannot connect to the local service.*ECONNREFUSED/)
  await eventually('nothing stays open', () => db.proxy.status.inbound?.isIdle)
})

test('listeners come and go with upstreams, and their connections stay', async () => {
  const db = await startDb()
  const web = await startWeb([[{ port: db.port }]])
  const open = await openCall(web.address)
  const next = nextAddress()
  await web.proxy.change({ upstreams: [upstreamOf({ LocalBindPort: next.port }, [{ port: db.port }])] })
  expect([await call(web.address), await call(next)]).toEqual(['!ECONNREFUSED', 'db:hello'])
  expect(await exchange(open)).toBe('hello')
})

test('a port that is in use is taken when it is free', async () => {
  const db = await startDb()
  const address = nextAddress()
  const other = await new EchoService('other').listen(address)
  const upstreams = [upstreamOf({ LocalBindPort: address.port }, [{ port: db.port }])]
  await logged(await start({ ...stateOf('web', 0), upstreams }), /cannot listen.*EADDRINUSE/)
  other.close()
  await eventually('the proxy answers', async () => (await call(address)) === 'db:hello')
})

test('both sides can be Unix sockets, also where a killed proxy left one', async () => {
  const [local, path] = [join(world.folder, 'db.sock'), join(world.folder, 'up.sock')]
  const killed = await new EchoService('killed').listen({ path: local })
  linkSync(local, path)
  killed.close()
  const service = await new EchoService('db').listen({ path: local })
  onTestFinished(() => service.close())
  const { port } = nextAddress()
  await start(stateOf('db', port, { LocalServiceSocketPath: local }))
  const upstreams = [upstreamOf({ LocalBindSocketPath: path, LocalBindSocketMode: '0600' }, [{ port }])]
  const web = await start({ ...stateOf('web', 0), upstreams })
  await logged(web, /listening/)
  expect([await call({ path }), statSync(path).mode & 0o777]).toEqual(['db:hello', 0o600])
  web.close()
  expect(existsSync(path)).toBe(false)
})

test('connections beyond a limit are refused until one closes', async () => {
  const db = await startDb('db', { max_inbound_connections: 2 })
  const web = await startWeb([[{ port: db.port }]], { limits: { MaxConnections: 1 } })
  const first = await openCall(web.address)
  expect(await call(web.address)).not.toContain('db:')
  await once(
    dial(db.port, leaves.web).on('error', () => {}),
    'data',
  )
  expect(await exchange(dial(db.port, leaves.web))).not.toContain('db:')
  for (const { proxy } of [db, web]) expect(proxy.log).toMatch(/too many are open/)
  await exchange(first)
  await eventually('there is room', async () => (await call(web.address)) === 'db:hello')
})

test('a caller that does not finish its handshake is closed, and a TCP check is no failure', async () => {
  const { address, proxy } = await startDb('db', { handshake_timeout_ms: 200 })
  await call(address, '')
  expect(proxy.status.inbound?.failures.size).toBe(0)
  const slow = connect(address)
    .on('error', () => {})
    .resume()
  // The start of a long record, and then one byte at a time.
  slow.write(Buffer.from([22, 3, 1, 16, 0]))
  const timer = setInterval(() => slow.write('x'), 20)
  await closed(slow)
  clearInterval(timer)
  expect(proxy.log).toMatch(/handshake timeout/)
  await eventually('nothing stays open', () => proxy.status.inbound?.isIdle)
})

test('the mesh entry sets the lowest version of TLS', async () => {
  const mesh = entryFromJson('mesh', { Kind: 'mesh', TLS: { Incoming: { TLSMinVersion: 'TLSv1_3' } } })
  const { port } = await startDb('db', {}, { mesh })
  expect(await exchange(dial(port, leaves.web, { maxVersion: 'TLSv1.2' }))).not.toContain('db:')
  expect(await exchange(dial(port, leaves.web))).toBe('db:hello')
})

test('the mesh entry sets the curves', async () => {
  const mesh = entryFromJson('mesh', { Kind: 'mesh', TLS: { Incoming: { ECDHCurves: ['P-521'] } } })
  const { port } = await startDb('db', {}, { mesh })
  expect(await exchange(dial(port, leaves.web, { ecdhCurve: 'X25519' }))).not.toContain('db:')
  expect(await exchange(dial(port, leaves.web, { ecdhCurve: 'P-521' }))).toBe('db:hello')
})

test('an upstream with a splitter is refused, and settings without effect are logged once', async () => {
  const db = await startDb()
  const address = nextAddress()
  const { definition, state } = upstreamOf({ LocalBindPort: address.port }, [{ port: db.port }])
  const chain = readChain({ Chain: { StartNode: 'start', Nodes: { start: { Type: 'splitter' } } } })
  const own = stateOf('web', 0, { Expose: { Checks: true } })
  const web = await start({ ...own, upstreams: [{ definition, state: { ...state, chain } }] })
  await web.change({})
  expect(await call(address)).not.toContain('db:')
  expect(db.service.reached).toBe(0)
  expect(web.lines.filter((line) => line.includes('not in effect'))).toEqual([
    expect.stringContaining('Expose has no effect'),
    expect.stringContaining('db has a service-splitter'),
  ])
})

test('a drain takes no new callers, keeps upstreams for the open ones, and ends with them', async () => {
  const other = await startDb('other')
  const upstream = nextAddress()
  const db = await startDb(
    'db',
    {},
    { upstreams: [upstreamOf({ LocalBindPort: upstream.port }, [{ port: other.port }])] },
  )
  const caller = dial(db.port, leaves.web)
  await once(caller, 'data')
  const drained = db.proxy.drain()
  expect([await call(db.address), await call(upstream)]).toEqual(['!ECONNREFUSED', 'other:hello'])
  expect(await exchange(caller)).toBe('hello')
  await drained
  expect([await call(upstream), db.proxy.close()]).toEqual(['!ECONNREFUSED', 0])
})
