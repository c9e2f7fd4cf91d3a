import { describe, expect, test } from 'vitest'
import { envoyResources } from '../../../../src/features/mesh/envoy/resources.ts'
import type { ProxyState, SidecarState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import {
  endpoint,
  ingress,
  intentionOf,
  leafWith,
  rootsWith,
  sidecar,
  terminating,
  trustDomain,
  uriOf,
} from './states.ts'

const short = (text: string): string =>
  text.replaceAll(`.default.dc1.internal.${trustDomain}`, '.SNI').replaceAll(trustDomain, 'TD')

/** By type and name, with short server names. Every resource must encode. */
function build(state: ProxyState): Record<string, unknown> {
  const resources = envoyResources(state)
  for (const each of resources) encodeResource(each)
  return JSON.parse(
    short(
      JSON.stringify(Object.fromEntries(resources.map(({ type, name, json }) => [`${type} ${name}`, json]))),
    ),
  ) as Record<string, unknown>
}

const namesOf = (built: object, type: string): string[] =>
  Object.keys(built).flatMap((key) => (key.startsWith(`${type} `) ? [key.slice(type.length + 1)] : []))

/** The values of a field, at any depth. */
function find(json: unknown, field: string): unknown[] {
  if (typeof json !== 'object' || json === null) return []
  return Object.entries(json).flatMap(([key, value]): unknown[] =>
    key === field ? [value] : find(value, field),
  )
}

/** The resources that are other objects than before. */
function renewed(before: ProxyState, after: ProxyState): string[] {
  const known = new Set(envoyResources(before))
  return envoyResources(after).flatMap((each) =>
    known.has(each) ? [] : [short(`${each.type} ${each.name}`)],
  )
}

const http = { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } }
const toDb = { Upstreams: [{ DestinationName: 'db', LocalBindPort: 9191 }] }
const subsets = { v1: { Filter: 'Service.Meta.v == 1' }, v2: { Filter: 'Service.Meta.v == 2' } }
const publicListener = 'listener public_listener:10.0.0.9:21000'

