/** Both gateways with real Envoy, one behind the other. During every test, calls flow that must not fail. */
import { createServer as createHttpsServer, request as httpsRequest, type RequestOptions } from 'node:https'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { findProgram } from '../../support/find-program.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import {
  call,
  describing,
  EnvoyMesh,
  greetingOf,
  httpApplication,
  Line,
  succeeded,
  tcpApplication,
  Traffic,
  type Answer,
} from './envoy-mesh.ts'

describe.skipIf(!findProgram('envoy'))('gateways with Envoy', () => {
  let mesh: EnvoyMesh
  let host: string
  let steady: Line
  let rotated: () => Promise<boolean>
  let linked: object[]
  const traffic = new Traffic()
  const enter = (name: string, path = '/'): Promise<Answer> =>
    call({ host, port: 8080, path, headers: { host: name }, agent: traffic.pool })
  const answers = (name: string, body: string): Promise<boolean> =>
    eventually(`${name} answers ${body}`, async () => (await enter(name)).body === body)
  const link = (...Services: object[]): Promise<void> =>
    mesh.write({ Kind: 'terminating-gateway', Name: 'exit', Services })

  const listen = (tcpService: string): Promise<void> =>
    mesh.write({
      Kind: 'ingress-gateway',
      Name: 'door',
      Defaults: { MaxConnections: 500, PassiveHealthCheck: { Interval: '5s', MaxFailures: 9 } },
      Listeners: [
        { Port: 8080, Protocol: 'http', Services: [{ Name: '*' }, { Name: 'pay' }, { Name: 'stock' }] },
        {
          Port: 8443,
          Protocol: 'http',
          TLS: {
            Enabled: true,
            TLSMinVersion: 'TLSv1_2',
            CipherSuites: ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'],
          },
          Services: [{ Name: 'shop', Hosts: ['shop.example.com'], RequestHeaders: { Add: { via: 'door' } } }],
        },
        { Port: 2525, Protocol: 'tcp', Services: [{ Name: 'mail' }] },
        { Port: 2526, Protocol: 'tcp', Services: [{ Name: tcpService }] },
      ],
    })

  beforeAll(async () => {
    mesh = new EnvoyMesh(await claimNet())
    host = mesh.host
    const authority = new OpensslAuthority(join(mesh.folder, 'outside'))
    const own = authority.issue('pay', { names: 'DNS:pay.example.com' })
    const client = authority.issue('exit')
    const tls = {
      cert: readFileSync(own.cert),
      key: readFileSync(own.key),
      ca: authority.pem,
      requestCert: true,
    }
    // The only host name that resolves everywhere is `localhost`.
    const pay = createHttpsServer(tls, describing('pay'))
    await Promise.all([
      mesh.start(),
      mesh.serve(httpApplication('shop'), 8001),
      mesh.serve(httpApplication('old'), 8002),
      mesh.serve(httpApplication('new'), 8003),
      mesh.serve(tcpApplication('mail'), 8004),
      mesh.serve(tcpApplication('news'), 8005),
      mesh.serve(pay, { host: '127.0.0.1', port: 0 }),
    ])
    await mesh.write(
      { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } },
      ...['mail', 'news'].map((Name) => ({ Kind: 'service-defaults', Name, Protocol: 'tcp' })),
    )
    await mesh.intend('*', { door: 'allow' })
    await Promise.all([
      mesh.register('shop', { Port: 8001 }),
      mesh.sidecar('shop-proxy', 'shop', 21000, { LocalServicePort: 8001 }),
      mesh.register('stock-1', { Name: 'stock', Port: 8002, Tags: ['old'] }),
      mesh.register('stock-2', { Name: 'stock', Port: 8003, Tags: ['new'] }),
      mesh.register('mail', { Port: 8004 }),
      mesh.register('news', { Port: 8005 }),
      mesh.register('pay', { Address: 'localhost', Port: (pay.address() as { port: number }).port }),
      mesh.register('door', { Kind: 'ingress-gateway' }),
      mesh.register('exit', { Kind: 'terminating-gateway', Port: 21001, Tags: ['old', 'new'] }),
    ])
    const files = { CAFile: authority.file, CertFile: client.cert, KeyFile: client.key }
    linked = [
      { Name: 'pay', SNI: 'pay.example.com', ...files },
      { Name: 'stock' },
      { Name: 'mail' },
      { Name: 'news' },
    ]
    await Promise.all([link(...linked), listen('news')])
    await mesh.startEnvoys('door', 'exit', 'shop-proxy')
    await answers('shop.ingress.consul', 'shop')
    await eventually('mail greets', async () => (await greetingOf({ host, port: 2525 })) === 'mail')
    steady = new Line({ host, port: 2525 })
    await steady.read()
    traffic.start({
      sidecar: () => enter('shop.ingress.consul').then(succeeded),
      'new connection': () => greetingOf({ host, port: 2525 }).then((seen) => seen === 'mail' || seen),
      'open connection': () => steady.ask('ping').then((seen) => seen === 'ping' || seen),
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

  test('a wildcard serves the services that speak HTTP, by their host', async () => {
    expect((await enter('shop.ingress.dc1.consul:8080')).body).toBe('shop')
    expect([(await enter('mail.ingress.consul')).status, (await enter('example.com')).status]).toEqual([
      404, 404,
    ])
  })

  test('a route gives away no other path of its service', async () => {
    const route = (PathPrefix: string, PrefixRewrite: string): object => ({
      Match: { HTTP: { PathPrefix } },
      Destination: { Service: 'stock', PrefixRewrite },
    })
    const Routes = [route('/open/', ''), route('/static', '/public/')]
    await mesh.write({ Kind: 'service-router', Name: 'shop', Routes })
    const answerTo = async (path: string): Promise<string> => (await enter('shop.ingress.consul', path)).body
    await eventually('stock answers', async () => /^(?:old|new)$/.test(await answerTo('/static/a')))
    for (const path of ['/open/../admin', '/open/%2e%2e/admin', '/static../admin', '/static%2e%2e/admin'])
      expect(await answerTo(path), path).toBe('shop')
    await mesh.remove('service-router', 'shop')
  })

  test('a listener with TLS shows a certificate of the mesh for its hosts', async () => {
    const { Roots } = await mesh.agent.get<{ Roots: { RootCert: string }[] }>('/v1/connect/ca/roots')
    const options: RequestOptions = {
      host,
      port: 8443,
      headers: { host: 'shop.example.com:8443' },
      ca: Roots.map((root) => root.RootCert),
    }
    expect(await call(options, httpsRequest)).toMatchObject({ body: 'shop', seenHeaders: { via: 'door' } })
  })

  test('a service outside is called by its host name, with TLS and a client certificate', async () => {
    await answers('pay.ingress.consul', 'pay')
    expect((await enter('pay.ingress.consul')).seenHeaders['host']).toMatch(/^localhost/)
  })

  test('a service outside with the certificate of another name is not called', async () => {
    await link({ ...linked[0], SNI: 'bank.example.com' }, ...linked.slice(1))
    await eventually('the call fails', async () => (await enter('pay.ingress.consul')).status === 503)
    await link(...linked)
    await answers('pay.ingress.consul', 'pay')
  })

  test('subsets of a service outside have their own instances', async () => {
    const Subsets = { old: { Filter: '"old" in Service.Tags' }, new: { Filter: '"new" in Service.Tags' } }
    for (const DefaultSubset of ['old', 'new']) {
      await mesh.write({ Kind: 'service-resolver', Name: 'stock', Subsets, DefaultSubset })
      await eventually(`only ${DefaultSubset} answers`, async () => {
        const all = await Promise.all(Array.from({ length: 8 }, () => enter('stock.ingress.consul')))
        return all.every(({ body }) => body === DefaultSubset)
      })
    }
  })

  test('the terminating gateway enforces the intentions of each service', async () => {
    const line = new Line({ host, port: 2526 })
    expect(await line.read()).toBe('news')
    await mesh.intend('news', { door: 'deny' })
    await mesh.intend('pay', { door: [{ Action: 'allow', HTTP: { PathExact: '/charge' } }] })
    await eventually('the open connection ends', async () => (await line.ask('ping')) === 'closed')
    await eventually(
      'new ones are refused',
      async () => (await greetingOf({ host, port: 2526 })) === 'closed',
    )
    await eventually('other paths are denied', async () => (await enter('pay.ingress.consul')).status === 403)
    expect((await enter('pay.ingress.consul', '/charge')).body).toBe('pay')
  })

  test('a port gets another service, and a service leaves the gateway', async () => {
    await listen('mail')
    await eventually(
      'the port leads to mail',
      async () => (await greetingOf({ host, port: 2526 })) === 'mail',
    )
    await link(...linked.slice(0, 3))
    await eventually(
      'news is gone',
      async () => !(await mesh.envoys.get('exit')?.admin('/clusters'))?.includes('news'),
    )
  })

  test('a new root closes no connection', async () => {
    await rotated()
    expect((await enter('pay.ingress.consul', '/charge')).body).toBe('pay')
  })
})
