/** A transparent sidecar from the servers' entries to Envoy's resources. */
import * as fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import {
  defaultsRequestOf,
  mergeDefaults,
  type DefaultsRequest,
} from '../../../../src/features/mesh/chain/defaults.ts'
import { resolveDefaults } from '../../../../src/features/mesh/chain/resolve-defaults.ts'
import type { ConfigEntry } from '../../../../src/features/mesh/entries/entry.ts'
import { entriesOf } from '../../../../src/features/mesh/entries/table.ts'
import type { Resource } from '../../../../src/features/mesh/envoy/resource.ts'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import { defaultPolicyHeader, matchPath } from '../../../../src/features/mesh/intentions/intention.ts'
import { matchPattern } from '../../../../src/features/mesh/intentions/routes.ts'
import { timeoutMs } from '../../../../src/features/mesh/watch/answers.ts'
import { untilTurn } from '../../../../src/features/mesh/watch/derive.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type { SidecarState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { loadingIn } from '../../../../src/features/mesh/xds/loading.ts'
import type { ApiHandler } from '../../../../src/ports/request.ts'
import { serviceProxy } from '../../../../src/records/proxy.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { imported, peersIn } from '../../peering/reads/imports.ts'
import { register, sidecarOf } from '../catalog/world.ts'
import { allHttp, entry, meshWorld, redirect, resolver, router, splitter } from '../chain/world.ts'
import { FakeAgent } from './fake-agent.ts'

const listPath = '/v1/internal/mesh/upstreams/web'
const listTarget = `${listPath}?default-policy=allow`
const transparent = { Mode: 'transparent' }
const intention = (name: string, Action = 'allow'): ConfigEntry =>
  entry('service-intentions', name, { Sources: [{ Name: 'web', Action }] })
const denyOthers = intention('*', 'deny')

async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate).then(untilTurn)
}

/** A real server, behind an agent that answers what `agent.set` gives it and what is under `/v1/agent/`. */
function cluster(...entries: readonly ConfigEntry[]) {
  const server = meshWorld()
  for (const name of ['api', 'db']) server.registry.apply(register(sidecarOf(name)))
  const refusal = server.put(denyOthers, ...entries)
  const agent = new FakeAgent()
  agent.set('/v1/agent/connect/ca/roots', { TrustDomain: 'td.consul', Roots: [{ ID: 'a' }] })
  agent.set('/v1/agent/connect/ca/leaf/web', { Service: 'web' })
  const clock = new ManualClock()
  const asked = new Set<string>()
  const intercepted = new Set<string>()
  const handler: ApiHandler = (request) => {
    asked.add(request.path)
    const isOwn = request.path.startsWith('/v1/agent/') || intercepted.has(request.path)
    return isOwn ? agent.handler(request) : server.api(request)
  }
  const cancellation = new Cancellation()
  onTestFinished(() => cancellation.cancel())

  async function follow(fields: object, derivesUpstreams = true): Promise<() => SidecarState> {
    const proxy = serviceProxy.fromJson({ DestinationServiceName: 'web', ...fields })
    const service = { name: 'web-proxy', kind: 'connect-proxy', proxy } as const
    const defaults = resolveDefaults(
      entriesOf(server.registry.state),
      defaultsRequestOf(service) as DefaultsRequest,
    )
    const place = { id: 'web-proxy', datacenter: 'dc1', address: '', port: 1, taggedAddresses: {} }
    const request = {
      proxy: { ...mergeDefaults(service, defaults), ...place },
      token: undefined,
      cancellation,
    }
    let last: unknown
    void (async () => {
      for await (const state of createMeshWatch({ handler, log, clock, derivesUpstreams }).watchProxy(
        request,
      ))
        last = state
    })()
    await settle()
    return () => last as SidecarState
  }
  async function put(...changed: readonly ConfigEntry[]): Promise<void> {
    expect(server.put(...changed)).toBeUndefined()
    server.registry.state.flush()
    await settle()
  }
  async function pass(ms: number): Promise<void> {
    clock.advance(ms)
    await settle()
  }
  return { refusal, server, agent, asked, intercepted, follow, put, pass, stop: () => cancellation.cancel() }
}

const outboundOf = (state: SidecarState): Resource | undefined =>
  envoyResources(state).find(({ name }) => name.startsWith('transparent_listener:'))

