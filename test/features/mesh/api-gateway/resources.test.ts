/** What Envoy gets as an API gateway. */
import { expect, test } from 'vitest'
import type { EnvoyJson } from '../../../../src/features/mesh/envoy/resource.ts'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import type { ApiGatewayState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import { apiGateway, leafWith, trustDomain } from '../envoy/states.ts'
import {
  allHttp,
  gateway,
  httpRoute,
  inFiles,
  on,
  rule,
  secure,
  speaksTcp,
  sql,
  tcpRoute,
  web,
} from './written.ts'

/** By name, with clusters named like their services. Every resource must encode. */
function built(state: ApiGatewayState, type: string): Record<string, EnvoyJson> {
  const all = envoyResources(state)
  for (const each of all) encodeResource(each)
  const text = JSON.stringify(all.filter((each) => each.type === type).map(({ name, json }) => [name, json]))
  return Object.fromEntries(JSON.parse(text.replaceAll(`.default.dc1.internal.${trustDomain}`, '')))
}

interface Host {
  readonly domains: readonly string[]
  readonly routes: readonly { readonly match: EnvoyJson; readonly route?: EnvoyJson }[]
}

const hostsOf = (state: ApiGatewayState): Host[] => built(state, 'route')['8080']?.['virtual_hosts'] as Host[]
const serving = (...entries: readonly object[]): ApiGatewayState =>
  apiGateway([allHttp, gateway(web()), ...entries])
const routesFor = (...Rules: readonly object[]): Host['routes'] =>
  hostsOf(serving(httpRoute('shop', { Rules })))[0]?.routes ?? []

const overview = (state: ApiGatewayState): string[] =>
  hostsOf(state).flatMap(({ domains, routes }) =>
    routes.map(
      ({ match, route }) => `${domains.join()}${match['prefix']} ${(route?.['cluster'] as string) ?? 503}`,
    ),
  )

test('the routes of a host are merged, and the longer path goes first', () => {
  const Hostnames = ['Shop.example.com', 'shop.example.com:8080']
  const state = serving(
    httpRoute('a', { Hostnames, Rules: [rule('/', 'shop'), rule('/cart', 'cart')] }),
    httpRoute('b', { Hostnames, Rules: [rule('/cart', 'late'), rule('/cart/pay', 'pay')] }),
    httpRoute('rest'),
  )
  expect(overview(state)).toEqual([
    'shop.example.com/cart/pay pay',
    'shop.example.com/cart cart',
    'shop.example.com/ shop',
    '*/ rest',
  ])
})

test('a route from Consul that wants a JWT answers 503, and no other route takes its requests', () => {
  const Filters = { JWT: { Providers: [{ Name: 'okta' }] } }
  const guarded = httpRoute('admin', { Rules: [rule('/admin', 'shop', { Filters })] })
  expect(overview(serving(guarded, httpRoute('shop')))).toEqual(['*/admin 503', '*/ shop'])
})

test("a listener's host limits those of its routes", () => {
  const Hostnames = ['a.example.com', 'badexample.com', 'example.org']
  const routes = [httpRoute('a', { Hostnames }), httpRoute('b')]
  expect(overview(apiGateway([allHttp, gateway(web({ Hostname: '*.example.com' })), ...routes]))).toEqual([
    'a.example.com/ a',
    '*.example.com/ b',
  ])
})

test('matches and filters become those of Envoy, and an empty value is compared too', () => {
  const match = {
    Path: { Match: 'exact', Value: '/a' },
    Method: 'post',
    Headers: [{ Name: 'X-A', Match: 'exact', Value: '' }],
    Query: [{ Name: 'q', Match: 'present' }],
  }
  const Filters = {
    URLRewrite: { Path: '/b' },
    TimeoutFilter: { RequestTimeout: '2s' },
    RetryFilter: { NumRetries: 2, RetryOnConnectFailure: true },
    Headers: [{ Set: { by: 'rule' } }],
  }
  const Services = [{ Name: 'shop', Filters: { Headers: [{ Set: { by: 'service' } }] } }]
  const ResponseFilters = { Headers: [{ Remove: ['server'] }] }
  expect(routesFor({ Matches: [match], Filters, ResponseFilters, Services })).toMatchObject([
    {
      match: {
        path: '/a',
        headers: [{ name: 'x-a', string_match: { safe_regex: { regex: '^$' } } }, { name: ':method' }],
        query_parameters: [{ name: 'q', present_match: true }],
      },
      route: { cluster: 'shop', prefix_rewrite: '/b', timeout: '2s', retry_policy: { num_retries: 2 } },
      request_headers_to_add: [{ header: { key: 'by', value: 'service' } }],
      response_headers_to_remove: ['server'],
    },
  ])
})

test('a rewritten path gets no second slash, and cannot leave its new prefix', () => {
  const Filters = { URLRewrite: { Path: '/public/' } }
  const guard = { name: ':path', invert_match: true, string_match: { prefix: '/static..' } }
  expect(routesFor(rule('/static', 'shop', { Filters }))).toMatchObject([
    { match: { prefix: '/static/', headers: [] }, route: { prefix_rewrite: '/public/' } },
    { match: { prefix: '/static', headers: [guard] }, route: { prefix_rewrite: '/public/' } },
  ])
})

test('a path also matches in the spelling that Envoy gives to requests', () => {
  const prefixes = routesFor(rule('/%7Euser/a|b%2F', 'shop')).map(({ match }) => match['prefix'])
  expect(prefixes).toEqual(['/%7Euser/a|b%2F', '/~user/a%7Cb%2F'])
})

test('paths are normalized as at the sidecars', () => {
  const RequestNormalization = { MergeSlashes: true, PathWithEscapedSlashesAction: 'UNESCAPE_AND_FORWARD' }
  const state = serving({ Kind: 'mesh', HTTP: { Incoming: { RequestNormalization } } }, httpRoute('shop'))
  expect(JSON.stringify(built(state, 'listener'))).toContain(
    '"normalize_path":true,"merge_slashes":true,"path_with_escaped_slashes_action":"UNESCAPE_AND_FORWARD"',
  )
})

test("weights multiply with a service's splitter, and its router does not apply", () => {
  const state = serving(
    { Kind: 'service-splitter', Name: 'shop', Splits: [{ Weight: 50 }, { Weight: 50, Service: 'next' }] },
    { Kind: 'service-router', Name: 'shop', Routes: [{ Destination: { Service: 'routed' } }] },
    httpRoute('shop', { Rules: [{ Services: [{ Name: 'shop', Weight: 3 }, { Name: 'cart' }] }] }),
  )
  expect(hostsOf(state)[0]?.routes[0]?.route?.['weighted_clusters']).toMatchObject({
    clusters: [
      { name: 'shop', weight: 3_750 },
      { name: 'next', weight: 3_750 },
      { name: 'cart', weight: 2_500 },
    ],
  })
  expect(Object.keys(built(state, 'cluster')).toSorted()).toEqual(['cart', 'next', 'shop'])
})

test.each([
  ['0 beside a positive weight gets no traffic', [9, 0], 'a'],
  ['nor beside an omitted one', [0, undefined], 'b'],
  ['the others divide it', [3, 0, 1], 'a 7500, c 2500'],
  ['an omitted weight is 1', [9, undefined], 'a 9000, b 1000'],
  ['all get equal shares if all have 0', [0, 0], 'a 5000, b 5000'],
])('in a rule, %s', (_case, weights, shares) => {
  const Services = weights.map((Weight, at) => ({ Name: 'abc'[at], Weight }))
  const { cluster, weighted_clusters: split } = routesFor({ Services })[0]?.route ?? {}
  const { clusters } = (split ?? {}) as { clusters?: readonly { name: string; weight: number }[] }
  expect(clusters?.map(({ name, weight }) => `${name} ${weight}`).join(', ') ?? cluster).toBe(shares)
})

test('a rule without a readable service answers 503, and no later rule gets its requests', () => {
  const Rules = [rule('/', 'shop'), rule('/admin', 'admin'), rule('/no', '', { Services: [] })]
  const state = serving(httpRoute('shop', { Rules }))
  const upstreams = new Map([...state.upstreams].filter(([name]) => name !== 'admin'))
  expect(overview({ ...state, upstreams })).toEqual(['*/admin 503', '*/no 503', '*/ shop'])
})

test('a service that has another protocol or cannot be read closes only its share of a rule', () => {
  const Services = [{ Name: 'shop', Weight: 7 }, { Name: 'hidden', Weight: 2 }, { Name: 'next' }]
  const state = serving(speaksTcp('next'), httpRoute('shop', { Rules: [{ Services }] }))
  const upstreams = new Map([...state.upstreams].filter(([name]) => name !== 'hidden'))
  expect(Object.keys(built(state, 'cluster')).toSorted()).toEqual(['hidden', 'shop'])
  expect(overview({ ...state, upstreams })).toEqual(['*/ 503', '*/ shop'])
  expect(hostsOf({ ...state, upstreams })[0]?.routes[0]?.match['runtime_fraction']).toEqual({
    default_value: { numerator: 3_000, denominator: 'TEN_THOUSAND' },
  })
})

test('only the listener with a fault stays closed', () => {
  const listenersWith = (...entries: readonly object[]): string[] =>
    Object.keys(built(apiGateway([gateway(web(), secure('shop'), sql), ...entries]), 'listener'))
  expect(listenersWith(tcpRoute('db'))).toEqual(['http:10.0.0.9:8080', 'db:10.0.0.9:5432'])
  expect(listenersWith(tcpRoute('db'), tcpRoute('other', on('sql')))).toEqual(['http:10.0.0.9:8080'])
})

test('each certificate is a secret of its own, and listeners on one port share a socket', () => {
  const TLS = { Certificates: [{ Kind: 'file-system-certificate', Name: 'B' }] }
  const state = apiGateway([
    { Kind: 'inline-certificate', Name: 'a', Certificate: 'chain', PrivateKey: 'key' },
    inFiles('b', { cert: '/b.pem', key: '/b-key.pem' }),
    gateway(secure('a', 'absent'), web({ Port: 8443, TLS })),
  ])
  expect(built(state, 'secret')).toMatchObject({
    'inline-certificate/a': { tls_certificate: { private_key: { inline_string: 'key' } } },
    'file-system-certificate/b': { tls_certificate: { private_key: { filename: '/b-key.pem' } } },
  })
  const secrets = [{ name: 'inline-certificate/a' }, { name: 'file-system-certificate/b' }]
  const typed_config = { common_tls_context: { tls_certificate_sds_secret_configs: secrets } }
  expect(Object.values(built(state, 'listener'))).toMatchObject([
    { filter_chains: [{ transport_socket: { typed_config } }] },
  ])
})

test('the limits of a service replace the defaults field by field', () => {
  const state = apiGateway([
    { ...gateway(sql), Defaults: { MaxConnections: 5, MaxPendingRequests: 6 } },
    speaksTcp('db'),
    tcpRoute('db', { Services: [{ Name: 'db', Limits: { MaxConnections: 7 } }] }),
  ])
  expect(built(state, 'cluster')['db']).toMatchObject({
    circuit_breakers: { thresholds: [{ max_connections: 7, max_pending_requests: 6 }] },
  })
})

test('a new leaf changes no other resource', () => {
  const state = serving(httpRoute('shop'))
  const known = new Set(envoyResources(state))
  const renewed = envoyResources({ ...state, leaf: leafWith('next') }).filter((each) => !known.has(each))
  expect(renewed.map(({ name }) => name)).toEqual(['leaf:edge'])
})
