/** The graph of calls, from a real state and given readers. */
import { beforeEach, expect, test, vi } from 'vitest'
import { allRights, Rights } from '../../../src/api/rights.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { runSteps } from '../../../src/base/steps.ts'
import type { Graph } from '../../../src/features/consumers/graph/answer.ts'
import { edgesMax, graphOf, type GraphView } from '../../../src/features/consumers/graph/graph.ts'
import type { Consumer } from '../../../src/features/consumers/listing.ts'
import { backgroundAgeMs, RecentReaders } from '../../../src/features/consumers/recent-readers.ts'
import { SharedGraphs } from '../../../src/features/consumers/shared-graphs.ts'
import type { Authorizer } from '../../../src/ports/access.ts'
import { ask, registryWorld, type RegistryWorld } from '../../support/api-world.ts'

let world: RegistryWorld
beforeEach(() => void (world = registryWorld()))

async function put(path: string, body: object): Promise<void> {
  expect(await ask(world.api, `PUT ${path}`, { body })).toMatchObject({ status: 200 })
}

function register(Service: string, Node: string, more = {}, Status = 'passing'): Promise<void> {
  const Check = { CheckID: Service, ServiceID: Service, Name: 'Health', Status, Output: 'refused\nagain' }
  const Address = `10.0.0.${Node.charCodeAt(0)}`
  return put('/v1/catalog/register', { Node, Address, Service: { Service, Port: 80, ...more }, Check })
}

async function inMesh(name: string, ...upstreams: readonly string[]): Promise<void> {
  const Upstreams = upstreams.map((DestinationName, at) => ({ DestinationName, LocalBindPort: 1_000 + at }))
  await register(name, 'a')
  await register(`${name}-proxy`, 'a', {
    Kind: 'connect-proxy',
    Proxy: { DestinationServiceName: name, Upstreams },
  })
}

function reader(Service: string, Node: string, more: Partial<Consumer> = {}): Consumer {
  return {
    Service,
    Node,
    Address: '127.0.0.1',
    AccessorID: '',
    Via: 'dns',
    LastSeen: '',
    Watching: false,
    ...more,
  }
}

async function build(view: Partial<GraphView> = {}) {
  const { state } = world.registry
  return runSteps(
    graphOf({
      state,
      datacenter: 'dc1',
      rights: allRights,
      intentionPolicy: 'deny',
      readers: [],
      around: undefined,
      ...view,
    }),
  )
}

function lines({ Vertices, Edges }: Graph): readonly string[] {
  const nameOf = (id: string): string => {
    const vertex = Vertices.find(({ ID }) => ID === id)
    return vertex && 'Hosts' in vertex
      ? `[${vertex.Hosts.join()}: ${vertex.Candidates.join()}]`
      : id.replace(/^\//, '')
  }
  return Edges.map(({ From, To, Evidence, Through = [], Verdict = [] }) =>
    [nameOf(From), nameOf(To), Evidence, Through, Verdict].flat().join(' '),
  ).toSorted()
}

const edges = async (view?: Partial<GraphView>) => lines((await build(view)).graph)

function rightsWithout(isDenied: (resource: string, name: string) => boolean): Rights {
  const authorizer: Authorizer = {
    id: 'x',
    allows: (resource, _, name) => !isDenied(resource, name),
    allowsAllBelow: () => false,
  }
  return new Rights(undefined, undefined, { accessorId: 'x', authorizer })
}

test('upstreams and gateways lead through their routing, with the verdict of intentions', async () => {
  await inMesh('web', 'old-cache', 'DB', 'shop')
  await inMesh('db')
  await register('edge', 'a', { Kind: 'ingress-gateway' })
  await put('/v1/config', { Kind: 'service-resolver', Name: 'old-cache', Redirect: { Service: 'cache' } })
  await put('/v1/config', {
    Kind: 'service-resolver',
    Name: 'shop',
    Failover: { '*': { Datacenters: ['west'] } },
  })
  await put('/v1/config', {
    Kind: 'ingress-gateway',
    Name: 'edge',
    Listeners: [{ Port: 80, Services: [{ Name: 'web' }] }],
  })
  await put('/v1/config', {
    Kind: 'service-intentions',
    Name: '*',
    Sources: [{ Name: 'web', Action: 'allow' }],
  })
  const Sources = [
    { Name: '*', Action: 'deny' },
    { Name: 'backup', Action: 'allow' },
    { Name: 'cron', Action: 'deny' },
  ]
  await put('/v1/config', { Kind: 'service-intentions', Name: 'db', Sources })
  expect(await edges()).toEqual([
    'backup db intention allow',
    'edge web gateway deny',
    'web cache upstream old-cache allow',
    'web db upstream deny',
    'web shop upstream allow',
    'web west/shop failover allow',
  ])
})

test('an API gateway leads to the services of its bound routes, past their routers', async () => {
  await register('edge', 'a', { Kind: 'api-gateway' })
  const route = (Name: string, SectionName: string): object => ({
    Kind: 'http-route',
    Name,
    Parents: [{ Name: 'edge', SectionName }],
    Rules: [{ Services: [{ Name }] }],
  })
  for (const entry of [
    { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } },
    { Kind: 'service-router', Name: 'shop', Routes: [{ Destination: { Service: 'routed' } }] },
    { Kind: 'api-gateway', Name: 'edge', Listeners: [{ Name: 'web', Port: 80, Protocol: 'http' }] },
    route('shop', 'web'),
    route('unbound', 'absent'),
  ])
    await put('/v1/config', entry)
  expect(await edges()).toEqual(['edge shop gateway deny'])
  expect(await edges({ rights: rightsWithout((resource) => resource === 'mesh') })).toEqual([])
})

