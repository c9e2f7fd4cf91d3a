/** Entries of all kinds and registrations, with values at the edges of what a write accepts. */
import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'

type Any = fc.Arbitrary<unknown>

const one = (...values: readonly unknown[]): Any => fc.constantFrom(...values)
/** Mostly `usual`, because one refused value costs the whole entry. */
const rarely = (usual: Any, ...odd: readonly unknown[]): Any =>
  fc.oneof({ arbitrary: usual, weight: 7 }, { arbitrary: one(...odd), weight: 1 })
const some = (fields: Readonly<Record<string, Any>>): Any => fc.record(fields, { requiredKeys: [] })
const joined = (...parts: readonly Any[]): Any => fc.tuple(...parts).map((all) => Object.assign({}, ...all))
const few = (item: Any, maxLength = 2): Any => fc.array(item, { minLength: 1, maxLength })
const named = (key: Any, item: Any): Any => fc.dictionary(key as fc.Arbitrary<string>, item, { maxKeys: 2 })
const words = (text: string): string[] => text.trim().split(/\s+/)

const oddTexts = ['', ' ', 'a b', '\t', '\n', '\0', '\x7f', 'é', '名', '%', '%A%', '*', ':', '.', '/', '"']
const text = rarely(one('a', 'B-1', '%REQ(a)%', '5%'), ...oddTexts, 'x'.repeat(300), 'x'.repeat(17_000))
const count = rarely(one(0, 1, 2, 100), 101, 65_536, 2 ** 31, 2 ** 32 - 1, -1)
const percent = rarely(one(0, 1, 100), 101)
const duration = rarely(one('0s', '1ns', '1us', '1ms', '5s', '876000h'), '-1s', '2000000h')
const flag = fc.boolean()
const port = rarely(one(8_001, 8_002, 8_003, 8_004, 8_005, 8_006), 0, 21_000, 65_535, 65_536)
const address = rarely(
  one('127.0.0.1', 'localhost'),
  '',
  '0.0.0.0',
  '::',
  'a.example',
  '[::1]',
  'fe80::1%a',
  '1.2',
)

const atoms =
  words(String.raw`/ a . \d \W \b ^ $ \z | [^/] [[:alpha:]] (a|b) (?i) (?s:.) (?P<n>a) \Q.\E \Q \xff \x{7f}
  \377 \0 \pL \PN \p{Lu} \p{Any} \p{Greek} \p{^Han} é 名 😀 [é-名] [^名] \_`)
const oddAtoms =
  words(String.raw`\x{100} [\x{4e00}-\x{9fa5}] \400 \p{Emoji} \p{Ascii} \P{LC} [\p{Cn}] \p{Lc} \p{Garay}
  \p{Grek} \p{Assigned} [\xe9-é] \C (?=a) \1 ( \\`)
const repeat = one('', '', '', '*', '+?', '{2}', '{0,30}', '{400}')
const pattern = few(fc.tuple(rarely(one(...atoms), ...oddAtoms), repeat), 3).map((all) =>
  (all as string[][]).flat().join(''),
)

const path = rarely(
  one('/', '/a', '/a/', '/%2F', '/%', '/é', '/a?b#c'),
  ...oddTexts.map((each) => `/${each}`),
  '/'.repeat(4_096),
  'a',
)
const headerName = rarely(
  one('a', 'X-B', 'cookie', 'content-length'),
  ':path',
  ':a',
  'Host',
  'grpc-a',
  ...oddTexts,
)
const anyOf = (fields: Readonly<Record<string, Any>>): Any =>
  fc.oneof(...Object.entries(fields).map(([name, value]) => fc.record({ [name]: value })))
const conditions = { Present: one(true), Exact: text, Prefix: text, Suffix: text, Regex: pattern }
const match = (more: Readonly<Record<string, Any>>): Any =>
  joined(
    anyOf({ PathExact: path, PathPrefix: path, PathRegex: pattern }),
    some({
      Header: few(
        joined(fc.record({ Name: headerName, Invert: flag }), anyOf({ ...conditions, ...more })),
        1,
      ),
      Methods: one(['GET'], ['put', 'POST']),
    }),
  )