/** The addresses that each filter chain matches. */
function addressesOf(state: SidecarState): string[] | undefined {
  const chains = outboundOf(state)?.json['filter_chains'] as readonly object[] | undefined
  return chains?.map(
    (chain) =>
      JSON.stringify(chain)
        .match(/\d+\.\d+\.\d+\.\d+/g)
        ?.join(' ') ?? '',
  )
}

const [apiIp, dbIp, closed] = ['240.178.44.185', '240.180.110.5', '240.0.0.0 127.0.0.1']
const clusterOf = (state: SidecarState, prefix: string): string =>
  JSON.stringify(
    envoyResources(state).find(({ type, name }) => type === 'cluster' && name.startsWith(prefix))?.json,
  )

const names = ['db', 'api', 'alias', 'pool']
const maybe = (...choices: readonly ConfigEntry[]) =>
  fc.option(fc.constantFrom(...choices), { nil: undefined })
const gatewayMode = fc.constantFrom({}, { MeshGateway: { Mode: 'local' } })
const upstreamConfig = fc.record(
  {
    Limits: fc.constant({ MaxConnections: 5 }),
    ConnectTimeoutMs: fc.constantFrom(100, 200),
    Protocol: fc.constantFrom('tcp', 'http2'),
    PassiveHealthCheck: fc.constant({ MaxFailures: 3 }),
    MeshGateway: fc.constant({ Mode: 'remote' }),
  },
  { requiredKeys: [] },
)
const anyEntries = fc.tuple(
  fc.option(fc.constant(allHttp), { nil: undefined, freq: 4 }),
  maybe(redirect('alias', 'db'), redirect('alias', 'api')),
  maybe(resolver('api', { Failover: { '*': { Service: 'db' } } }), resolver('api', { ConnectTimeout: '1s' })),
  maybe(resolver('db', { DefaultSubset: 'a', Subsets: { a: { OnlyPassing: true } } })),
  maybe(
    splitter('pool', { Weight: 30, Service: 'api' }, { Weight: 70, Service: 'db' }),
    router('pool', { Service: 'db' }),
  ),
  fc.tuple(gatewayMode, upstreamConfig, upstreamConfig).map(([mode, Defaults, override]) =>
    entry('service-defaults', 'web', {
      ...mode,
      UpstreamConfig: { Defaults, Overrides: [{ ...override, Name: 'db' }] },
    }),
  ),
)

test('derived upstreams get the same settings, clusters, endpoints and routes as listed ones', async () => {
  const summary = (state: SidecarState): object => ({
    settings: Object.fromEntries(
      (state.derived ?? state).upstreams.map(({ definition: each }) => [
        each.destinationName,
        [each.config, each.meshGateway],
      ]),
    ),
    ...Object.fromEntries(
      envoyResources(state)
        .filter(({ type, name }) => type !== 'listener' && name !== 'original-destination')
        .map(({ type, name, json }) => [`${type} ${name}`, json]),
    ),
  })
  const allowed = fc.subarray(names, { minLength: 1 })
  const property = fc.property(
    anyEntries,
    allowed,
    fc.constantFrom('', 'none'),
    async (entries, some, Mode) => {
      const { refusal, follow, stop } = cluster(
        ...entries.flatMap((each) => each ?? []),
        ...some.map((name) => intention(name)),
      )
      fc.pre(refusal === undefined)
      const Upstreams = some.map((DestinationName, at) => ({ DestinationName, LocalBindPort: 9_000 + at }))
      const listed = await follow({ Upstreams, MeshGateway: { Mode } })
      const derived = await follow({ ...transparent, MeshGateway: { Mode } })
      expect(derived().derived?.upstreams).toHaveLength(some.length)
      expect(summary(derived())).toEqual(summary(listed()))
      stop()
    },
  )
  await fc.assert(property, { seed: 158, numRuns: 30 })
})

test('only a transparent Envoy reads the list', async () => {
  const { follow, asked } = cluster(intention('db'))
  const states = [(await follow({}))(), (await follow(transparent, false))()]
  expect(states.map((each) => 'derived' in each)).toEqual([false, false])
  expect(asked).not.toContain(listPath)
})

test('the listener follows the intentions, and other filter chains stay the same', async () => {
  const { follow, put } = cluster(intention('db'))
  const state = await follow({ ...transparent, TransparentProxy: { OutboundListenerPort: 15_002 } })
  const before = outboundOf(state())
  expect(before).toMatchObject({
    name: 'transparent_listener:127.0.0.1:15002',
    json: { enable_reuse_port: false },
  })
  expect(addressesOf(state())).toEqual([dbIp, closed])
  await put(intention('api'))
  expect(addressesOf(state())).toEqual([apiIp, dbIp, closed])
  expect(outboundOf(state())?.json['filter_chains']).toEqual(
    expect.arrayContaining(before?.json['filter_chains'] as object[]),
  )
  await put(intention('api', 'deny'), intention('db', 'deny'))
  expect(addressesOf(state())).toEqual([closed])
})