test('calls from a wildcard, without a share or with a failover are optional', async () => {
  await inMesh('web', 'db', 'shop')
  await inMesh('admin')
  await register('edge', 'a', { Kind: 'ingress-gateway' })
  const listener = (Name: string, at: number) => ({ Port: 80 + at, Protocol: 'http', Services: [{ Name }] })
  for (const entry of [
    { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } },
    { Kind: 'ingress-gateway', Name: 'edge', Listeners: ['web', '*'].map(listener) },
    { Kind: 'service-resolver', Name: 'db', Failover: { '*': { Datacenters: ['west'] } } },
    { Kind: 'service-splitter', Name: 'shop', Splits: [{ Weight: 100 }, { Weight: 0, Service: 'old' }] },
  ])
    await put('/v1/config', entry)
  const needed = async (intentionPolicy: 'allow' | 'deny') => {
    const { Edges } = (await build({ intentionPolicy })).graph
    expect(Edges).toHaveLength(6)
    return Edges.flatMap(({ From, To, Optional }) => (Optional ? [] : From + To)).sort()
  }
  expect(await needed('allow')).toEqual(['/edge/web', '/web/shop'])
  expect(await needed('deny')).toEqual(['/edge/web', '/web/db', '/web/shop'])
})

test('a vertex has the state of its service, its counts, and the reason', async () => {
  await inMesh('web', 'db', 'typo')
  await register('db', 'a', {}, 'critical')
  const { json } = await ask(world.api, 'GET /v1/internal/ui/graph')
  expect((json as Graph).Vertices).toMatchObject([
    { Name: 'web', State: 'passing', Instances: { passing: 1 }, Proxies: { passing: 1 } },
    { Name: 'db', State: 'down', Instances: { critical: 1, Reason: 'Health: refused' } },
    { Name: 'typo', State: 'absent' },
  ])
})

test('graphs are built one at a time, and not for clients that have left', async () => {
  for (const name of ['a', 'b', 'c']) await register(name, 'a')
  const instances = vi.spyOn(world.registry.state, 'instances')
  const left = new Cancellation()
  left.cancel()
  const asked = [{}, { cancellation: left }, {}].map((each) =>
    ask(world.api, 'GET /v1/internal/ui/graph', each),
  )
  expect((await Promise.all(asked)).map(({ status }) => status)).toEqual([200, 499, 200])
  expect(instances.mock.calls.map(([name]) => name).join('')).toBe('abcabc')
})