const modifiers = some({
  Add: named(headerName, text),
  Set: named(headerName, text),
  Remove: few(headerName),
})
const changes = fc.oneof(one({}), anyOf({ RequestHeaders: modifiers, ResponseHeaders: modifiers }))
const passiveCheck = some({
  Interval: duration,
  MaxFailures: count,
  EnforcingConsecutive5xx: percent,
  MaxEjectionPercent: percent,
  BaseEjectionTime: duration,
})
const limits = { MaxConnections: count, MaxPendingRequests: count, MaxConcurrentRequests: count }

const version = one('TLS_AUTO', 'TLSv1_0', 'TLSv1_1', 'TLSv1_2', 'TLSv1_2', 'TLSv1_3')
const suite = one(
  ...['ECDHE_ECDSA', 'ECDHE_RSA', 'RSA'].flatMap((key) =>
    words(
      'AES_128_GCM_SHA256 AES_256_GCM_SHA384 AES_128_CBC_SHA AES_256_CBC_SHA CHACHA20_POLY1305_SHA256',
    ).map((cipher) => `TLS_${key}_WITH_${cipher}`),
  ),
)
export const tlsSettings: Any = some({
  TLSMinVersion: version,
  TLSMaxVersion: version,
  CipherSuites: few(suite, 5),
})

/** Envoy's bootstrap has this cluster. */
export const sdsCluster = 'sds'
const sds = fc.record({ ClusterName: one(sdsCluster), CertResource: text })
const gatewayTls = joined(some({ Enabled: flag, SDS: sds }), fc.oneof(one({}), tlsSettings))
const host = rarely(
  one('a.example', 'B.example:8001', '*.example', 'c.example.', 'd', '*'),
  ...words(`*.service.consul [::1]:8081 ::1 :80 a.example:8002 A.example *:8001 *.example:8001 db.ingress.* é.example
    a/b a*b a.example:1:2 .a *.`),
)
const protocol = one('tcp', 'http', 'http', 'http', 'http2', 'grpc')
const hashPolicy = joined(
  rarely(
    fc.oneof(
      one({ SourceIP: true }),
      fc.record({ Field: one('header', 'query_parameter', 'cookie'), FieldValue: text }),
      fc.record({
        Field: one('cookie'),
        FieldValue: text,
        CookieConfig: some({ TTL: duration, Path: text }),
      }),
    ),
    {},
  ),
  some({ Terminal: flag }),
)
const ringSize = one(0, 1, 2_000, 8_388_608)
const balancer = fc.oneof(
  fc.record({ Policy: one('', 'random', 'round_robin') }),
  fc.record({ Policy: one('least_request'), LeastRequestConfig: some({ ChoiceCount: count }) }),
  fc.record({ Policy: one('maglev'), HashPolicies: few(hashPolicy) }),
  fc.record({
    Policy: one('ring_hash'),
    RingHashConfig: some({ MinimumRingSize: one(0, 1, 2_000), MaximumRingSize: ringSize }),
    HashPolicies: few(hashPolicy),
  }),
)
const expose = some({
  Paths: few(fc.record({ Path: path, ListenerPort: port, LocalPathPort: port, Protocol: one('', 'HTTP2') })),
})
const amount = rarely(count, 0.5, 1e30, '7', 'a')
const config = fc.oneof(
  one({}),
  anyOf({
    bind_address: address,
    bind_port: rarely(port, 1.5),
    envoy_gateway_bind_addresses: named(text, fc.record({ Address: address, Port: port })),
  }),
  some({
    local_connect_timeout_ms: amount,
    local_request_timeout_ms: amount,
    local_idle_timeout_ms: amount,
    max_inbound_connections: amount,
    connect_timeout_ms: amount,
    envoy_gateway_remote_tcp_enable_keepalive: flag,
    envoy_gateway_remote_tcp_keepalive_time: amount,
  }),
)
const accessLogs = joined(
  one({ Enabled: true }),
  fc.oneof(
    some({ TextFormat: text, Type: one('stderr', 'stdout', 'file') }),
    fc.record({
      JSONFormat: named(text, fc.oneof(text, one(null, 1, [1], {}))).map((each) => JSON.stringify(each)),
    }),
  ),
)

const entry = (Kind: string, Name: string, ...parts: readonly Any[]): Any =>
  joined(one({ Kind, Name }), ...parts)

