import { afterEach, beforeEach, expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { openPort, type PortRule } from '../../../../src/domain/namespace.ts'
import { serverListenerPrefix } from '../../../../src/features/mesh/grpc/bootstrap.ts'
import { refreshMs } from '../../../../src/features/mesh/grpc/host-names.ts'
import { RefusedChannels, rememberedMs } from '../../../../src/features/mesh/grpc/namespace-guard.ts'
import { grpcSource, listenersMax, retryMs } from '../../../../src/features/mesh/xds/grpc-source.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { timeoutMs } from '../../../../src/features/mesh/watch/answers.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import type { Resource } from '../../../../src/features/mesh/envoy/resource.ts'
import type { Configuration, Feed } from '../../../../src/features/mesh/xds/source.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { allows } from '../envoy/evaluate.ts'
import { uriOf } from '../envoy/states.ts'
import { chainJson, FakeAgent, trustDomain } from '../watch/fake-agent.ts'

let agent: FakeAgent
let clock: ManualClock
let cancellation: Cancellation
let hosts: Map<string, string>
let portRule: PortRule
let reports: string[]
let refused: RefusedChannels
let isTokenKnown: boolean
let problems: unknown[]
let newest: Configuration | undefined

beforeEach(() => {
  isTokenKnown = true
  ;[agent, clock, cancellation] = [new FakeAgent(), new ManualClock(), new Cancellation()]
  ;[hosts, problems, newest] = [new Map(), [], undefined]
  ;[portRule, reports, refused] = [openPort('default'), [], new RefusedChannels(clock)]
})

afterEach(async () => {
  cancellation.cancel()
  await pass(0)
  expect({ requests: agent.open, timers: clock.pending }).toEqual({ requests: 0, timers: 0 })
})

async function pass(ms: number): Promise<void> {
  for (const step of [0, ms]) {
    clock.advance(step)
    for (let turn = 0; turn < 12; turn++) await new Promise(setImmediate)
  }
}

function feedFor(userAgent: string, metadata: Record<string, string> = {}): Feed | undefined {
  const log = { ...silentLogger, warn: (_: string, fields = {}) => void problems.push(fields) }
  const watch = createMeshWatch({ handler: agent.handler, log: silentLogger, clock })
  const source = grpcSource({
    watch,
    log,
    clock,
    portRule,
    onRefusal: (name, { isTrial }) => reports.push(`${isTrial ? 'would refuse' : 'refused'} ${name}`),
    refused,
    knowsRights: () => Promise.resolve(isTokenKnown),
    lookup: (host) => Promise.resolve(hosts.get(host)),
  })
  return source({
    node: { id: 'x', cluster: '', userAgent, version: '', metadata },
    token: undefined,
    cancellation,
  })
}

async function ask(names: readonly string[], metadata?: Record<string, string>): Promise<Feed> {
  const feed = feedFor('gRPC Go', metadata) as Feed
  const read = async (): Promise<void> => {
    for await (newest of feed.configurations) newest.resources().forEach(encodeResource)
  }
  void read()
  feed.subscribe?.('listener', new Set(names))
  await pass(0)
  return feed
}

const all = (type: Resource['type']): Resource[] =>
  newest?.resources().filter((each) => each.type === type) ?? []
const textOf = (type: Resource['type']): string => JSON.stringify(all(type).map(({ json }) => json))

function setService(name: string, ...instances: (readonly [address: string, weight?: number])[]): void {
  agent.set(`/v1/discovery-chain/${name}`, chainJson(name, { service: name }))
  const rows = instances.map(([Address, Passing = 1], at) => ({
    Node: { Node: 'n', Address },
    Service: { ID: String(at), Address, Port: 80, Weights: { Passing, Warning: 1 } },
    Checks: [],
  }))
  agent.set(`/v1/health/service/${name}`, rows)
}

test('only gRPC clients are served, with the token of their metadata', () => {
  expect(feedFor('envoy')).toBeUndefined()
  expect(feedFor('gRPC C-core linux', { token: 'secret' })?.token).toBe('secret')
})

test('each weight is a locality with the sum of its instances, and an address counts once', async () => {
  setService('shop', ['10.0.0.1', 3], ['10.0.0.2', 3], ['::1', 5], ['0:0:0:0:0:0:0:1', 5], ['10.0.0.3', 0])
  await ask(['shop'])
  expect(all('endpoints')[0]?.json['endpoints']).toMatchObject([
    { load_balancing_weight: 6, lb_endpoints: { length: 2 } },
    { load_balancing_weight: 5, lb_endpoints: { length: 1 } },
  ])
})

test('endpoints that cannot be read are not sent as none', async () => {
  agent.set('/v1/discovery-chain/shop', chainJson('shop', { service: 'shop' }))
  await ask(['shop'])
  expect(all('listener')).toEqual([])
  await pass(timeoutMs)
  const [cluster] = all('cluster')
  expect([
    all('cluster').length,
    all('endpoints'),
    newest?.isLoading?.('endpoints', cluster?.name ?? ''),
  ]).toEqual([1, [], true])
  setService('shop')
  await pass(0)
  expect(textOf('route')).toContain('has no healthy instance')
})

test('a host name follows its address, and keeps it while the lookup fails', async () => {
  hosts.set('a.example', '10.0.0.1')
  setService('shop', ['a.example'], ['b.example'])
  await ask(['shop'])
  expect(textOf('endpoints').match(/"address":"[^"]+/g)).toEqual(['"address":"10.0.0.1'])
  expect(problems).toEqual([
    { name: 'shop', problem: expect.stringContaining('"b.example" has no address') as string },
  ])
  hosts = new Map([['b.example', '10.0.0.2']])
  await pass(refreshMs)
  expect(textOf('endpoints').match(/10\.0\.0\.\d/g)).toEqual(['10.0.0.1', '10.0.0.2'])
})