test('a reader counts as a service only if no other one on its host fits', async () => {
  for (const [service, nodes] of Object.entries({
    web: 'ab',
    cron: 'a',
    api: 'bcd',
    mail: 'c',
    solo: 'e',
    db: 'f',
  }))
    for (const node of nodes) await register(service, node)
  await register('pod', 'a', { Address: '172.17.0.2' })
  const readers = [
    // On b, only web fits, because most nodes of api do not read. That explains a too.
    reader('db', 'a'),
    reader('db', 'b'),
    reader('db', 'f'),
    reader('web', 'a', { Address: '172.17.0.2' }),
    reader('api', 'a'),
    // The host e asks the agent of another one.
    reader('mail', 'a', { Address: `10.0.0.${'e'.charCodeAt(0)}` }),
    reader('mail', 'a', { Address: '192.0.2.1' }),
    reader('solo', 'c', { Via: 'xds', Caller: 'api' }),
  ]
  expect(await edges({ readers })).toEqual([
    '[192.0.2.1: ] mail host',
    '[a: cron,pod] api host',
    'api solo xds',
    'pod web address',
    'solo mail host',
    'web db host',
  ])
})

test('the reads of a proxy are no calls of the neighbours on its host', async () => {
  await inMesh('web', 'db')
  await register('cron', 'a')
  expect(await edges({ readers: [reader('db', 'a', { Via: 'http' })] })).toEqual(['web db upstream deny'])
})

test('around a service are its callers, and all that it depends on', async () => {
  for (const [name, ...upstreams] of [
    ['a', 'b', 'x'],
    ['b', 'c'],
    ['c', 'd'],
    ['d', 'b'],
    ['y', 'c'],
    ['z', 'a'],
  ])
    await inMesh(name ?? '', ...upstreams)
  expect((await edges({ around: 'B' })).map((line) => line.slice(0, 3))).toEqual(['a b', 'b c', 'c d', 'd b'])
})

test('a caller learns nothing about services, nodes and intentions that it may not read', async () => {
  await inMesh('web', 'db', 'secret')
  await inMesh('secret', 'db')
  await register('db', 'b')
  await register('db', 'c', {}, 'critical')
  await register('secret-job', 'd')
  await put('/v1/config', {
    Kind: 'service-intentions',
    Name: 'db',
    Sources: [{ Name: 'cron', Action: 'allow' }],
  })
  const rights = rightsWithout(
    (resource, name) => resource === 'intention' || name === 'b' || name.startsWith('secret'),
  )
  const { graph, hasHidden } = await build({ rights, readers: [reader('db', 'd')] })
  expect([lines(graph), hasHidden]).toEqual([['web db upstream unknown'], true])
  // Its only healthy instance is hidden, and it must not look down.
  expect(graph.Vertices[1]).toEqual({ ID: '/db', Name: 'db', Kind: '' })
  expect(JSON.stringify(graph)).not.toMatch(/secret|cron/)
})

test('a graph with too many edges is cut, and says so', async () => {
  const readers = Array.from({ length: edgesMax + 1 }, (_, at) =>
    reader(`s${at % 100}`, 'a', { Via: 'xds', Caller: `c${at}` }),
  )
  const { graph } = await build({ readers })
  expect([graph.Edges.length, graph.Truncated]).toEqual([edgesMax, true])
})

test('a mode without any mesh gateway leads to one that is absent', async () => {
  await inMesh('web', 'db')
  await put('/v1/config', { Kind: 'service-resolver', Name: 'db', Redirect: { Datacenter: 'dc2' } })
  await put('/v1/config', { Kind: 'proxy-defaults', Name: 'global', MeshGateway: { Mode: 'local' } })
  const { graph } = await build()
  expect(graph.Edges).toContainEqual({ From: '/web', To: '/mesh-gateway', Evidence: ['gateway'] })
  expect(graph.Vertices.find(({ ID }) => ID === '/mesh-gateway')).toMatchObject({ State: 'absent' })
})