describe('a sidecar', () => {
  test("has Consul's names", () => {
    const Upstreams = [
      ...toDb.Upstreams,
      {
        DestinationName: 'far',
        Datacenter: 'dc1',
        LocalBindSocketPath: '/run/far',
        LocalBindSocketMode: '0600',
      },
      { DestinationName: 'near', DestinationType: 'prepared_query', LocalBindPort: 9193 },
    ]
    const built = build(sidecar({ Upstreams }))
    expect(namesOf(built, 'listener')).toEqual([
      'public_listener:10.0.0.9:21000',
      'db:127.0.0.1:9191',
      'far?dc=dc1:/run/far',
      'prepared_query:near:127.0.0.1:9193',
    ])
    expect(namesOf(built, 'cluster')).toEqual(['local_app', 'db.SNI', 'far.SNI', 'near.default.dc1.query.TD'])
    expect(namesOf(built, 'endpoints')).toEqual(namesOf(built, 'cluster'))
    expect(find(built, 'stat_prefix')).toEqual(
      expect.arrayContaining([
        'public_listener',
        'connect_authz',
        'upstream.db.default.default.dc1',
        'upstream.prepared_query_near',
      ]),
    )
    expect(find(built, 'pipe')).toEqual([{ path: '/run/far', mode: 0o600 }])
  })

  test('changes no listener and no cluster for a new leaf, root, intention or instance', () => {
    const state = sidecar(toDb, [http])
    expect(renewed(state, { ...state })).toEqual([])
    expect(renewed(state, { ...state, leaf: leafWith('new') })).toEqual(['secret leaf:web'])
    const rules = ['extension intentions:network:web', 'extension intentions:http:web', 'secret callers:web']
    expect(renewed(state, { ...state, roots: rootsWith('new') })).toEqual(['secret roots', ...rules])
    const intentions = { list: [intentionOf('a', 'web', 'allow')], defaultAllow: false }
    expect(renewed(state, { ...state, intentions })).toEqual([...rules, 'endpoints local_app'])
    expect(renewed(state, withTarget(state, { endpoints: [endpoint('10.0.0.2')] }))).toEqual([
      'endpoints db.SNI',
    ])
  })

  function withTarget(state: SidecarState, change: object): SidecarState {
    const upstreams = state.upstreams.map((each) => {
      const targets = new Map([...each.state.targets].map(([id, target]) => [id, { ...target, ...change }]))
      return { ...each, state: { ...each.state, targets } }
    })
    return { ...state, upstreams }
  }

  test.each(['tcp', 'http', 'http2', 'grpc'])(
    'guards %s, and keeps the rules of the other layer',
    (protocol) => {
      const built = build(sidecar({ Config: { protocol } }))
      expect(namesOf(built, 'extension')).toEqual(['intentions:network:web', 'intentions:http:web'])
      expect(find(built[publicListener], 'require_client_certificate')).toEqual([true])
      expect(JSON.stringify(built[publicListener])).toContain(
        `intentions:${protocol === 'tcp' ? 'network' : 'http'}:web`,
      )
      expect(find(built['cluster local_app'], 'http2_protocol_options')).toHaveLength(
        /2|grpc/.test(protocol) ? 1 : 0,
      )
    },
  )

  test('accepts only the identity of the target, and nobody if it knows none', () => {
    const state = sidecar(toDb, [{ Kind: 'service-defaults', Name: 'db', ExternalSNI: 'db.example.com' }])
    const cluster = build(state)['cluster db.SNI']
    expect([find(cluster, 'sni'), find(cluster, 'exact')]).toEqual([['db.example.com'], [short(uriOf('db'))]])
    expect(find(build(withTarget(state, { identities: [] }))['cluster db.SNI'], 'exact')).toEqual([
      'spiffe://nobody.invalid',
    ])
  })

  test('lists each address once, and resolves host names', () => {
    const endpoints = [
      endpoint('10.0.0.1', { isHealthy: false }),
      endpoint('10.0.0.1', { weight: 300 }),
      endpoint('::1', { isHealthy: false }),
      endpoint('10.0.0.2', { port: 0 }),
    ]
    const listed = build(withTarget(sidecar(toDb), { endpoints }))['endpoints db.SNI']
    expect(find(listed, 'lb_endpoints')).toMatchObject([
      [{ health_status: 'HEALTHY', load_balancing_weight: 300 }, { health_status: 'UNHEALTHY' }],
    ])
    const named = build(withTarget(sidecar(toDb), { endpoints: [...endpoints, endpoint('db.example.com')] }))
    expect(named['cluster db.SNI']).toMatchObject({ type: 'STRICT_DNS' })
    expect(namesOf(named, 'endpoints')).toEqual(['local_app'])
  })

  test('follows routers and splitters', () => {
    const Match = {
      HTTP: {
        PathPrefix: '/old',
        CaseInsensitive: true,
        Methods: ['GET', 'PUT'],
        Header: [{ Name: 'X-A', Present: true, Invert: true }],
        QueryParam: [{ Name: 'q', Exact: '1' }],
      },
    }
    const Destination = {
      ServiceSubset: 'v2',
      PrefixRewrite: '/new',
      RequestTimeout: '1.5s',
      IdleTimeout: '1m',
      NumRetries: 2,
      RetryOnConnectFailure: true,
      RetryOnStatusCodes: [503],
      RequestHeaders: { Set: { a: '100% %START_TIME%' }, Remove: ['b'] },
    }
    const built = build(
      sidecar(toDb, [
        http,
        { Kind: 'service-resolver', Name: 'db', Subsets: subsets, RequestTimeout: '30s' },
        {
          Kind: 'service-splitter',
          Name: 'db',
          Splits: [
            { Weight: 66.67, ServiceSubset: 'v1' },
            { Weight: 33.33, ServiceSubset: 'v2', ResponseHeaders: { Add: { c: 'd' } } },
          ],
        },
        { Kind: 'service-router', Name: 'db', Routes: [{ Match, Destination }] },
      ]),
    )
    const match = {
      prefix: '/old',
      case_sensitive: false,
      headers: [
        { name: 'x-a', present_match: true, invert_match: true },
        { name: ':method', string_match: { safe_regex: { regex: 'GET|PUT' } } },
      ],
      query_parameters: [{ name: 'q', string_match: { exact: '1' } }],
    }
    const retries = {
      retry_on: 'connect-failure,retriable-status-codes',
      num_retries: 2,
      retriable_status_codes: [503],
    }
    const clusters = [
      { name: 'v1.db.SNI', weight: 6667 },
      {
        name: 'v2.db.SNI',
        weight: 3333,
        response_headers_to_add: [{ append_action: 'APPEND_IF_EXISTS_OR_ADD' }],
      },
    ]
    expect(find(built['route db'], 'routes')[0]).toMatchObject([
      {
        match,
        route: {
          cluster: 'v2.db.SNI',
          prefix_rewrite: '/new',
          timeout: '1.5s',
          idle_timeout: '60s',
          retry_policy: retries,
        },
        request_headers_to_add: [
          { header: { key: 'a', value: '100%% %START_TIME%' }, append_action: 'OVERWRITE_IF_EXISTS_OR_ADD' },
        ],
        request_headers_to_remove: ['b'],
      },
      { match: { prefix: '/' }, route: { weighted_clusters: { clusters }, timeout: '30s' } },
    ])
  })

  test('fails over, balances and limits as the resolver and the upstream say', () => {
    const HashPolicies = [
      { Field: 'cookie', FieldValue: 'id', CookieConfig: { Session: true }, Terminal: true },
      { SourceIP: true },
    ]
    const LoadBalancer = { Policy: 'ring_hash', RingHashConfig: { MaximumRingSize: 64 }, HashPolicies }
    const resolver = {
      Kind: 'service-resolver',
      Name: 'db',
      ConnectTimeout: '2s',
      Failover: { '*': { Service: 'spare' } },
      LoadBalancer,
    }
    const Config = {
      limits: [{ max_connections: '7', MaxPendingRequests: 0 }],
      passive_health_check: { Interval: 3e9, max_failures: 2, base_ejection_time: '1m' },
      balance_outbound_connections: 'exact_balance',
    }
    const proxy = { Upstreams: [{ ...toDb.Upstreams[0], Config }] }
    const built = build(sidecar(proxy, [http, resolver]))
    expect(find(built['cluster db.SNI'], 'clusters')).toEqual([
      ['failover-target~0~db.SNI', 'failover-target~1~db.SNI'],
    ])
    expect(built['cluster failover-target~1~db.SNI']).toMatchObject({
      connect_timeout: '2s',
      lb_policy: 'RING_HASH',
      ring_hash_lb_config: { minimum_ring_size: 64, maximum_ring_size: 64 },
      circuit_breakers: { thresholds: [{ max_connections: 7, max_pending_requests: 0 }] },
      outlier_detection: { interval: '3s', consecutive_5xx: 2, base_ejection_time: '60s' },
      transport_socket: { typed_config: { sni: 'spare.SNI' } },
    })
    expect(find(built['route db'], 'hash_policy')).toMatchObject([
      [{ cookie: { name: 'id', ttl: '0s' }, terminal: true }, { connection_properties: { source_ip: true } }],
    ])
    expect(build(sidecar(proxy, [resolver]))['listener db:127.0.0.1:9191']).toMatchObject({
      connection_balance_config: { exact_balance: {} },
      filter_chains: [
        { filters: [{ typed_config: { cluster: 'db.SNI', hash_policy: [{ source_ip: {} }] } }] },
      ],
    })
  })

  test('applies its own settings, and survives unusable ones', () => {
    const Config = {
      protocol: 'http',
      bind_address: '0.0.0.0',
      bind_port: '20000',
      max_inbound_connections: 5,
      local_request_timeout_ms: 0,
      local_connect_timeout_ms: 250,
    }
    const built = build(sidecar({ Config, LocalServicePort: 0, LocalServiceSocketPath: '/run/web' }))
    const listener = built['listener public_listener:0.0.0.0:20000']
    expect([find(listener, 'max_connections'), find(listener, 'timeout')]).toEqual([[5], ['0s']])
    expect(built['cluster local_app']).toMatchObject({ connect_timeout: '0.25s' })
    expect(find(built['endpoints local_app'], 'pipe')).toEqual([{ path: '/run/web' }])
    const unusable = {
      protocol: 7,
      bind_address: [],
      bind_port: 'x',
      max_inbound_connections: -1,
      local_connect_timeout_ms: {},
    }
    expect(build(sidecar({ Config: unusable }))).toEqual(build(sidecar()))
  })

  test('follows the entry mesh', () => {
    const CipherSuites = [
      'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256',
      'TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA',
      'TLS_RSA_WITH_AES_256_GCM_SHA384',
    ]
    const RequestNormalization = {
      MergeSlashes: true,
      PathWithEscapedSlashesAction: 'REJECT_REQUEST',
      HeadersWithUnderscoresAction: 'DROP_HEADER',
    }
    const mesh = {
      Kind: 'mesh',
      TLS: { Incoming: { TLSMinVersion: 'TLSv1_2', CipherSuites } },
      HTTP: { SanitizeXForwardedClientCert: true, Incoming: { RequestNormalization } },
    }
    const proxy = { ...toDb, Config: { protocol: 'http' } }
    const [plain, built] = [build(sidecar(proxy)), build(sidecar(proxy, [mesh]))]
    expect(find(built, 'tls_params')).toEqual([
      {
        tls_minimum_protocol_version: 'TLSv1_2',
        cipher_suites: ['ECDHE-ECDSA-CHACHA20-POLY1305', 'ECDHE-RSA-AES128-SHA', 'AES256-GCM-SHA384'],
      },
      {},
    ])
    expect(find(plain, 'tls_maximum_protocol_version')).toEqual(['TLSv1_3'])
    expect([plain, built].map((each) => find(each, 'forward_client_cert_details'))).toEqual([
      ['APPEND_FORWARD'],
      [],
    ])
    expect(find(built[publicListener], 'typed_config')[0]).toMatchObject({
      normalize_path: true,
      merge_slashes: true,
      path_with_escaped_slashes_action: 'REJECT_REQUEST',
      common_http_protocol_options: { headers_with_underscores_action: 'DROP_HEADER' },
    })
  })

  test('exposes single paths, and those of checks only to its host', () => {
    const Paths = [
      { Path: '/metrics', LocalPathPort: 9100, ListenerPort: 21500 },
      { Path: '/health', LocalPathPort: 8080, ListenerPort: 21501, ParsedFromCheck: true },
      { Path: '/h2', LocalPathPort: 8080, ListenerPort: 21502, Protocol: 'http2' },
    ]
    const built = build(sidecar({ Expose: { Paths } }))
    const exposed = ['metrics:10.0.0.9:21500', 'health:10.0.0.9:21501', 'h2:10.0.0.9:21502'].map(
      (name) => built[`listener exposed_path_${name}`],
    )
    expect(find(exposed, 'match')).toEqual(Paths.map(({ Path }) => ({ path: Path })))
    expect(find(exposed, 'cluster')).toEqual(['exposed_cluster_9100', 'local_app', 'exposed_cluster_8080'])
    expect(exposed.map((each) => find(each, 'address_prefix'))).toEqual([[], ['127.0.0.0', '10.0.0.9'], []])
  })

  test('writes access logs', () => {
    const logs = (AccessLogs: object): unknown[] =>
      find(build(sidecar({ AccessLogs }))[publicListener], 'access_log').flat()
    expect(logs({})).toEqual([])
    expect(find(logs({ Enabled: true }), 'json_format')).toMatchObject([
      { duration: '%DURATION%' },
      { method: '%REQ(:METHOD)%' },
    ])
    expect(
      logs({
        Enabled: true,
        DisableListenerLogs: true,
        Type: 'file',
        Path: '/log',
        TextFormat: '%DURATION%',
      }),
    ).toMatchObject([
      {
        typed_config: { path: '/log', log_format: { text_format_source: { inline_string: '%DURATION%\n' } } },
      },
    ])
  })
})