/** `web` calls `db`, as do the gateways `edge` and `exit`. `file` is a certificate. */
const entries = (Protocol: string, file: string): Any[] => [
  entry('proxy-defaults', 'global', some({ Config: config, AccessLogs: accessLogs, Expose: expose })),
  ...['db', 'web'].map((name) => entry('service-defaults', name, one({ Protocol }))),
  entry(
    'service-defaults',
    'web',
    one({ Protocol }),
    some({
      MaxInboundConnections: count,
      LocalConnectTimeoutMs: count,
      LocalRequestTimeoutMs: count,
      BalanceInboundConnections: one('exact_balance'),
      UpstreamConfig: fc.record({
        Defaults: some({ ConnectTimeoutMs: count, Limits: some(limits), PassiveHealthCheck: passiveCheck }),
      }),
    }),
  ),
  entry(
    'mesh',
    'mesh',
    some({
      TLS: some({ Incoming: tlsSettings, Outgoing: tlsSettings }),
      HTTP: fc.record({
        Incoming: fc.record({
          RequestNormalization: some({
            InsecureDisablePathNormalization: flag,
            PathWithEscapedSlashesAction: one('REJECT_REQUEST', 'UNESCAPE_AND_FORWARD'),
            HeadersWithUnderscoresAction: one('ALLOW', 'DROP_HEADER'),
          }),
        }),
      }),
    }),
  ),
  entry(
    'service-resolver',
    'db',
    one({ Subsets: { a: { Filter: 'Service.Meta.a == 1' }, b: {} } }),
    some({
      ConnectTimeout: duration,
      RequestTimeout: duration,
      LoadBalancer: balancer,
      Failover: one({ '*': { Targets: [{ ServiceSubset: 'a' }, { ServiceSubset: 'a' }, {}] } }),
    }),
  ),
  entry(
    'service-splitter',
    'db',
    fc.tuple(fc.constantFrom(0, 0.004, 0.01, 33.33, 100), changes).map(([Weight, more]) => ({
      Splits: [
        { Weight, ServiceSubset: 'a', ...(more as object) },
        { Weight: 100 - Weight, ServiceSubset: 'b' },
      ],
    })),
  ),
  entry('service-router', 'db', fc.record({ Routes: few(route) })),
  ...['web', 'db'].map((name) => entry('service-intentions', name, fc.record({ Sources: few(source) }))),
  entry(
    'ingress-gateway',
    'edge',
    some({ TLS: gatewayTls, Defaults: some({ ...limits, PassiveHealthCheck: passiveCheck }) }),
    fc.record({
      Listeners: few(
        joined(
          fc.record({ Port: port, Protocol: one(Protocol), Services: ingressServices(Protocol) }),
          some({ TLS: gatewayTls }),
        ),
      ),
    }),
  ),
  entry(
    'terminating-gateway',
    'exit',
    fc.record({
      Services: few(
        joined(one({ Name: 'db' }), some({ CAFile: one(file), SNI: fc.oneof(host, text, address) })),
        1,
      ),
    }),
  ),
  entry('exported-services', 'default', one({ Services: [{ Name: 'db', Consumers: [{ Peer: 'a' }] }] })),
  ...apiGatewayEntries(Protocol, file),
]

/** The key of `file` lies beside it. */
function apiGatewayEntries(Protocol: string, file: string): Any[] {
  const keyFile = file.replace(/\.pem$/, '-key.pem')
  const pem = { Certificate: readFileSync(file, 'utf8'), PrivateKey: readFileSync(keyFile, 'utf8') }
  const Certificates = few(one({ Name: 'own' }, { Kind: 'file-system-certificate', Name: 'own' }))
  const tls = some({ Certificates, MinVersion: version, MaxVersion: version, CipherSuites: few(suite, 5) })
  const forHttp = Protocol === 'tcp' ? one({}) : some({ Hostname: host, MaxRequestHeadersKB: count })
  const listener = joined(
    fc.record({ Name: one('a'), Port: port }),
    one({ Protocol }),
    some({ TLS: tls }),
    forHttp,
  )
  const Limits = some({ ...limits, PassiveHealthCheck: passiveCheck })
  const parents = one({ Parents: [{ Name: 'edge' }] })
  const compared = (Value: Any, ...kinds: readonly string[]): Any =>
    fc.oneof(fc.record({ Match: one(...kinds), Value }), fc.record({ Match: one('regex'), Value: pattern }))
  const ruleMatch = some({
    Path: compared(path, 'exact', 'prefix'),
    Headers: few(joined(fc.record({ Name: headerName }), compared(text, 'present', 'exact', 'suffix')), 1),
    Query: few(joined(fc.record({ Name: text }), compared(text, 'present', 'exact')), 1),
  })
  const filters = anyOf({
    Headers: few(modifiers),
    URLRewrite: fc.record({ Path: path }),
    TimeoutFilter: some({ RequestTimeout: duration, IdleTimeout: duration }),
    RetryFilter: some({ NumRetries: count, RetryOn: one(['5xx']), RetryOnStatusCodes: few(count) }),
  })
  const service = joined(fc.record({ Name: one('db', 'web'), Weight: count }), some({ Limits }))
  const rule = joined(
    fc.record({ Services: few(service) }),
    some({ Matches: few(ruleMatch, 1), Filters: filters }),
  )
  return [
    entry('inline-certificate', 'own', one(pem)),
    entry('file-system-certificate', 'own', one({ Certificate: file, PrivateKey: keyFile })),
    entry('api-gateway', 'edge', fc.record({ Listeners: few(listener, 1) }), some({ Defaults: Limits })),
    entry('tcp-route', 'db', parents, one({ Services: [{ Name: 'db' }] })),
    entry('http-route', 'db', parents, fc.record({ Rules: few(rule) }), some({ Hostnames: few(host) })),
  ]
}