test('the listener routes by the exact address that was dialled, and closes the rest of the range', async () => {
  const state = await cluster(intention('db')).follow(transparent)
  const ranges = (...all: readonly (readonly [string, number])[]): object => ({
    filter_chain_match: {
      prefix_ranges: all.map(([address_prefix, prefix_len]) => ({ address_prefix, prefix_len })),
    },
  })
  expect(outboundOf(state())?.json).toMatchObject({
    listener_filters: [{ name: 'envoy.filters.listener.original_dst' }],
    filter_chains: [ranges([dbIp, 32]), ranges(['240.0.0.0', 8], ['127.0.0.1', 32])],
  })
})

test("the list follows the agent's default policy, and the last one stays until the next is known", async () => {
  const { agent, follow, intercepted, pass } = cluster()
  intercepted.add(listPath).add(matchPattern)
  const setPolicy = (policy: string): void =>
    agent.set(matchPath('web'), { web: [] }, { headers: { [defaultPolicyHeader]: policy } })
  setPolicy('allow')
  agent.set(listTarget, [{ Name: 'db', Address: dbIp }])
  const state = await follow(transparent)
  setPolicy('deny')
  await pass(1_000)
  expect([state().intentions.defaultAllow, addressesOf(state())]).toEqual([false, [dbIp, closed]])
  agent.set(`${listPath}?default-policy=deny`, [])
  await pass(1_000)
  expect(addressesOf(state())).toEqual([closed])
})

test("a listed upstream in a peer does not take the place of the local service's address", async () => {
  const Upstreams = [{ DestinationName: 'db', DestinationPeer: 'west', LocalBindPort: 1 }]
  const state = await cluster(intention('db')).follow({ ...transparent, Upstreams })
  expect(addressesOf(state())).toEqual([dbIp, closed])
})

test('a cluster takes the settings of a listed upstream, or else of its own service, and never of an alias', async () => {
  const Overrides = ['alias', 'db'].map((Name, at) => ({ Name, Limits: { MaxConnections: 10 + at } }))
  const defaults = entry('service-defaults', 'web', { UpstreamConfig: { Overrides } })
  const { follow } = cluster(defaults, redirect('alias', 'db'), intention('alias'), intention('db'))
  expect(clusterOf((await follow(transparent))(), 'db.')).toContain('"max_connections":11')
  const db = { DestinationName: 'db', LocalBindPort: 1, Config: { limits: { max_connections: 12 } } }
  const state = (await follow({ ...transparent, Upstreams: [db] }))()
  expect(clusterOf(state, 'db.')).toContain('"max_connections":12')
  expect(addressesOf(state)).toContain(dbIp)
})

test('the protocol of a listed upstream also applies at its virtual IP', async () => {
  const db = { DestinationName: 'db', LocalBindPort: 1, Config: { protocol: 'http' } }
  const state = await cluster(intention('db')).follow({ ...transparent, Upstreams: [db] })
  expect(JSON.stringify(outboundOf(state())?.json)).toContain('"route_config_name":"db"')
})

test('MeshDestinationsOnly closes the way out, even of a listener that Envoy keeps', async () => {
  const { follow, put, intercepted, pass } = cluster()
  const state = await follow(transparent)
  expect(JSON.stringify(outboundOf(state())?.json['default_filter_chain'])).toContain(
    '"cluster":"original-destination"',
  )
  expect(clusterOf(state(), 'original')).toContain('ORIGINAL_DST')
  await put(entry('mesh', 'mesh', { TransparentProxy: { MeshDestinationsOnly: true } }))
  expect(outboundOf(state())?.json['default_filter_chain']).toBeUndefined()
  intercepted.add(listPath)
  const restarted = await follow(transparent)
  await pass(timeoutMs)
  expect(clusterOf(restarted(), 'original')).toContain('STATIC')
  expect(loadingIn(restarted())('cluster', 'original-destination')).toBe(false)
})