describe('an ingress gateway', () => {
  const tcp = { Kind: 'service-defaults', Name: 'db', Protocol: 'tcp' }
  const Services = [
    { Name: '*' },
    { Name: 'shop', Hosts: ['shop.example.com'], MaxConnections: 3, ResponseHeaders: { Remove: ['server'] } },
  ]
  const Listeners = [
    { Port: 8080, Protocol: 'http', Services },
    { Port: 5432, Protocol: 'tcp', TLS: { Enabled: true }, Services: [{ Name: 'db' }] },
  ]
  const state = ingress(
    { Listeners, Defaults: { MaxConnections: 9, MaxPendingRequests: 4 } },
    [http, tcp],
    ['api', 'API', 'db', 'shop'],
  )

  test("serves hosts, and under a wildcard the services with the listener's protocol", () => {
    const built = build(state)
    expect(namesOf(built, 'listener')).toEqual(['http:10.0.0.9:8080', 'db:10.0.0.9:5432'])
    expect(find(built['route 8080'], 'domains')).toEqual([
      ['shop.example.com', 'shop.example.com:8080'],
      ['api.ingress.*'],
    ])
    expect(find(built['route 8080'], 'response_headers_to_remove')).toEqual([['server']])
    expect(find([built['cluster shop.SNI'], built['cluster api.SNI']], 'thresholds').flat()).toEqual([
      { max_connections: 3, max_pending_requests: 4 },
      { max_connections: 9, max_pending_requests: 4 },
    ])
    expect(find(built['listener http:10.0.0.9:8080'], 'transport_socket')).toEqual([])
    expect(find(built['listener db:10.0.0.9:5432'], 'tls_certificate_sds_secret_configs')).toMatchObject([
      [{ name: 'leaf:edge' }],
    ])
  })

  test('normalizes paths as the sidecars do, in requests and in routes', () => {
    const Routes = [{ Match: { HTTP: { PathPrefix: '/%7Euser/a|b' } } }]
    const under = (RequestNormalization: object): ReturnType<typeof build> => {
      const mesh = { Kind: 'mesh', HTTP: { Incoming: { RequestNormalization } } }
      return build(
        ingress({ Listeners }, [http, tcp, mesh, { Kind: 'service-router', Name: 'shop', Routes }]),
      )
    }
    const built = under({ MergeSlashes: true, PathWithEscapedSlashesAction: 'REJECT_REQUEST' })
    const listener = built['listener http:10.0.0.9:8080']
    expect(find(listener, 'merge_slashes')).toEqual([true])
    expect(find(listener, 'path_with_escaped_slashes_action')).toEqual(['REJECT_REQUEST'])
    expect(find(built['route 8080'], 'prefix')).toEqual(['/~user/a%7Cb', '/'])
    const raw = under({ InsecureDisablePathNormalization: true })
    expect(find(raw['route 8080'], 'prefix')).toEqual(['/%7Euser/a|b', '/'])
  })

  test('changes only its secret for a new leaf', () => {
    expect(renewed(state, { ...state, leaf: leafWith('new') })).toEqual(['secret leaf:edge'])
  })

  test('gives a service with its own certificate its own filter chain and routes', () => {
    const own = { Name: 'shop', Hosts: ['shop.example.com:443'], TLS: { SDS: { CertResource: 'shop' } } }
    const TLS = { SDS: { ClusterName: 'vault', CertResource: 'all' }, TLSMinVersion: 'TLSv1_3' }
    const built = build(
      ingress({ TLS, Listeners: [{ Port: 443, Protocol: 'http', Services: [own, { Name: 'api' }] }] }, [
        http,
      ]),
    )
    const listener = built['listener http:10.0.0.9:443']
    expect(find(listener, 'server_names')).toEqual([['shop.example.com']])
    expect(find(listener, 'tls_certificate_sds_secret_configs').flat()).toMatchObject([
      { name: 'shop' },
      { name: 'all' },
    ])
    expect(find(listener, 'cluster_name')).toEqual(['vault', 'vault'])
    expect(find(listener, 'tls_minimum_protocol_version')).toEqual(['TLSv1_3', 'TLSv1_3'])
    expect([built['route 443_shop'], built['route 443']].map((each) => find(each, 'cluster'))).toEqual([
      ['shop.SNI'],
      ['api.SNI'],
    ])
  })
})

