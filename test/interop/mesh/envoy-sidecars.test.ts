/** Sidecars with real Envoy. During every test, calls flow that must not fail, and a TCP connection stays open. */
import { readdirSync, readFileSync } from 'node:fs'
import { Agent } from 'node:http'
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { findProgram } from '../../support/find-program.ts'
import { claimNet } from '../../support/loopback-net.ts'
import {
  call,
  EnvoyMesh,
  greetingOf,
  httpApplication,
  Line,
  succeeded,
  tcpApplication,
  Traffic,
  type Answer,
} from './envoy-mesh.ts'

describe.skipIf(!findProgram('envoy'))('sidecars with Envoy', () => {
  let mesh: EnvoyMesh
  let host: string
  let steady: Line
  let rotated: () => Promise<boolean>
  const traffic = new Traffic()
  const Subsets = {
    v1: { Filter: 'Service.Meta.version == "1"' },
    v2: { Filter: 'Service.Meta.version == "2"' },
  }
  const resolver = { Kind: 'service-resolver', Name: 'api', Subsets, DefaultSubset: 'v1' }
  const api = (path = '/', headers = {}): Promise<Answer> =>
    call({ host, port: 9001, path, headers, agent: traffic.pool })
  const answersFrom = (name: string, path = '/'): Promise<boolean> =>
    eventually(`${name} answers ${path}`, async () => (await api(path)).body === name)

  /** Connects to a sidecar as another service would. */
  async function dialAs(service: string, port: number): Promise<Line> {
    const leaf = await mesh.agent.get<{ CertPEM: string; PrivateKeyPEM: string }>(
      `/v1/agent/connect/ca/leaf/${service}`,
    )
    return new Line(
      connectTls({ host, port, cert: leaf.CertPEM, key: leaf.PrivateKeyPEM, rejectUnauthorized: false }),
    )
  }

  async function greetingFor(service: string): Promise<string> {
    const line = await dialAs(service, 21002)
    return line.read().finally(() => line.close())
  }

  beforeAll(async () => {
    mesh = new EnvoyMesh(await claimNet())
    host = mesh.host
    const socket = join(mesh.folder, 'db.sock')
    await Promise.all([
      mesh.start(),
      mesh.serve(httpApplication('v1'), 8001),
      mesh.serve(httpApplication('v2'), 8002),
      mesh.serve(tcpApplication('db'), { path: socket }),
      mesh.serve(
        createHttp2Server((_, response) => response.end('web')),
        8003,
      ),
    ])
    await mesh.write(
      {
        Kind: 'proxy-defaults',
        Name: 'global',
        AccessLogs: { Enabled: true, Type: 'file', Path: join(mesh.folder, 'access.log') },
      },
      {
        Kind: 'service-defaults',
        Name: 'api',
        Protocol: 'http',
        MaxInboundConnections: 500,
        LocalRequestTimeoutMs: 60_000,
      },
      { Kind: 'service-defaults', Name: 'web', Protocol: 'grpc', BalanceInboundConnections: 'exact_balance' },
      resolver,
    )
    await Promise.all([
      mesh.intend('api', { web: 'allow' }),
      mesh.intend('db', { web: 'allow' }),
      mesh.intend('web', { db: 'allow' }),
    ])
    await mesh.agent.api.request('POST', '/v1/query', {
      body: JSON.stringify({ Name: 'any-db', Service: { Service: 'db', Connect: true } }),
    })
    const Config = {
      limits: { max_connections: 900 },
      passive_health_check: { interval: '5s', max_failures: 9 },
    }
    const Upstreams = [
      mesh.upstream('api', 9001, { Config }),
      mesh.upstream('db', 9002),
      {
        DestinationType: 'prepared_query',
        DestinationName: 'any-db',
        LocalBindSocketPath: join(mesh.folder, 'query.sock'),
        LocalBindSocketMode: '0600',
      },
    ]
    const Expose = { Paths: [{ Path: '/metrics', LocalPathPort: 8002, ListenerPort: 21400 }] }
    await mesh.sidecar('api-1', 'api', 21000, { LocalServicePort: 8001, Expose }, { version: '1' })
    await mesh.sidecar('api-2', 'api', 21001, { LocalServicePort: 8002 }, { version: '2' })
    await mesh.sidecar('db', 'db', 21002, {
      LocalServiceSocketPath: socket,
      Upstreams: [mesh.upstream('web', 9003)],
    })
    await mesh.sidecar('web', 'web', 21003, { LocalServicePort: 8003, Upstreams })
    await mesh.startEnvoys('api-1', 'api-2', 'db', 'web')
    await answersFrom('v1')
    await eventually('db greets', async () => (await greetingOf({ host, port: 9002 })) === 'db')
    steady = new Line({ host, port: 9002 })
    await steady.read()
    const is = (expected: string) => (seen: string) => seen === expected || seen
    traffic.start({
      request: () => api().then(succeeded),
      'new connection': () => greetingOf({ host, port: 9002 }).then(is('db')),
      'open connection': () => steady.ask('ping').then(is('ping')),
    })
    // The first tests run while proxies have leaves of both roots.
    rotated = await mesh.rotateRoot()
  })

  afterEach(async () => {
    expect(await traffic.takeFailures()).toEqual([])
    expect(await mesh.rejections()).toEqual([])
  })

  afterAll(async () => {
    await Promise.all([traffic.stop(), mesh.stop()])
  })

  test('a service learns who calls it', async () => {
    expect((await api()).seenHeaders['x-forwarded-client-cert']).toMatch(/URI=spiffe:\S+\/svc\/web/)
  })

  test('a prepared query, a WebSocket and HTTP/2 pass', async () => {
    await eventually(
      'the query finds db',
      async () => (await greetingOf({ path: join(mesh.folder, 'query.sock') })) === 'db',
    )
    const socket = new Line({ host, port: 9001 })
    expect(
      await socket.ask('GET / HTTP/1.1\r\nHost: api\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n'),
    ).toMatch(/^HTTP\/1.1 101/)
    expect(await socket.ask('frame')).toBe('frame')
    socket.close()
    const session = connectHttp2(`http://${host}:9003`)
    await eventually('web answers', async () => (await text(session.request({ ':path': '/' }))) === 'web')
    session.close()
  })

  test('an exposed port serves its path without TLS, and nothing else', async () => {
    const answers = await Promise.all(
      ['/metrics', '/', '/metrics/../admin'].map((path) => call({ host, port: 21400, path })),
    )
    expect(answers.map(({ status }) => status)).toEqual([200, 404, 404])
  })

  test('an exposed check reaches its service through Envoy', async () => {
    const Check = { CheckID: 'alive', HTTP: `http://${host}:8002/health`, Interval: '1s' }
    await mesh.register('api', { Port: 8002, Check })
    const proxy = { DestinationServiceID: 'api', LocalServicePort: 8002, Expose: { Checks: true } }
    await mesh.sidecar('api-2', 'api', 21001, proxy, { version: '2' })
    await eventually(
      'Envoy passes the check on',
      async () => (await mesh.stat('api-2', 'exposed_path_filter_health.*rq_2xx')) > 0,
    )
  })

  test('a deny ends the TCP connections of that caller alone, and it receives nothing on new ones', async () => {
    expect(await greetingFor('batch')).toBe('closed')
    for (const [allowing, denying] of [
      [{ web: 'allow', batch: 'allow' }, { web: 'allow' }],
      [{ '*': 'allow' }, { '*': 'allow', batch: 'deny' }],
    ] as const) {
      await mesh.intend('db', allowing)
      const line = await eventually('batch may connect', async () => {
        const tried = await dialAs('batch', 21002)
        return (await tried.read()) === 'db' && (await tried.ask('ping')) === 'ping' && tried
      })
      await mesh.intend('db', denying)
      await eventually('the open connection ends', async () => (await line.ask('ping')) === 'closed')
      await eventually('new ones are refused', async () => (await greetingFor('batch')) === 'closed')
    }
    expect(await greetingFor('batch2')).toBe('db')
    expect(await mesh.stat('db', 'listener_manager.listener_modified')).toBe(0)
  })

  test('a deny reaches the next request on an open HTTP connection', async () => {
    await mesh.intend('api', { web: 'allow', batch: 'allow' })
    const line = await dialAs('batch', 21000)
    const status = async (): Promise<string> =>
      (await line.ask('HEAD / HTTP/1.1\r\nHost: api\r\n\r\n')).slice(9, 12)
    await eventually('batch may call', async () => (await status()) === '200')
    await mesh.intend('api', { web: 'allow', batch: 'deny' })
    await eventually('the same connection gets 403', async () => (await status()) === '403')
    line.close()
  })

  test('no spelling of a path passes its deny, and other paths arrive as they were sent', async () => {
    const permissions = [
      { Action: 'deny', HTTP: { PathPrefix: '/admin' } },
      {
        Action: 'deny',
        HTTP: { Methods: ['GET'], Header: [{ Name: 'X-Role', Contains: 'guest', IgnoreCase: true }] },
      },
      { Action: 'allow', HTTP: { PathPrefix: '/' } },
    ]
    await mesh.intend('api', { web: permissions })
    await eventually('the deny holds', async () => (await api('/admin')).status === 403)
    const spellings = [
      '//admin',
      '/x%2F..%2Fadmin',
      '/x/../admin',
      '/%61dmin',
      '/x/%2e%2e/admin',
      '/%2fadmin',
      '/x/..;/admin',
      '/;x/admin',
      '/x\\..\\admin',
      '/./admin?x',
    ]
    const answers = await Promise.all(spellings.map((path) => api(path)))
    expect(spellings.filter((_, at) => answers[at]?.status !== 403)).toEqual([])
    expect((await api('/', { 'x-role': 'a GUEST' })).status).toBe(403)
    expect((await api('/queues/%2F//jobs?to=/../admin')).headers['seen-url']).toBe(
      '/queues/%2F//jobs?to=/../admin',
    )
  })

  test('a pooled connection follows its port to another upstream, until that is denied or removed', async () => {
    const agent = new Agent({ keepAlive: true })
    const pooled = (): Promise<Answer> => call({ host, port: 9010, agent })
    const callTo = (...names: string[]): Promise<void> =>
      mesh.sidecar('job', 'job', 21010, {
        LocalServicePort: 8001,
        Upstreams: names.map((name) => mesh.upstream(name, 9010)),
      })
    await mesh.write(
      { Kind: 'service-defaults', Name: 'next', Protocol: 'http' },
      { Kind: 'service-resolver', Name: 'next', Redirect: { Service: 'api', ServiceSubset: 'v2' } },
    )
    await Promise.all([callTo('api'), mesh.intend('api', { web: 'allow', job: 'allow' })])
    // In a short drain, Envoy would soon close the connection, and hide what happens to it.
    const envoy = mesh.startEnvoy('job', 8502, 1_000_000)
    onTestFinished(async () => {
      agent.destroy()
      mesh.envoys.delete('job')
      await Promise.all([envoy.kill(), mesh.remove('service-resolver', 'next')])
    })
    await eventually('v1 answers', async () => (await pooled()).body === 'v1')
    const statuses = new Set<number>()
    await callTo('next')
    await eventually('the old cluster is gone', async () => {
      statuses.add((await pooled()).status)
      return (await mesh.stat('job', 'cluster_manager.cluster_removed')) > 0
    })
    expect([[...statuses], (await pooled()).body]).toEqual([[200], 'v2'])
    await mesh.intend('api', { web: 'allow' })
    await eventually('it is denied', async () => (await pooled()).status === 403)
    await callTo()
    await eventually('it leads nowhere', async () => (await pooled()).status === 503)
  })

  test('a router sends some requests elsewhere, and changes them', async () => {
    const Destination = {
      ServiceSubset: 'v2',
      PrefixRewrite: '/',
      RequestTimeout: '1m',
      NumRetries: 1,
      RetryOn: ['reset'],
      RequestHeaders: { Set: { share: '100% %PROTOCOL%' } },
    }
    await mesh.write({
      Kind: 'service-router',
      Name: 'api',
      Routes: [{ Match: { HTTP: { PathPrefix: '/new/' } }, Destination }],
    })
    await answersFrom('v2', '/new/cart')
    expect(await api('/new/cart')).toMatchObject({
      headers: { 'seen-url': '/cart' },
      seenHeaders: { share: '100% HTTP/1.1' },
    })
    expect((await api('/cart')).body).toBe('v1')
    await mesh.remove('service-router', 'api')
    await answersFrom('v1', '/new/cart')
  })

  test('a splitter divides 90 to 10', async () => {
    await mesh.write({
      Kind: 'service-splitter',
      Name: 'api',
      Splits: [
        { Weight: 90, ServiceSubset: 'v1' },
        { Weight: 10, ServiceSubset: 'v2' },
      ],
    })
    await answersFrom('v2')
    let second = 0
    for (let count = 0; count < 600; count++) if ((await api()).body === 'v2') second++
    // 60 are expected, and the bounds are five standard deviations away.
    expect(second).toBeGreaterThan(22)
    expect(second).toBeLessThan(98)
    await mesh.remove('service-splitter', 'api')
  })

  test('a failover comes, takes over, hands back and goes', async () => {
    const LoadBalancer = {
      Policy: 'ring_hash',
      RingHashConfig: { MinimumRingSize: 16 },
      HashPolicies: [{ Field: 'cookie', FieldValue: 'id', CookieConfig: { TTL: '1h' } }],
    }
    await mesh.write({ ...resolver, Failover: { v1: { ServiceSubset: 'v2' } }, LoadBalancer })
    await eventually('Envoy sets the cookie', async () => (await api()).headers['set-cookie'])
    await mesh.setHealth('api-1', 'fail')
    await answersFrom('v2')
    await mesh.setHealth('api-1', 'pass')
    await answersFrom('v1')
    await mesh.write(resolver)
    await eventually(
      'the failover is gone',
      async () => !(await mesh.envoys.get('web')?.admin('/clusters'))?.includes('failover'),
    )
  })

  test('a new root closes no connection', async () => {
    await rotated()
    expect(await greetingFor('newcomer')).toBe('db')
  })

  test('calls go on while the agent is down, and changes arrive after its restart', async () => {
    await mesh.agent.kill()
    expect(await traffic.takeFailures()).toEqual([])
    await mesh.start()
    await mesh.write({ ...resolver, DefaultSubset: 'v2' })
    await answersFrom('v2')
    await mesh.intend('db', { web: 'allow' })
    await eventually('the new intention holds', async () => (await greetingFor('newcomer')) === 'closed')
  })

  test('a route that is held back stays so after a restart of the agent', async () => {
    const isHeldBack = async (): Promise<boolean> =>
      JSON.stringify(await mesh.agent.get('/v1/agent/connect/xds')).includes(
        'its new route cannot be followed',
      )
    await mesh.write({ Kind: 'service-resolver', Name: 'api', Redirect: { Datacenter: 'nowhere' } })
    await eventually('the redirect is held back', isHeldBack)
    await eventually('it is saved', () =>
      readdirSync(join(mesh.folder, 'data/proxy-chains')).some((name) => name.endsWith('.json')),
    )
    await mesh.agent.kill()
    await mesh.start()
    await eventually('it is held back again', isHeldBack)
    expect(await api()).toMatchObject({ status: 200, body: 'v2' })
    await mesh.write(resolver)
    await answersFrom('v1')
  })

  test('a denied caller gets nothing while the protocol changes', async () => {
    const seen = new Set<string>()
    const tryAll = async (): Promise<void> => {
      const line = await dialAs('stranger', 21003)
      seen.add(await line.ask('GET / HTTP/1.1\r\nHost: web\r\n\r\n').then((answer) => answer.slice(0, 12)))
      line.close()
    }
    for (const [Protocol, answer] of [
      ['tcp', 'closed'],
      ['http', 'HTTP/1.1 403'],
    ] as const) {
      await mesh.write({ Kind: 'service-defaults', Name: 'web', Protocol })
      seen.delete(answer)
      await eventually(`${Protocol} is guarded`, () => tryAll().then(() => seen.has(answer)))
      expect([...seen].filter((each) => each !== 'closed' && each !== 'HTTP/1.1 403')).toEqual([])
    }
  })

  test('requests are logged', async () => {
    await eventually('the log has a denied request', () =>
      readFileSync(join(mesh.folder, 'access.log'), 'utf8').includes('rbac_access_denied'),
    )
  })
})
