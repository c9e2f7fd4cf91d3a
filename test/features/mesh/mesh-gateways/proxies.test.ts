/** From the answers of an agent to the endpoints of callers, and to the resources of a gateway. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { envoyResources, loadGatewayResources } from '../../../../src/features/mesh/envoy/resources.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { planOf } from '../../../../src/features/mesh/proxy/plan.ts'
import { untilTurn } from '../../../../src/features/mesh/watch/derive.ts'
import { createMeshWatch, loadGatewayReader } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type {
  MeshWatch,
  ProxyState,
  SidecarState,
  UpstreamState,
} from '../../../../src/features/mesh/watch/proxy-state.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import { loadingIn } from '../../../../src/features/mesh/xds/loading.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { chainJson, FakeAgent, rowJson, trustDomain } from '../watch/fake-agent.ts'

await Promise.all([loadGatewayReader('mesh-gateway'), loadGatewayResources('mesh-gateway')])

let agent: FakeAgent
let watch: MeshWatch
let cancellation: Cancellation

const paths = {
  modes: '/v1/connect/mesh-gateway-modes',
  near: '/v1/internal/mesh/gateways',
  far: '/v1/internal/mesh/gateways?dc=dc2',
  instances: '/v1/health/connect/db?dc=dc2',
}

function register(Kind: string, Proxy?: object): void {
  const place = { Datacenter: 'dc1', Address: '10.0.0.1', Port: 8443 }
  agent.set('/v1/agent/service/proxy', { ID: 'proxy', Service: 'proxy', Kind, ...place, Proxy })
}

/** `db` in dc2, with the mode of its entries and that of the upstream. */
function setModes(ofEntries: string, ofUpstream = ''): void {
  const json = chainJson('db', { service: 'db', datacenter: 'dc2' }) as {
    Chain: { Protocol: string; Targets: Record<string, object> }
  }
  json.Chain.Protocol = 'http'
  for (const each of Object.values(json.Chain.Targets))
    Object.assign(each, { MeshGateway: { Mode: ofEntries } })
  for (const query of ['', '?compile-dc=dc2']) agent.set(`/v1/discovery-chain/db${query}`, json)
  const MeshGateway = { Mode: ofUpstream }
  const Upstreams = [{ DestinationName: 'db', Datacenter: 'dc2', LocalBindPort: 9000, MeshGateway }]
  register('connect-proxy', { DestinationServiceName: 'web', LocalServicePort: 80, Upstreams })
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate).then(untilTurn)
}

/** Returns the function that gives the newest value. */
function newestOf<T>(values: AsyncIterable<unknown>): () => Promise<T> {
  let newest: unknown
  void (async () => {
    for await (const value of values) newest = value
  })()
  return () => settle().then(() => newest as T)
}

const follow = <T = SidecarState>(): (() => Promise<T>) =>
  newestOf<T>(watch.watchProxy({ proxy: 'proxy', token: undefined, cancellation }))

const calledBy = (upstream: UpstreamState | undefined): string[] =>
  [...(upstream?.targets.values() ?? [])].flatMap(({ endpoints }) =>
    endpoints.flatMap(({ address, port, isHealthy }) => (isHealthy ? `${address}:${port}` : [])),
  )
const called = ({ upstreams }: SidecarState): string[] => calledBy(upstreams[0]?.state)

/** As text, by type and name. Every resource must encode. */
function resourcesOf(state: ProxyState): Record<string, string> {
  const all = envoyResources(state)
  for (const each of all) encodeResource(each)
  const short = (text: string): string => text.replaceAll(`.internal.${trustDomain}`, '')
  return Object.fromEntries(
    all.map(({ type, name, json }) => [short(`${type} ${name}`), short(JSON.stringify(json))]),
  )
}

beforeEach(() => {
  agent = new FakeAgent()
  cancellation = new Cancellation()
  watch = createMeshWatch({ handler: agent.handler, log: silentLogger, clock: new ManualClock() })
  agent.set('/v1/agent/connect/ca/roots', { TrustDomain: trustDomain, Roots: [{ ID: 'a' }] })
  for (const entry of ['mesh/mesh', 'proxy-defaults/global'])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  agent.set('/v1/agent/connect/ca/leaf/web', { Service: 'web' })
  const headers = { [defaultPolicyHeader]: 'allow' }
  agent.set('/v1/connect/intentions/match?by=destination&name=web', { web: [] }, { headers })
  agent.set(paths.modes, { Enabled: true })
  agent.set(paths.near, [rowJson(1)])
  agent.set(paths.far, [rowJson(2)])
  agent.set(paths.instances, [rowJson(3)])
})

afterEach(async () => {
  cancellation.cancel()
  await settle()
})

test.each([
  ['', '', '192.0.2.1:3'],
  ['remote', '', '192.0.2.1:2'],
  ['local', '', '10.0.0.1:1'],
  ['', 'local', '10.0.0.1:1'],
  ['local', 'remote', '192.0.2.1:2'],
  ['local', 'none', '192.0.2.1:3'],
])('with the mode %j in entries and %j in the upstream, calls go to %s', async (ofEntries, own, address) => {
  setModes(ofEntries, own)
  const state = await follow()()
  expect(called(state)).toEqual([address])
  expect(planOf(state).upstreams).toMatchObject([
    { refusal: undefined, targets: [{ sni: `db.default.dc2.internal.${trustDomain}` }] },
  ])
})

test('a caller without a mode asks nothing about gateways', async () => {
  setModes('')
  await follow()()
  expect(agent.asked.filter((target) => target.includes('gateway'))).toEqual([])
})