const route = fc.record({
  Match: fc.record({
    HTTP: joined(
      match({}),
      some({
        CaseInsensitive: flag,
        QueryParam: few(joined(fc.record({ Name: text }), anyOf({ Exact: text, Regex: pattern })), 1),
      }),
    ),
  }),
  Destination: joined(
    fc.oneof(one({}), one({}), fc.record({ PrefixRewrite: path })),
    some({
      RequestTimeout: duration,
      IdleTimeout: duration,
      NumRetries: count,
      RetryOnConnectFailure: flag,
      RetryOn: one(['5xx'], ['reset', 'unavailable']),
      RetryOnStatusCodes: few(count),
    }),
    changes,
  ),
})

const action = one('allow', 'deny')
const source = joined(
  fc.record({
    Name: rarely(one('a', 'ab', '*'), ...oddTexts, '-', ']', 'é'.repeat(256), '名'.repeat(5_000)),
  }),
  anyOf({ Action: action, Permissions: few(fc.record({ Action: action, HTTP: match({ Contains: text }) })) }),
)

function ingressServices(Protocol: string): Any {
  const more = some({ Hosts: few(host), TLS: fc.record({ SDS: sds }) })
  const service = (Name: string): Any => joined(one({ Name }), more, changes)
  return Protocol === 'tcp'
    ? one([{ Name: 'db' }])
    : fc.oneof(fc.tuple(service('db')), fc.tuple(service('db'), service('web')))
}

const socket = rarely(one('/run/a.sock', '@a'), `/${'x'.repeat(106)}`, `/${'x'.repeat(107)}`, '/a\0', '@')
const upstream = (DestinationName: string): Any =>
  joined(
    one({ DestinationName }),
    fc.oneof(
      fc.record({ LocalBindPort: port, LocalBindAddress: address }),
      fc.record({ LocalBindSocketPath: socket, LocalBindSocketMode: one('', '0600', '7777') }),
    ),
    some({
      Config: some({
        connect_timeout_ms: amount,
        limits: some({ max_connections: amount }),
        passive_health_check: some({
          interval: duration,
          max_failures: amount,
          max_ejection_percent: amount,
        }),
      }),
    }),
  )

/** The `Proxy` of the sidecar of `web`. */
const proxy = joined(
  fc.record({
    DestinationServiceName: one('web'),
    Upstreams: fc.oneof(fc.tuple(upstream('db')), fc.tuple(upstream('db'), upstream('other'))),
  }),
  fc.oneof(
    fc.record({ LocalServicePort: port, LocalServiceAddress: address }),
    fc.record({ LocalServiceSocketPath: socket }),
  ),
  fc.oneof(one({}), anyOf({ Config: config, Expose: expose, AccessLogs: accessLogs })),
)

export interface GeneratedMesh {
  /** In an order in which they can be written. */
  readonly entries: readonly object[]
  readonly proxy: object
}

export async function generatedMeshes(
  seed: number,
  numRuns: number,
  file: string,
): Promise<readonly GeneratedMesh[]> {
  const mesh = protocol.chain((Protocol) =>
    fc.record({ entries: fc.tuple(...entries(Protocol as string, file)), proxy }),
  )
  return (await fc.sample(fc.noBias(mesh), { seed, numRuns })) as readonly GeneratedMesh[]
}
