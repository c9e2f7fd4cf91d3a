import { afterEach, beforeEach, expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { untilTurn } from '../../../../src/features/mesh/watch/derive.ts'
import { timeoutMs } from '../../../../src/features/mesh/watch/answers.ts'
import { createMeshWatch, loadGatewayReader } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type {
  ApiGatewayState,
  IngressState,
  MeshWatch,
  SidecarState,
  TerminatingState,
  UpstreamState,
} from '../../../../src/features/mesh/watch/proxy-state.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { chainJson, FakeAgent, rowJson, trustDomain } from './fake-agent.ts'

let agent: FakeAgent
let clock: ManualClock
let watch: MeshWatch
let cancellation: Cancellation
let warnings: string[]

const matchOf = (name: string): string => `/v1/connect/intentions/match?by=destination&name=${name}`
const setIntentions = (name: string, ...sources: string[]): void => {
  const list = sources.map((SourceName) => ({ SourceName, DestinationName: name, Action: 'deny' }))
  agent.set(matchOf(name), { [name]: list }, { headers: { [defaultPolicyHeader]: 'allow' } })
}
const setLeaf = (name: string, query = ''): void =>
  agent.set(`/v1/agent/connect/ca/leaf/${name}${query}`, { Service: name, CertPEM: `${name}${query}` })
const setAbsent = (entry: string): void => agent.set(`/v1/config/${entry}`, '', { status: 404 })

function register(ID: string, Kind: string, Proxy?: object): void {
  agent.set(`/v1/agent/service/${ID}`, {
    ID,
    Service: ID,
    Kind,
    Datacenter: 'dc1',
    Address: '',
    Port: 1,
    Proxy,
  })
}

function setSidecar(id: string, ...upstreams: readonly (string | object)[]): void {
  const Upstreams = upstreams.map((each) =>
    typeof each === 'string' ? { DestinationName: each, LocalBindPort: 9000 + each.length } : each,
  )
  register(id, 'connect-proxy', { DestinationServiceName: 'web', Upstreams })
}

function setService(name: string, ...ports: number[]): void {
  agent.set(`/v1/discovery-chain/${name}`, chainJson(name, { service: name }))
  agent.set(
    `/v1/health/connect/${name}`,
    ports.map((port) => rowJson(port)),
  )
}

/** The fake agent answers in the next turn, and no state needs more than a few requests in a row. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 12; turn++) await new Promise(setImmediate).then(untilTurn)
}

async function pass(ms: number): Promise<void> {
  await settle()
  for (let passed = 0; passed < ms; passed += 500) {
    clock.advance(500)
    await settle()
  }
}

function collect<T>(values: AsyncIterable<unknown>) {
  const seen = { all: [] as T[], error: undefined as unknown, last: () => seen.all.at(-1) as T }
  const run = async (): Promise<void> => {
    for await (const value of values) seen.all.push(value as T)
  }
  run().catch((error: unknown) => (seen.error = error))
  return seen
}

async function follow<T = SidecarState>(proxy = 'proxy', token = 'secret') {
  const seen = collect<T>(watch.watchProxy({ proxy, token, cancellation }))
  await settle()
  return seen
}

const portsOf = (state: UpstreamState | undefined): number[][] =>
  [...(state?.targets.values() ?? [])].map(({ endpoints }) => endpoints.map(({ port }) => port))
const namesOf = ({ upstreams }: SidecarState): string[] => upstreams.map(({ state }) => state.name)

beforeEach(() => {
  agent = new FakeAgent()
  clock = new ManualClock()
  cancellation = new Cancellation()
  warnings = []
  const log = { ...silentLogger, warn: (sentence: string) => void warnings.push(sentence) }
  watch = createMeshWatch({ handler: agent.handler, log, clock })
  agent.set('/v1/agent/connect/ca/roots', { TrustDomain: trustDomain, Roots: [{ ID: 'a' }] })
  for (const entry of ['mesh/mesh', 'proxy-defaults/global']) setAbsent(entry)
  setLeaf('web')
  setIntentions('web')
  setService('db', 1)
  setSidecar('proxy', 'db')
})

afterEach(async () => {
  cancellation.cancel()
  await settle()
  expect({ queries: agent.open, timers: clock.pending }).toEqual({ queries: 0, timers: 0 })
})

test('nothing is yielded before the intentions are known, however long that takes', async () => {
  agent.set(matchOf('web'), 'no leader', { status: 500 })
  const seen = await follow()
  await pass(2 * timeoutMs)
  expect(seen.all).toEqual([])
  setIntentions('web', 'thief')
  await pass(3_000)
  expect(seen.all).toMatchObject([{ intentions: { list: [{ sourceName: 'thief' }], defaultAllow: true } }])
  expect([...(seen.last().upstreams[0]?.state.targets.values() ?? [])]).toMatchObject([
    { identities: [`spiffe://${trustDomain}/ns/default/dc/dc1/svc/db`], endpoints: [{ port: 1, weight: 3 }] },
  ])
})

test('what did not change keeps its identity, and an equal answer yields nothing', async () => {
  setService('cache', 2)
  setSidecar('proxy', 'db', 'cache')
  const seen = await follow()
  const first = seen.last()
  setService('db', 1)
  await settle()
  expect(seen.all).toHaveLength(1)
  setService('db', 0, 1, 3)
  await settle()
  for (const key of ['registration', 'roots', 'leaf', 'intentions', 'problems'] as const) {
    expect(seen.last()[key]).toBe(first[key])
  }
  expect(portsOf(seen.last().upstreams[0]?.state)).toEqual([[1, 3]])
  expect(seen.last().upstreams[0]?.state.chain).toBe(first.upstreams[0]?.state.chain)
  setSidecar('proxy', 'cache')
  await settle()
  expect(seen.last().upstreams).toHaveLength(1)
  expect(seen.last().upstreams[0]).toBe(first.upstreams[1])
})

test('proxies with one token share queries and values, and those with another do not', async () => {
  const ids = Array.from({ length: 50 }, (_, at) => `proxy-${at}`)
  for (const id of ids) setSidecar(id, 'db')
  const all = await Promise.all(ids.map((id) => follow(id)))
  const other = await follow('proxy', 'another')
  agent.asked.length = 0
  agent.set('/v1/health/connect/db', [rowJson(2)])
  await settle()
  expect(agent.asked).toEqual(['/v1/health/connect/db', '/v1/health/connect/db'])
  const states = new Set(all.map((seen) => seen.last().upstreams[0]?.state))
  expect([...states].map(portsOf)).toEqual([[[2]]])
  expect(states.has(other.last().upstreams[0]?.state)).toBe(false)
})

test('other work runs while a change reaches many proxies', async () => {
  const events: string[] = []
  const consume = async (): Promise<void> => {
    for await (const state of watch.watchProxy({ proxy: 'proxy', token: 'secret', cancellation })) {
      if ((state as SidecarState).intentions.list.length === 0) continue
      if (events.push('proxy') === 1) setImmediate(() => events.push('other'))
      // Building and sending its configuration takes time.
      for (const endMs = performance.now() + 1; performance.now() < endMs;);
    }
  }
  for (let count = 0; count < 200; count++) void consume()
  await settle()
  setIntentions('web', 'thief')
  await settle()
  expect(events).toHaveLength(201)
  expect(events.indexOf('other')).toBeLessThan(150)
})

test('the last state stays through an outage, which is logged once', async () => {
  const seen = await follow()
  agent.setDown(true)
  await pass(4 * timeoutMs)
  expect([seen.all.length, seen.error, warnings.length]).toEqual([1, undefined, 1])
  agent.setDown(false)
  setService('db', 2)
  await pass(3_000)
  expect(portsOf(seen.last().upstreams[0]?.state)).toEqual([[2]])
})

test('an older answer of a server without a leader is ignored', async () => {
  setIntentions('web', 'thief')
  const seen = await follow()
  const headers = { 'X-Consul-Index': '1', 'X-Consul-Knownleader': 'false', [defaultPolicyHeader]: 'allow' }
  agent.set(matchOf('web'), { web: [] }, { headers })
  await settle()
  expect(seen.last().intentions.list).toHaveLength(1)
})

test('a new upstream appears with its endpoints, and does not delay an intention', async () => {
  const seen = await follow()
  agent.set('/v1/discovery-chain/cache', chainJson('cache', { service: 'cache' }))
  setSidecar('proxy', 'db', 'cache')
  setIntentions('web', 'thief')
  await settle()
  expect([namesOf(seen.last()), seen.last().intentions.list.length]).toEqual([['db'], 1])
  agent.set('/v1/health/connect/cache', [rowJson(2)])
  await settle()
  expect(portsOf(seen.last().upstreams[1]?.state)).toEqual([[2]])
})

test('a port that gets another destination is never without one', async () => {
  const seen = await follow()
  setService('mq', 2)
  setSidecar('proxy', 'mq')
  await settle()
  expect(seen.all.map((state) => state.upstreams.length)).not.toContain(0)
  expect(namesOf(seen.last())).toEqual(['mq'])
})

test('a redirect to a datacenter that does not answer leaves the old target, which is still followed', async () => {
  const seen = await follow()
  agent.set('/v1/discovery-chain/db', chainJson('db', { service: 'db', datacenter: 'dc2' }))
  await pass(timeoutMs)
  agent.set('/v1/health/connect/db', [rowJson(2)])
  await settle()
  expect(portsOf(seen.last().upstreams[0]?.state)).toEqual([[2]])
  expect(seen.last().problems).toEqual(['cannot read the instances of "db" in dc2: no answer'])
  expect(seen.last().heldBack).toEqual([
    { service: 'db', reason: expect.stringContaining('in dc2: no answer') },
  ])
  agent.set('/v1/health/connect/db?dc=dc2', [rowJson(3)])
  await settle()
  expect(seen.last().heldBack).toEqual([])
  const [target] = seen.last().upstreams[0]?.state.targets.values() ?? []
  expect([target?.endpoints, seen.last().problems]).toMatchObject([[{ address: '192.0.2.1', port: 3 }], []])
})

test('a failover datacenter that does not answer delays the first state only for a while', async () => {
  agent.set(
    '/v1/discovery-chain/db',
    chainJson('db', { service: 'db' }, { service: 'db', datacenter: 'dc2' }),
  )
  const seen = await follow()
  expect(seen.all).toEqual([])
  await pass(timeoutMs)
  expect(seen.all.map(({ upstreams }) => portsOf(upstreams[0]?.state))).toEqual([[[1], []]])
})

test('a state tells whether a whole upstream is late, or only its instances', async () => {
  agent.set('/v1/discovery-chain/db', chainJson('db', { service: 'db', datacenter: 'dc2' }))
  setSidecar('other', 'db', 'unanswered')
  const [one, other] = [await follow(), await follow('other')]
  await pass(timeoutMs)
  expect(one.last()).toMatchObject({ isPartial: true, lacksServices: false })
  expect(other.last()).toMatchObject({ isPartial: true, lacksServices: true })
})

test('a refused token ends the watch, but a refused upstream is only left out', async () => {
  const seen = await follow()
  agent.set('/v1/discovery-chain/db', 'Permission denied', { status: 403 })
  await settle()
  expect(seen.last()).toMatchObject({
    upstreams: [],
    problems: [expect.stringContaining('Permission denied')],
  })
  agent.set('/v1/agent/connect/ca/leaf/web', 'ACL not found', { status: 403 })
  await settle()
  expect(seen.error).toMatchObject({ reason: 'denied', message: expect.stringContaining('ACL not found') })
})

test.each(['/v1/discovery-chain/db', '/v1/health/connect/db'])(
  'a deleted token takes no upstream away, if %s learns of it first',
  async (path) => {
    const seen = await follow()
    agent.set(path, 'ACL not found', { status: 403 })
    await settle()
    expect([seen.all.length, seen.error]).toMatchObject([1, { reason: 'denied' }])
  },
)

test('a prepared query whose own token was deleted is only left out', async () => {
  setSidecar('proxy', 'db', { DestinationType: 'prepared_query', DestinationName: 'near', LocalBindPort: 1 })
  agent.set('/v1/query/near/execute?connect=true', 'ACL not found', { status: 403 })
  const seen = await follow()
  expect(seen.last()).toMatchObject({ problems: [expect.stringContaining('ACL not found')] })
})

test('each watch asks for the private key itself', async () => {
  await follow()
  agent.asked.length = 0
  await follow()
  expect(agent.asked).toEqual(['/v1/agent/connect/ca/leaf/web'])
})

test('a registration is awaited, and its end is reported', async () => {
  agent.set('/v1/agent/service/proxy', 'unknown', { status: 404 })
  const seen = await follow()
  expect([seen.all, seen.error]).toEqual([[], undefined])
  setSidecar('proxy')
  await pass(500)
  expect(seen.all).toHaveLength(1)
  agent.set('/v1/agent/service/proxy', 'unknown', { status: 404 })
  await settle()
  expect(seen.error).toMatchObject({ reason: 'deregistered' })
  register('plain', '')
  expect((await follow('plain')).error).toMatchObject({ reason: 'unsupported' })
})

test("without the header, the default policy is asked of Consul's agent", async () => {
  agent.set(matchOf('web'), { web: null })
  agent.set('/v1/agent/connect/authorize', { Authorized: true, Reason: 'Matched L4 intention: *' })
  const seen = await follow()
  expect(seen.all).toEqual([])
  agent.set('/v1/agent/connect/authorize', { Authorized: false, Reason: 'Default behavior' })
  await pass(500)
  expect(seen.last().intentions).toEqual({ list: [], defaultAllow: false })
})

test('a prepared query is polled, and its identity follows its result', async () => {
  const target = '/v1/query/near/execute?connect=true'
  agent.set(target, { Service: 'db', Datacenter: 'dc1', Nodes: [rowJson(1)] })
  setSidecar('proxy', { DestinationType: 'prepared_query', DestinationName: 'near', LocalBindPort: 1 })
  const seen = await follow()
  agent.set(target, { Service: 'db', Datacenter: 'dc2', Nodes: [rowJson(2)] })
  await pass(10_000)
  expect([...(seen.last().upstreams[0]?.state.targets.values() ?? [])]).toMatchObject([
    {
      sni: `near.default.dc1.query.${trustDomain}`,
      identities: [`spiffe://${trustDomain}/ns/default/dc/dc2/svc/db`],
      endpoints: [{ port: 2 }],
    },
  ])
})

test('an ingress gateway gets its hosts into its certificate, and a service together with its endpoints', async () => {
  const link = (Name: string): object => ({ Service: { Name }, Port: 80 })
  const Listeners = [{ Port: 80, Services: [{ Name: 'db', Hosts: ['db.example.com:80'] }] }]
  register('edge', 'ingress-gateway')
  agent.set('/v1/config/ingress-gateway/edge', { Kind: 'ingress-gateway', TLS: { Enabled: true }, Listeners })
  agent.set('/v1/catalog/gateway-services/edge', [link('db')])
  setLeaf('edge', '?dns-san=*.ingress.consul&dns-san=*.ingress.dc1.consul&dns-san=db.example.com')
  const seen = await follow<IngressState>('edge')
  setService('cache', 2)
  agent.set('/v1/catalog/gateway-services/edge', [link('cache')])
  await settle()
  const summary = seen.all.map(({ services, upstreams }) =>
    services.map(({ service }) => [service, portsOf(upstreams.get(service))]),
  )
  expect(summary).toEqual([[['db', [[1]]]], [['cache', [[2]]]]])
})

test('an ingress gateway that gets no certificate for a new host says so, and its old one is still renewed', async () => {
  const setHosts = (...Hosts: string[]): void =>
    agent.set('/v1/config/ingress-gateway/edge', {
      Kind: 'ingress-gateway',
      TLS: { Enabled: true },
      Listeners: [{ Port: 80, Services: [{ Name: 'db', Hosts }] }],
    })
  const names = '?dns-san=*.ingress.consul&dns-san=*.ingress.dc1.consul'
  register('edge', 'ingress-gateway')
  setHosts()
  agent.set('/v1/catalog/gateway-services/edge', [])
  setLeaf('edge', names)
  const seen = await follow<IngressState>('edge')
  agent.set(`/v1/agent/connect/ca/leaf/edge${names}&dns-san=new.example.com`, 'not that name', {
    status: 400,
  })
  setHosts('new.example.com')
  await settle()
  await pass(timeoutMs)
  agent.set(`/v1/agent/connect/ca/leaf/edge${names}`, { Service: 'edge', CertPEM: 'renewed' })
  await settle()
  expect(seen.last()).toMatchObject({
    leaf: { certPem: 'renewed' },
    heldBack: [{ service: 'edge', reason: expect.stringContaining('not that name') }],
  })
})

test('a terminating gateway has the subsets of its services without imports, and leaves out those that it may not stand for', async () => {
  register('exit', 'terminating-gateway')
  setAbsent('terminating-gateway/exit')
  agent.set(
    '/v1/catalog/gateway-services/exit',
    ['db', 'vault'].map((Name) => ({ Service: { Name } })),
  )
  for (const name of ['db', 'vault']) {
    setLeaf(name)
    setIntentions(name)
    for (const kind of ['service-defaults', 'service-resolver']) setAbsent(`${kind}/${name}`)
    agent.set(`/v1/health/service/${name}`, [rowJson(1), rowJson(2)])
  }
  agent.set('/v1/agent/connect/ca/leaf/vault', 'Permission denied', { status: 403 })
  const seen = await follow<TerminatingState>('exit')
  expect(seen.last().problems).toEqual([expect.stringContaining('the certificate of "vault"')])
  agent.set('/v1/config/service-resolver/db', { Kind: 'service-resolver', Subsets: { v2: { Filter: 'v2' } } })
  await settle()
  expect(seen.all).toHaveLength(1)
  agent.set('/v1/health/service/db?filter=v2', [rowJson(2), rowJson(3, 'passing', { PeerName: 'east' })])
  await settle()
  expect(seen.last().services.map(({ name }) => name)).toEqual(['db'])
  expect(seen.last().services[0]?.endpoints.get('v2')).toMatchObject([{ port: 2 }])
})

const filtered = { headers: { 'X-Consul-Results-Filtered-By-Acls': 'true' } }

function setTerminating(...listed: string[]): void {
  register('exit', 'terminating-gateway')
  const Services = listed.map((Name) => ({ Name }))
  agent.set('/v1/config/terminating-gateway/exit', { Kind: 'terminating-gateway', Services })
  agent.set('/v1/catalog/gateway-services/exit', [{ Service: { Name: 'db' } }], filtered)
  setLeaf('db')
  setIntentions('db')
  for (const kind of ['service-defaults', 'service-resolver']) setAbsent(`${kind}/db`)
  agent.set('/v1/health/service/db', [rowJson(1)])
}

test('a terminating gateway reports the services and instances that its token may not read', async () => {
  setTerminating('DB', 'mail', '*')
  agent.set('/v1/health/service/db', [], filtered)
  expect((await follow('exit')).last().problems).toEqual([
    expect.stringContaining('leaves out "mail"'),
    expect.stringContaining('leaves out some services of the wildcard'),
    expect.stringContaining('may not read the instances of "db"'),
  ])
})

test('an ingress gateway reports a service that its token may not read', async () => {
  register('edge', 'ingress-gateway')
  setLeaf('edge')
  const Listeners = [{ Port: 80, Services: [{ Name: 'db' }] }]
  agent.set('/v1/config/ingress-gateway/edge', { Kind: 'ingress-gateway', Listeners })
  agent.set('/v1/catalog/gateway-services/edge', [], filtered)
  expect((await follow('edge')).last().problems).toEqual([expect.stringContaining('leaves out "db"')])
})

test('a terminating gateway is outdated while it gets no certificate for a service', async () => {
  setTerminating('db')
  agent.set('/v1/agent/connect/ca/leaf/db', 'Vault is sealed', { status: 500 })
  const seen = await follow('exit')
  await pass(timeoutMs)
  expect(seen.last().heldBack).toEqual([{ service: 'db', reason: expect.stringContaining('sealed') }])
  setLeaf('db')
  await pass(timeoutMs)
  expect(seen.last().heldBack).toEqual([])
})

test('one upstream can be followed without a proxy, with the filter of its subset', async () => {
  agent.set(
    '/v1/discovery-chain/db',
    chainJson('db', { service: 'db', subset: { Filter: 'v2', OnlyPassing: true } }),
  )
  agent.set('/v1/health/service/db?filter=v2', [rowJson(1), rowJson(2, 'warning')])
  const request = { name: 'db', instances: 'service', token: undefined, cancellation } as const
  const seen = collect<UpstreamState>(watch.watchUpstream(request))
  await settle()
  expect([...seen.last().targets.values()]).toMatchObject([
    { endpoints: [{ isHealthy: true }, { isHealthy: false }] },
  ])
  agent.set('/v1/discovery-chain/db', 'Permission denied', { status: 403 })
  await settle()
  expect(seen.error).toMatchObject({ reason: 'denied' })
})

test('instances that the token may not read are a problem, and missing ones are not', async () => {
  setSidecar('proxy', 'db')
  setService('db')
  const seen = await follow()
  expect(seen.last().problems).toEqual([])
  agent.set('/v1/health/connect/db', [], filtered)
  await pass(1_000)
  expect(seen.last().problems).toEqual([expect.stringContaining('may not read the instances of "db"')])
  setService('db', 1)
  await pass(1_000)
  expect(seen.last().problems).toEqual([])
})

test('an API gateway keeps a route until its new service has endpoints', async () => {
  const route = (Name: string): void =>
    agent.set('/v1/internal/mesh/api-gateway/edge?keys=', {
      Ports: [{ Listener: { Port: 1, Protocol: 'tcp' }, TCPRoutes: [{ Services: [{ Name }] }] }],
    })
  await loadGatewayReader('api-gateway')
  register('edge', 'api-gateway')
  setLeaf('edge')
  route('db')
  const seen = await follow<ApiGatewayState>('edge')
  const served = (): unknown[] => {
    const { bound, upstreams } = seen.last()
    const name = bound.ports[0]?.tcpRoutes[0]?.services[0]?.name ?? ''
    return [name, portsOf(upstreams.get(name))]
  }
  route('next')
  setService('db', 2)
  await settle()
  expect(served()).toEqual(['db', [[2]]])
  setService('next', 3)
  await settle()
  expect([served(), seen.last().upstreams.size]).toEqual([['next', [[3]]], 1])
})
