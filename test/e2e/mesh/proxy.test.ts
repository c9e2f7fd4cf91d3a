/** `connect proxy` with real agents: three servers, and a client agent with the sidecars of `web` and `db`. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, type ConnectionOptions } from 'node:tls'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { call, closed, EchoService, exchange, openCall } from '../../support/tcp-service.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const cluster = new TestCluster(await claimNet())
const agent = cluster.client(4, 'host')
const { host } = agent
const folder = mkdtempSync(join(tmpdir(), 'proconsul-proxy-'))
const services = { v1: new EchoService('v1'), v2: new EchoService('v2') }
const upstream = { host, port: 9191 }
const proxies: ProxyProcess[] = []
let web: ProxyProcess
let db: ProxyProcess

function startProxy(...flags: string[]): ProxyProcess {
  const proxy = new ProxyProcess(host, flags)
  proxies.push(proxy)
  return proxy
}

function register(Name: string, Port: number, Proxy: object = {}): Promise<string> {
  const Checks = [{ TTL: '1h', Status: 'passing' }]
  const SidecarService = { Port: Port + 13_000, Checks, Proxy: { LocalServiceAddress: host, ...Proxy } }
  return agent.put('/v1/agent/service/register', { Name, Address: host, Port, Connect: { SidecarService } })
}

const allow = (...names: string[]): Promise<string> => {
  const Sources = [...names.map((Name) => ({ Name, Action: 'allow' })), { Name: '*', Action: 'deny' }]
  return agent.put('/v1/config', { Kind: 'service-intentions', Name: 'db', Sources })
}
const answers = (text: string, limitMs?: number): Promise<true> =>
  eventually(`the upstream answers ${text}`, async () => (await call(upstream)) === text, limitMs)

function showOutput(): void {
  console.log([cluster.output(), ...proxies.map(({ output }) => output)].join('\n---\n'))
}

/** Calls again and again while `work` runs, and keeps one connection open. No call may fail. */
async function underTraffic(work: () => Promise<unknown>): Promise<void> {
  const open = await openCall(upstream)
  const seen = new Set<string>()
  let isDone = false
  const traffic = eventually('the work is done', async () => {
    const isLast = isDone
    seen.add(await call(upstream))
    return isLast
  })
  await work().finally(() => (isDone = true))
  await traffic
  expect([...seen, await exchange(open)]).toEqual(['v1:hello', 'hello'])
}

beforeAll(async () => {
  await Promise.all([services.v1.listen({ host, port: 8001 }), services.v2.listen({ host, port: 8002 })])
  await cluster.start(agent)
  await eventually('the authority is ready', () => agent.get('/v1/agent/connect/ca/leaf/web'))
  await allow('web')
  await register('db', 8001)
  await register('web', 8000, {
    Upstreams: [{ DestinationName: 'db', LocalBindAddress: host, LocalBindPort: 9191 }],
  })
  db = startProxy('-sidecar-for=db')
  web = startProxy('-proxy-id=web-sidecar-proxy', `-metrics-addr=${host}:9102`)
  await answers('v1:hello', 60_000).catch((error: unknown) => {
    showOutput()
    throw error
  })
})

beforeEach(() => {
  onTestFailed(showOutput)
})

afterAll(async () => {
  await Promise.all([cluster.stop(), ...proxies.map((proxy) => proxy.kill())])
  for (const service of Object.values(services)) service.close()
  rmSync(folder, { recursive: true })
})

test("a caller without a certificate, with another authority's or with another service's never reaches the application", async () => {
  const leafOf = async (name: string) => {
    const leaf = await agent.get<Record<string, string>>(`/v1/agent/connect/ca/leaf/${name}`)
    return { cert: leaf.CertPEM, key: leaf.PrivateKeyPEM, uri: leaf.ServiceURI }
  }
  const ask = (own: ConnectionOptions): Promise<string> =>
    exchange(connect({ host, port: 21_001, rejectUnauthorized: false, ...own }))
  const real = await leafOf('web')
  const forged = new OpensslAuthority(folder).issue('web', { names: `URI:${real.uri}` })
  const before = services.v1.reached
  for (const own of [
    {},
    { cert: readFileSync(forged.cert), key: readFileSync(forged.key) },
    await leafOf('other'),
  ]) {
    expect(await ask(own)).not.toContain('v1:')
  }
  expect([await ask(real), services.v1.reached]).toEqual(['v1:hello', before + 1])
  await db.logs('source=other reason="the intention * => db denies it"')
})

test('a new intention closes an open connection', async () => {
  const open = await openCall(upstream)
  await allow()
  await closed(open)
  await db.logs('closed a connection that is no longer allowed')
  await allow('web')
  await answers('v1:hello')
  const metrics = await (await fetch(`http://${host}:9102/metrics`)).text()
  expect(metrics).toMatch(/^proconsul_proxy_healthy_instances\{service="web",upstream="db",.*\} 1$/m)
})

test('a resolver leads to a proxy that registered itself, which drains and leaves at SIGTERM', async () => {
  const next = startProxy('-service=next', `-listen=${host}:21002`, `-service-addr=${host}:8002`, '-register')
  await next.logs('registered the proxy')
  const Failover = { '*': { Service: 'next' } }
  const Subsets = { none: { Filter: 'Service.Meta.version == none' } }
  await agent.put('/v1/config', {
    Kind: 'service-resolver',
    Name: 'db',
    DefaultSubset: 'none',
    Subsets,
    Failover,
  })
  await answers('v2:hello')
  const open = await openCall(upstream)
  void next.kill('SIGTERM')
  await next.logs('draining')
  expect(await exchange(open)).toBe('hello')
  expect(await next.ended).toBe(0)
  expect(await agent.get('/v1/agent/services')).not.toHaveProperty('next-proxy')
  await agent.api.request('DELETE', '/v1/config/service-resolver/db')
  await answers('v1:hello')
})

test('an unknown instance is refused with the reason', async () => {
  const outcome = await run(['connect', 'proxy', `-http-addr=${host}:8500`, '-sidecar-for=nobody'])
  expect(outcome).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('No sidecar proxy registered for nobody'),
  })
})

test('no call fails through a root rotation, a killed leader, and the renewals that follow', async () => {
  const leader = await cluster.leader()
  await underTraffic(async () => {
    const Config = { PrivateKeyType: 'ec', PrivateKeyBits: 384 }
    await agent.put('/v1/connect/ca/configuration', { Provider: 'consul', Config })
    await leader.kill()
    await Promise.all([web, db].map((proxy) => proxy.logs('using a certificate', 2)))
    await cluster.leader(cluster.servers.filter((server) => server !== leader))
  })
})

test('no call fails without servers, and then without the agent', async () => {
  await underTraffic(async () => {
    await Promise.all(cluster.servers.map((server) => server.kill()))
    await agent.kill()
    await Promise.all([web, db].map((proxy) => proxy.logs('no answer from an agent')))
  })
})
