import { expect, test } from 'vitest'
import {
  chain,
  readChain,
  type Chain,
  type ChainOverrides,
} from '../../../../src/features/mesh/chain/chain.ts'
import { compileChain } from '../../../../src/features/mesh/chain/compile.ts'
import { entriesFrom, type ConfigEntry } from '../../../../src/features/mesh/entries/entry.ts'
import { allHttp, entry, redirect, resolver, router, speaks, splitter } from './world.ts'

const webChain = (entries: readonly ConfigEntry[], overrides: ChainOverrides = {}): Chain =>
  compileChain(entriesFrom(entries), {
    service: 'web',
    datacenter: 'dc1',
    trustDomain: 'td.consul',
    ...overrides,
  })

const short = (key: string): string => key.replace('.default.default', '')
const versions = {
  DefaultSubset: 'v1',
  Subsets: { v1: { Filter: 'Service.Meta.v == 1' }, v2: { OnlyPassing: true } },
}

test('a service without entries has one TCP target', () => {
  expect(webChain([])).toMatchObject({
    default: true,
    protocol: 'tcp',
    startNode: 'resolver:web.default.default.dc1',
    targets: {
      'web.default.default.dc1': { sni: 'web.default.dc1.internal.td.consul', connectTimeoutMs: 5_000 },
    },
  })
})

test('as in Consul, defaults of a service hide the global protocol even if they have none', () => {
  const protocols = [[], [speaks('web', 'grpc')], [speaks('web', '')]].map(
    (own) => webChain([allHttp, ...own]).protocol,
  )
  expect(protocols).toEqual(['http', 'grpc', 'tcp'])
})

test('redirects are followed to their end, and another service resets the subset', () => {
  const { targets, default: isDefault } = webChain([
    resolver('web', { Redirect: { Service: 'old', ServiceSubset: 'a', Datacenter: 'dc2' } }),
    redirect('old', 'new'),
    resolver('new', versions),
  ])
  expect(isDefault).toBe(false)
  expect(Object.values(targets)).toMatchObject([
    { sni: 'v1.new.default.dc2.internal.td.consul', subset: { filter: 'Service.Meta.v == 1' } },
  ])
})

test('a subset has its own failover or that of *, without itself and without the failover of others', () => {
  const Failover = {
    '*': { Datacenters: ['dc1', 'dc2'] },
    v2: { Targets: [{ Service: 'spare' }, { ServiceSubset: 'v1' }] },
  }
  const { nodes, targets } = webChain([
    allHttp,
    router('web', { ServiceSubset: 'v2' }),
    resolver('web', { ...versions, Failover }),
    resolver('spare', { Failover: { '*': { Service: 'further' } } }),
  ])
  const failovers = Object.values(nodes).flatMap(
    (node) => node.resolver?.failover?.targets.map(short).join(' ') ?? [],
  )
  expect(failovers).toEqual(['spare.dc1 v1.web.dc1', 'v1.web.dc2'])
  expect(Object.keys(targets)).toHaveLength(4)
})

test('a router ends with a route to its service, and leads to splitters but never to routers', () => {
  const { nodes, startNode } = webChain([
    allHttp,
    router('web', { Service: 'api' }, { Service: 'api', ServiceSubset: 'v2' }),
    router('api', { Service: 'never' }),
    splitter('api', { Weight: 100 }),
    resolver('api', versions),
  ])
  const { routes = [] } = nodes[startNode] ?? {}
  expect(routes.map(({ nextNode }) => short(nextNode))).toEqual([
    'splitter:api',
    'resolver:v2.api.dc1',
    'resolver:web.dc1',
  ])
  expect(routes.at(-1)?.definition.match?.http?.pathPrefix).toBe('/')
})

test('splitters in a row become one, whose headers are set by the split that they pass last', () => {
  const headers = (x: string): object => ({
    RequestHeaders: { Set: { x, [x]: '1' } },
    ResponseHeaders: { Set: { x } },
  })
  const { nodes } = webChain([
    allHttp,
    splitter('web', { Weight: 25.5, Service: 'api', ...headers('outer') }, { Weight: 74.5 }),
    splitter('api', { Weight: 33.33, Service: 'a', ...headers('inner') }, { Weight: 66.67 }),
    resolver('web', { LoadBalancer: { Policy: 'maglev' } }),
  ])
  expect(Object.keys(nodes).filter((key) => key.startsWith('splitter:'))).toEqual([
    'splitter:web.default.default',
  ])
  const { splits = [], loadBalancer } = nodes['splitter:web.default.default'] ?? {}
  expect(splits.map(({ weight, nextNode }) => `${weight} ${short(nextNode)}`)).toEqual([
    '8.5 resolver:a.dc1',
    '17 resolver:api.dc1',
    '74.5 resolver:web.dc1',
  ])
  expect(splits[0]?.definition).toMatchObject({
    requestHeaders: { set: { x: 'inner', inner: '1', outer: '1' } },
    responseHeaders: { set: { x: 'outer' } },
  })
  expect(loadBalancer?.policy).toBe('maglev')
})

test.each<[ChainOverrides, string]>([
  [{ protocol: 'tcp', connectTimeoutMs: 5_000 }, ''],
  [{ protocol: 'http' }, '1a47f6e1'],
  [{ connectTimeoutMs: 7_000 }, '8b1bc506'],
  [{ protocol: 'grpc', connectTimeoutMs: 3_000, meshGatewayMode: 'local' }, 'f601fa26'],
])('the overrides %j have the hash that Consul 1.22.5 answered', (overrides, hash) => {
  expect(webChain([], overrides).customizationHash).toBe(hash)
})

test('a caller that speaks TCP skips routers and splitters', () => {
  const entries = [
    allHttp,
    router('web', { Service: 'api' }),
    splitter('web', { Weight: 100, Service: 'api' }),
  ]
  expect(webChain(entries, { protocol: 'tcp' })).toMatchObject({
    startNode: 'resolver:web.default.default.dc1',
    protocol: 'tcp',
    customizationHash: '96f2c150',
  })
})

test('an external SNI replaces the SNI but not the name', () => {
  expect(
    Object.values(webChain([entry('service-defaults', 'web', { ExternalSNI: 'x.example' })]).targets),
  ).toMatchObject([{ external: true, sni: 'x.example', name: 'web.default.dc1.internal.td.consul' }])
})

test('names that objects inherit are no subsets, and two targets never share an ID', () => {
  expect(() => webChain([allHttp, router('web', { ServiceSubset: 'constructor' })])).toThrow(
    'does not have a subset',
  )
  const clash = [allHttp, resolver('web', versions), router('web', { Service: 'v1.web' })]
  expect(() => webChain(clash)).toThrow('both have a target named "v1.web.default.default.dc1"')
})

test('a chain comes back unchanged from its JSON', () => {
  const compiled = webChain([
    allHttp,
    router('web', { Service: 'api', RequestTimeout: '4s', RetryOn: ['5xx'] }),
    splitter('web', { Weight: 0, ServiceSubset: 'v2' }, { Weight: 100 }),
    resolver('web', { ...versions, RequestTimeout: '1.5s', Failover: { '*': { Datacenters: ['dc2'] } } }),
  ])
  expect(readChain(JSON.parse(JSON.stringify({ Chain: chain.toJson(compiled) })))).toEqual(compiled)
})