test('a caller depends on the mesh gateways of its datacenter, about which no intention decides', async () => {
  await inMesh('web', 'db')
  await register('edge', 'b', { Kind: 'mesh-gateway' })
  await put('/v1/config', { Kind: 'service-resolver', Name: 'db', Redirect: { Datacenter: 'dc2' } })
  await put('/v1/config', { Kind: 'proxy-defaults', Name: 'global', MeshGateway: { Mode: 'local' } })
  const { graph } = await build()
  expect(graph.Edges.map(({ To, Evidence, Verdict }) => [To, Evidence, Verdict])).toEqual([
    ['dc2/db', ['upstream'], 'deny'],
    ['/edge', ['gateway'], undefined],
  ])
})

test('a denied call names its intention, but only to those who may read it', async () => {
  await inMesh('web', 'db', 'cache')
  await inMesh('cron', 'cache')
  await put('/v1/config', {
    Kind: 'service-intentions',
    Name: 'db',
    Sources: [{ Name: '*', Action: 'deny' }],
  })
  await put('/v1/config', {
    Kind: 'service-intentions',
    Name: '*',
    Sources: [{ Name: 'web', Action: 'deny' }],
  })
  const { graph } = await build()
  expect(
    Object.fromEntries(graph.Edges.map(({ From, To, Intention }) => [From + To, Intention])),
  ).toStrictEqual({
    '/web/db': { Source: '*', Destination: 'db' },
    '/web/cache': { Source: 'web', Destination: '*' },
    '/cron/cache': undefined,
  })
  const limited = await build({ rights: rightsWithout((resource) => resource === 'intention') })
  expect(JSON.stringify(limited)).not.toContain('Intention')
})

test('the failing calls are served alone, and with the callers of a service', async () => {
  await inMesh('web', 'cache', 'queue', 'db', 'mail')
  for (const name of ['cache', 'queue', 'mail']) await inMesh(name)
  await register('db', 'a', {}, 'critical')
  await put('/v1/config', {
    Kind: 'service-intentions',
    Name: 'mail',
    Sources: [{ Name: '*', Action: 'deny' }],
  })
  const failing = ['web db upstream allow', 'web mail upstream deny']
  expect(await edges({ intentionPolicy: 'allow', onlyFailing: true })).toEqual(failing)
  expect(await edges({ intentionPolicy: 'allow', around: 'cache', withCallerFailures: true })).toEqual([
    'web cache upstream allow',
    ...failing,
  ])
})

test('a service has the metadata that most of its visible instances share', async () => {
  await inMesh('web', 'db')
  for (const [pod, team] of Object.entries({ a: 'old', b: 'data', c: 'data' }))
    await register('db', pod, {
      Meta: { team, pod, notes: 'x'.repeat(65), ...(pod === 'a' && { canary: 'yes' }) },
    })
  expect((await build()).graph.Vertices[1]).toHaveProperty('Meta', { team: 'data', canary: 'yes' })
  const { graph } = await build({ rights: rightsWithout((_, name) => name === 'b' || name === 'c') })
  expect(graph.Vertices[1]).toHaveProperty('Meta', { team: 'old', pod: 'a', canary: 'yes' })
})

test('pages that stay open query many agents less often than the graph does', () => {
  let nowMs = 0
  const recent = new RecentReaders({ nowMs: () => nowMs, after: () => () => {}, soon() {} })
  const collection = { consumers: [], headers: {}, hasHidden: false }
  recent.set('', collection)
  nowMs = 60_000
  expect([undefined, backgroundAgeMs(3), backgroundAgeMs(1_000)].map((age) => recent.get('', age))).toEqual([
    undefined,
    undefined,
    collection,
  ])
  expect(recent.isFull(90_000)).toBe(false)
  for (let at = 1; at < 16; at++) recent.set(String(at), collection)
  expect([recent.isFull(90_000), recent.isFull(30_000)]).toEqual([true, false])
})

test('pages with the same permissions share a graph for as long as its size asks them to wait', async () => {
  let nowMs = 0
  const shared = new SharedGraphs({ nowMs: () => nowMs })
  const large = async () => ({ ...(await build()), instances: 10_000 })
  const first = await shared.get('a', large)
  nowMs = 999
  expect(await shared.get('a', large)).toBe(first)
  expect(await shared.get('b', large)).not.toBe(first)
  nowMs = 1_000
  expect(await shared.get('a', large)).not.toBe(first)
})