test('imports get no filter chain, so their addresses pass through unless MeshDestinationsOnly closes them', async () => {
  const { server, follow, put } = cluster(intention('*'))
  const peers = peersIn((command) => server.registry.write(command))
  await peers.create('east', { sharedNames: ['db', 'vault'] })
  await peers.put(imported('db', 1), imported('vault', 2))
  const state = await follow(transparent)
  const waysOut = (): unknown[] => [addressesOf(state()), outboundOf(state())?.json['default_filter_chain']]
  expect(waysOut()).toEqual([[apiIp, dbIp, closed], expect.any(Object)])
  const resources = JSON.stringify(envoyResources(state()))
  expect(resources).toContain('10.0.0.1')
  expect(resources).not.toContain('10.9.0.')
  await put(entry('mesh', 'mesh', { TransparentProxy: { MeshDestinationsOnly: true } }))
  expect(waysOut()).toEqual([[apiIp, dbIp, closed], undefined])
})

const held = [
  'listener transparent_listener:127.0.0.1:15001',
  'listener outbound_listener:127.0.0.1:15001',
  'route api',
]

test.each([
  ['the list does not arrive', listPath, undefined, undefined, held],
  ['the list is refused', listPath, 500, undefined, held],
  [
    'the chain of an allowed service does not arrive',
    '/v1/discovery-chain/api',
    undefined,
    [dbIp, closed],
    held,
  ],
  [
    'the chain of a listed upstream does not arrive',
    '/v1/discovery-chain/far',
    undefined,
    [apiIp, dbIp, closed],
    [],
  ],
])('what a new watch sends, and what Envoy keeps, if %s', async (_, path, status, addresses, kept) => {
  const { agent, follow, intercepted, pass } = cluster(allHttp, intention('api'), intention('db'))
  intercepted.add(path)
  if (status) agent.set(listTarget, '', { status })
  const state = await follow({ ...transparent, Upstreams: [{ DestinationName: 'far', LocalBindPort: 1 }] })
  await pass(timeoutMs)
  expect(addressesOf(state())).toEqual(addresses)
  expect(state().isPartial).toBe(true)
  const isLoading = loadingIn(state())
  expect(held.filter((each) => isLoading(...(each.split(' ') as ['route', string])))).toEqual(kept)
  expect(state().heldBack?.map(({ service }) => service)).toEqual(kept.length > 0 ? ['web'] : [])
})

test('a list that arrives late heals the proxy, and one that fails later stays in effect', async () => {
  const { agent, follow, intercepted, pass } = cluster()
  intercepted.add(listPath)
  const state = await follow(transparent)
  await pass(timeoutMs)
  agent.set(listTarget, [{ Name: 'db', Address: dbIp }])
  await pass(timeoutMs)
  expect([addressesOf(state()), state().heldBack, state().isPartial]).toEqual([[dbIp, closed], [], false])
  agent.set(listTarget, '', { status: 500 })
  await pass(timeoutMs)
  expect(addressesOf(state())).toEqual([dbIp, closed])
})

test('after a late list, the first listener still waits for all chains', async () => {
  const { agent, follow, intercepted, pass } = cluster()
  intercepted.add(listPath).add('/v1/discovery-chain/api')
  const state = await follow(transparent)
  await pass(timeoutMs)
  agent.set(listTarget, [
    { Name: 'api', Address: apiIp },
    { Name: 'db', Address: dbIp },
  ])
  await pass(0)
  expect(addressesOf(state())).toBeUndefined()
  await pass(timeoutMs)
  expect(addressesOf(state())).toEqual([dbIp, closed])
})

test('Envoy keeps the instances of an allowed service while they cannot be read', async () => {
  const { follow, intercepted, pass } = cluster(intention('api'), intention('db'))
  intercepted.add('/v1/health/connect/db')
  const state = await follow(transparent)
  await pass(timeoutMs)
  const isLoading = loadingIn(state())
  const kept = envoyResources(state()).filter(
    ({ type, name }) => type === 'endpoints' && isLoading(type, name),
  )
  expect(kept.map(({ name }) => name)).toEqual([expect.stringMatching(/^db\./)])
})

test('hidden names and a shared address are left out, and reported', async () => {
  const { agent, follow, intercepted } = cluster()
  intercepted.add(listPath)
  const headers = { 'X-Consul-Results-Filtered-By-Acls': 'true' }
  agent.set(
    listTarget,
    [
      { Name: 'api', Address: '' },
      { Name: 'db', Address: dbIp },
    ],
    { headers },
  )
  const state = (await follow(transparent))()
  expect(addressesOf(state)).toEqual([dbIp, closed])
  expect(state.problems).toEqual([
    expect.stringContaining('may not read some services'),
    expect.stringContaining('"api" is left out, because another name has the same virtual IP'),
  ])
})