test.each(['near', 'far', 'instances'] as const)(
  'no call is made while no hop of %s is healthy',
  async (hop) => {
    setModes('local')
    const newest = follow()
    for (const rows of [[rowJson(9, 'critical')], []]) {
      agent.set(paths[hop], rows)
      expect(called(await newest())).toEqual([])
      agent.set(paths[hop], [rowJson(1)])
      expect(called(await newest())).toEqual(['10.0.0.1:1'])
    }
  },
)

test('gateways that cannot be found are not gone around', async () => {
  setModes('')
  const newest = follow()
  expect(called(await newest())).toEqual(['192.0.2.1:3'])
  agent.set(paths.far, [])
  setModes('remote')
  expect(called(await newest())).toEqual([])
})

test('until the modes are on, Envoy calls directly under the same name, and the built-in proxy refuses', async () => {
  agent.set(paths.modes, { Enabled: false })
  setModes('', 'local')
  const newest = follow()
  const state = await newest()
  expect(called(state)).toEqual(['192.0.2.1:3'])
  expect(resourcesOf(state)['cluster db.default.dc2']).not.toContain('max_connection_duration')
  expect(planOf(state).upstreams[0]?.refusal).toContain('not enabled')
  agent.set(paths.modes, { Enabled: true })
  const after = await newest()
  expect(called(after)).toEqual(['10.0.0.1:1'])
  expect(resourcesOf(after)['cluster local~db.default.dc2']).toContain('"max_connection_duration":"30s"')
})

test('a caller without a proxy gets no endpoints behind gateways', async () => {
  setModes('remote')
  const request = { name: 'db', instances: 'connect', token: undefined, cancellation } as const
  const { targets } = await newestOf<UpstreamState>(watch.watchUpstream(request))()
  expect([...targets.values()]).toMatchObject([{ gatewayMode: 'remote', endpoints: [] }])
})

test('a gateway has a cluster for each server name, no leaf, and listeners that services do not change', async () => {
  register('mesh-gateway')
  agent.set('/v1/catalog/datacenters', ['dc1', 'dc2'])
  agent.set('/v1/internal/mesh/services', ['Shop'])
  const resolver = { Name: 'shop', DefaultSubset: 'new', Subsets: { new: { Filter: 'Service.Port==5' } } }
  agent.set('/v1/config/service-resolver', [{ Kind: 'service-resolver', ...resolver }])
  agent.set('/v1/health/connect/Shop', [rowJson(4), rowJson(5)])
  agent.set('/v1/health/connect/Shop?filter=Service.Port==5', [rowJson(5)])
  const newest = follow<ProxyState>()
  const built = resourcesOf(await newest())
  const portsOf = (name: string): string[] =>
    built[`endpoints ${name}`]?.match(/(?<="port_value":)\d+/g) ?? []
  expect(['shop.default.dc1', 'new.shop.default.dc1', 'dc2'].map(portsOf)).toEqual([['5'], ['5'], ['2']])
  expect(built['endpoints dc2']).toContain('192.0.2.1')
  const listener = built['listener default:10.0.0.1:8443']
  expect(listener?.match(/(?<="server_names":\[")[^"]+/g)).toEqual(['*.default.dc1', '*.dc2'])
  expect(Object.values(built).join()).not.toMatch(/transport_socket|private_key/)
  agent.set('/v1/internal/mesh/services', [])
  const after = resourcesOf(await newest())
  expect(after['listener default:10.0.0.1:8443']).toBe(listener)
  expect(Object.keys(after).filter((key) => key.startsWith('cluster'))).toEqual(['cluster dc2'])
})

function followGateway(datacenters: readonly string[]): () => Promise<ProxyState> {
  register('mesh-gateway')
  agent.set('/v1/catalog/datacenters', datacenters)
  for (const path of ['/v1/internal/mesh/services', '/v1/config/service-resolver']) agent.set(path, [])
  return follow<ProxyState>()
}

test('a gateway keeps a datacenter that a starting server does not list, until that has no gateways', async () => {
  const newest = followGateway(['dc1', 'dc2'])
  const before = resourcesOf(await newest())
  agent.set('/v1/catalog/datacenters', ['dc1'])
  expect(resourcesOf(await newest())).toEqual(before)
  agent.set(paths.far, [])
  expect(resourcesOf(await newest())['endpoints dc2']).not.toContain('192.0.2.1')
  agent.set('/v1/internal/mesh/services', ['db'])
  expect(resourcesOf(await newest())).not.toHaveProperty(['cluster dc2'])
})

test('after a restart, a gateway drops the instances of a service that is known to have none', async () => {
  const newest = followGateway(['dc1'])
  agent.set('/v1/health/connect/db', [])
  agent.set('/v1/internal/mesh/services', ['db'])
  const state = await newest()
  expect(resourcesOf(state)).toHaveProperty(['endpoints db.default.dc1'])
  expect(loadingIn(state)('endpoints', `db.default.dc1.internal.${trustDomain}`)).toBe(false)
})

test('an Envoy keeps its way to other datacenters until its restarted agent knows one', async () => {
  const newest = followGateway(['dc1'])
  const state = await newest()
  const isLoading = loadingIn(state)
  expect([state.isPartial, state.problems]).toEqual([true, []])
  expect(isLoading('listener', 'default:10.0.0.1:8443')).toBe(true)
  expect(isLoading('cluster', `dc2.internal.${trustDomain}`)).toBe(true)
  expect(isLoading('listener', 'default:10.0.0.1:443')).toBe(false)
  expect(isLoading('cluster', `gone.default.dc1.internal.${trustDomain}`)).toBe(false)
  agent.set('/v1/catalog/datacenters', ['dc1', 'dc2'])
  expect((await newest()).isPartial).toBe(false)
})