describe('a terminating gateway', () => {
  const written = [
    { Kind: 'service-defaults', Name: 'pay', Protocol: 'http' },
    { Kind: 'service-resolver', Name: 'pay', Subsets: subsets, DefaultSubset: 'v1', RequestTimeout: '3s' },
  ]
  const links = {
    pay: { AutoHostRewrite: true, CAFile: '/ca.pem', SNI: 'pay.example.com' },
    mail: {},
    MAIL: {},
  }

  test('has a guarded filter chain for each service and subset', () => {
    const built = build(terminating(links, { written }))
    const listener = built['listener default:10.0.0.9:21000']
    expect(find(listener, 'server_names').flat()).toEqual(['pay.SNI', 'v1.pay.SNI', 'v2.pay.SNI', 'mail.SNI'])
    expect(find(listener, 'config_discovery')).toHaveLength(4)
    expect(find(find(listener, 'tls_certificate_sds_secret_configs'), 'name')).toEqual([
      'leaf:pay',
      'leaf:pay',
      'leaf:pay',
      'leaf:mail',
    ])
    expect(find(built['endpoints pay.SNI'], 'socket_address')).toMatchObject([{ address: '10.0.1.1' }])
    expect(find(built['route pay.SNI'], 'route')).toMatchObject([{ auto_host_rewrite: true, timeout: '3s' }])
    expect(find(built['cluster pay.SNI'], 'combined_validation_context')).toMatchObject([
      {
        default_validation_context: {
          match_typed_subject_alt_names: [{ san_type: 'DNS', matcher: { exact: 'pay.example.com' } }],
        },
        validation_context_sds_secret_config: { name: 'files:["/ca.pem"]' },
      },
    ])
    expect(find(built['secret files:["/ca.pem"]'], 'trusted_ca')).toEqual([{ filename: '/ca.pem' }])
    expect(built['cluster mail.SNI']).not.toHaveProperty('transport_socket')
  })

  test('changes neither its listener nor a cluster for an intention', () => {
    const state = terminating({ mail: {} }, { addresses: ['mail.example.com'] })
    const services = state.services.map((each) => ({ ...each, intentions: { list: [], defaultAllow: true } }))
    expect(renewed(state, { ...state, services }).map((name) => name.split(' ')[0])).toEqual([
      'extension',
      'extension',
      'secret',
    ])
    expect(build(state)['cluster mail.SNI']).toMatchObject({ type: 'LOGICAL_DNS' })
  })

  test('listens where Nomad tells it to, also without services', () => {
    const Config = {
      envoy_gateway_no_default_bind: true,
      envoy_gateway_bind_addresses: { lan: { Address: '0.0.0.0', Port: 8443 } },
    }
    expect(namesOf(build(terminating({}, { proxy: { Config } })), 'listener')).toEqual(['lan:0.0.0.0:8443'])
  })
})