test('a name that is dropped is no longer followed, and too many names end the stream', async () => {
  setService('shop', ['10.0.0.1'])
  const feed = await ask(['shop', '*'])
  expect(textOf('route')).toContain('expected xds:///NAME')
  feed.subscribe?.('listener', new Set())
  await pass(0)
  expect([agent.open, newest?.resources()]).toEqual([0, []])
  const names = new Set(Array.from({ length: listenersMax + 1 }, (_, at) => `s${at}`))
  expect(() => feed.subscribe?.('listener', names)).toThrow(
    'can subscribe to at most 1000 names, but requested 1001',
  )
})

test('a refusal fails calls only if the rights of the token are known', async () => {
  const refuse = (): void => agent.set('/v1/discovery-chain/shop', 'Permission denied', { status: 403 })
  setService('shop', ['10.0.0.1'])
  await ask(['shop'])
  isTokenKnown = false
  refuse()
  await pass(1_000)
  await pass(retryMs)
  expect(textOf('endpoints')).toContain('10.0.0.1')
  isTokenKnown = true
  await pass(retryMs)
  expect(textOf('route')).toContain('the token lacks service:read')
  expect(textOf('endpoints')).not.toContain('10.0.0.1')
})

test.each(['/v1/discovery-chain/shop', '/v1/health/service/shop'])(
  'a channel keeps its instances if %s learns before the agent that the token was deleted',
  async (path) => {
    setService('shop', ['10.0.0.1'])
    await ask(['shop'])
    agent.set(path, 'ACL not found', { status: 403 })
    await pass(1_000)
    await pass(retryMs)
    expect(textOf('endpoints')).toContain('10.0.0.1')
    expect(textOf('route')).not.toContain('lacks')
    expect(newest?.refusal).toContain('ACL not found')
  },
)

const serverName = `${serverListenerPrefix}[::]:9090`

test('a server without a service, or without an IP address, gets no listener', async () => {
  await ask([serverName, `${serverListenerPrefix}localhost:1`])
  expect([all('listener'), problems.length]).toEqual([[], 2])
})

function rulesIn(json: unknown): unknown {
  let found: unknown
  JSON.stringify(json, (key, value: { action?: string }) =>
    key === 'rules' && value.action ? (found = value) : value,
  )
  return found
}

test('a server denies all calls while its token is refused', async () => {
  const match = '/v1/connect/intentions/match?by=destination&name=web'
  const setIntentions = (): void =>
    agent.set(match, { web: [] }, { headers: { [defaultPolicyHeader]: 'allow' } })
  const isAllowed = (): boolean =>
    allows(rulesIn(all('listener')[0]?.json), { uri: uriOf('api'), path: '/a/b' })
  agent.set('/v1/agent/connect/ca/roots', { TrustDomain: trustDomain, Roots: [{ RootCert: 'root' }] })
  agent.set('/v1/agent/connect/ca/leaf/web', { ServiceURI: uriOf('web') })
  for (const entry of ['mesh/mesh', 'proxy-defaults/global'])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  setIntentions()
  await ask([serverName], { service: 'web' })
  expect(all('listener')[0]?.json).toMatchObject({
    address: { socket_address: { address: '::', port_value: 9090 } },
  })
  expect(isAllowed()).toBe(true)
  agent.set(match, 'Permission denied', { status: 403 })
  await pass(1_000)
  expect(isAllowed()).toBe(false)
  setIntentions()
  await pass(retryMs)
  expect(isAllowed()).toBe(true)
  agent.set(match, 'ACL not found', { status: 403 })
  await pass(1_000)
  expect(isAllowed(), 'a deleted token keeps the last rules').toBe(true)
})

test.each([
  ['default', 'shop', {}, true],
  ['default', 'shop', { proconsul_namespace: 'default' }, true],
  ['dev', 'shop', {}, false],
  ['dev', 'shop.service.consul', {}, false],
  ['dev', 'shop.service.consul', { service: '' }, false],
  ['dev', 'shop', { namespace: 'default' }, false],
  ['dev', 'shop', { proconsul_namespace: 'dev' }, false],
  ['dev', 'shop', { proconsul_namespace: 'default' }, true],
  ['dev', 'shop', { service: 'web' }, true],
  ['dev', 'shop.service.consul', { service: 'web' }, true],
])(
  'on a host of %s, a channel to %s with %j follows default: %s',
  async (ofHost, name, metadata, isServed) => {
    portRule = openPort(ofHost)
    setService('shop', ['10.0.0.1'])
    await ask([name], metadata)
    expect(agent.open > 0).toBe(isServed)
    expect(textOf('route').includes('default_namespace is dev')).toBe(!isServed)
    expect(refused.conditions()).toHaveLength(isServed ? 0 : 1)
  },
)

test.each([
  ['open', 'dev', false, {}, false, ''],
  ['naming', 'default', false, {}, false, 'refused shop'],
  ['naming', 'default', false, { proconsul_namespace: 'dev' }, false, 'refused shop'],
  ['naming', 'default', false, { proconsul_namespace: 'default' }, true, ''],
  ['naming', 'default', false, { service: 'web' }, true, ''],
  ['naming', 'default', true, {}, true, 'would refuse shop'],
  ['fixed', 'default', false, {}, true, ''],
  ['fixed', 'dev', false, {}, false, 'refused shop'],
  ['fixed', 'dev', true, {}, false, 'refused shop'],
  ['fixed', 'dev', false, { proconsul_namespace: 'default' }, true, ''],
] as const)(
  'with %s ports for %s (trial: %s), a channel with %j follows default: %s',
  async (...[kind, namespace, isTrial, metadata, isServed, report]) => {
    portRule = { kind, namespace, isTrial }
    setService('shop', ['10.0.0.1'])
    await ask(['shop'], metadata)
    expect(agent.open > 0).toBe(isServed)
    expect(textOf('route').includes('-namespace=default')).toBe(!isServed)
    expect(reports.join()).toBe(report)
  },
)

test('a server on a host of another namespace follows default', async () => {
  portRule = openPort('dev')
  await ask([`${serverListenerPrefix}10.0.0.1:80`], { service: 'web' })
  expect(agent.open).toBeGreaterThan(0)
  expect(refused.conditions()).toEqual([])
})

test('refused channels are reported until a while after the last has closed, also without servers', async () => {
  ;[portRule, isTokenKnown] = [openPort('dev'), false]
  const feed = await ask(['cart', 'shop'])
  feed.subscribe?.('listener', new Set(['shop']))
  await pass(rememberedMs)
  const message = expect.stringMatching(/"shop".* is dev;.*-namespace=default/) as string
  expect(refused.conditions()).toEqual([{ code: 'grpc-channel-refused', message }])
  cancellation.cancel()
  await pass(rememberedMs - 1)
  expect(refused.conditions()).toHaveLength(1)
  await pass(1)
  expect(refused.conditions()).toEqual([])
})
