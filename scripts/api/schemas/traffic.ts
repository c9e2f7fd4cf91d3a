/** The config entries that route and permit calls between services. */
import { recordOf, type EntryKind } from '../../../src/features/mesh/entries/entry.ts'
import { upstreamConfig } from '../../../src/features/mesh/entries/kinds/service-defaults.ts'
import { intentionPermission } from '../../../src/features/mesh/entries/kinds/service-intentions.ts'
import { loadBalancer, resolverSubset } from '../../../src/features/mesh/entries/kinds/service-resolver.ts'
import { serviceRoute } from '../../../src/features/mesh/entries/kinds/service-router.ts'
import { serviceSplit } from '../../../src/features/mesh/entries/kinds/service-splitter.ts'
import { headerModifiers, passiveHealthCheck } from '../../../src/features/mesh/entries/kinds/shared.ts'
import { exchanged, unsupported } from '../from-record.ts'
import { choice, type Members, type Schema } from '../schema.ts'
import { proxyNotes } from './proxy.ts'

/** `service-router` becomes the schema `ServiceRouterEntry`. */
export function entry(kind: EntryKind, description: string, notes: Members): Schema {
  const name = kind.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase())
  return exchanged(`${name}Entry`, description, recordOf(kind), {
    Kind: choice([kind], 'The kind of entry.'),
    Name: "The service's name.",
    ...notes,
  })
}

export const headerNotes = {
  Add: 'Appends these values.',
  Set: 'Replaces these headers.',
  Remove: 'Removes these headers.',
  RequestHeaders: 'Changes to each request.',
  ResponseHeaders: 'Changes to each response.',
}
export const limitNotes = {
  Limits: 'Limits on the calls of each proxy.',
  MaxConnections: 'The most open connections.',
  MaxPendingRequests: 'The most requests that wait for a connection.',
  MaxConcurrentRequests: 'The most requests in flight.',
  PassiveHealthCheck: 'When to avoid an instance whose calls fail.',
}
export const retryNotes = {
  RequestTimeout: 'The limit for a whole request.',
  IdleTimeout: 'The limit for a request without activity.',
  NumRetries: 'How often to retry.',
  RetryOnConnectFailure: 'Retries if no connection can be made.',
  RetryOn: 'Further reasons to retry, such as `5xx` or `reset`.',
  RetryOnStatusCodes: 'Retries after these statuses.',
}
export const tlsNotes = {
  TLSMinVersion: 'The oldest version, such as `TLSv1_2`.',
  TLSMaxVersion: 'The newest version.',
  CipherSuites: 'The cipher suites for TLS 1.2 and older.',
}
const targetNotes = {
  Service: "Default: the entry's service.",
  ServiceSubset: 'A subset of its resolver.',
  Datacenter: "Default: the caller's.",
}
const matchNotes = {
  HTTP: 'Conditions, which must all hold. At most one is about the path.',
  PathExact: 'The whole path.',
  PathPrefix: 'The start of the path.',
  PathRegex: 'A regular expression for the path.',
  Methods: 'Any of these methods.',
  Header: 'Conditions on headers, each with one comparison.',
  Name: 'Its name.',
  Present: 'It has any value.',
  Exact: 'Its whole value.',
  Prefix: 'The start of its value.',
  Suffix: 'The end of its value.',
  Regex: 'A regular expression for its value.',
  Invert: 'Negates the condition.',
}

exchanged('HeaderChanges', 'Changes to HTTP headers.', headerModifiers, headerNotes)
exchanged('PassiveHealthCheck', 'When a proxy ejects an instance whose calls fail.', passiveHealthCheck, {
  Interval: 'The time between evaluations.',
  MaxFailures: 'The consecutive failures that eject an instance.',
  EnforcingConsecutive5xx: 'The chance, in percent, that they do.',
  MaxEjectionPercent: 'The largest share of ejected instances.',
  BaseEjectionTime: 'The length of the first ejection.',
})
exchanged('UpstreamSettings', 'How a proxy calls an upstream.', upstreamConfig, {
  ...limitNotes,
  Name: 'The upstream service; only in `Overrides`.',
  EnvoyListenerJSON: unsupported,
  EnvoyClusterJSON: unsupported,
  Protocol: "Replaces the upstream's protocol.",
  ConnectTimeoutMs: 'The limit for connecting, in milliseconds.',
  MeshGateway: proxyNotes.MeshGateway,
  BalanceOutboundConnections: "`exact_balance` spreads connections evenly over Envoy's threads.",
})
exchanged('Subset', 'Some instances of a service.', resolverSubset, {
  Filter: 'An [expression](../http-api.md#filters) on the instances.',
  OnlyPassing: 'Excludes instances with a warning.',
})
exchanged('LoadBalancer', 'How a proxy chooses an instance.', loadBalancer, {
  Policy: '`round_robin`, `random`, `least_request`, `ring_hash` or `maglev`.',
  RingHashConfig: 'For `ring_hash`.',
  MinimumRingSize: 'The fewest entries in the ring.',
  MaximumRingSize: 'The most entries.',
  LeastRequestConfig: 'For `least_request`.',
  ChoiceCount: 'How many random instances it compares.',
  HashPolicies: 'What `ring_hash` and `maglev` hash.',
  Field: '`header`, `cookie` or `query_parameter`.',
  FieldValue: 'Its name.',
  CookieConfig: 'Creates the cookie if it is missing.',
  Session: 'The cookie has no expiry.',
  TTL: "The cookie's lifetime.",
  Path: "The cookie's path.",
  SourceIP: "Hashes the caller's address instead of a field.",
  Terminal: 'Skips later policies if this one gives a hash.',
})
exchanged('Split', 'A share of the requests for a service.', serviceSplit, {
  ...targetNotes,
  ...headerNotes,
  Weight: 'In percent.',
})
exchanged('ServiceRoute', 'Sends matching requests to a destination.', serviceRoute, {
  ...targetNotes,
  ...headerNotes,
  ...matchNotes,
  ...retryNotes,
  Match: 'Default: every request.',
  CaseInsensitive: 'Ignores the case of the path.',
  QueryParam: 'Conditions on query parameters.',
  Destination: 'Where they go.',
  PrefixRewrite: 'Replaces the matched part of the path.',
})
export const permission = exchanged(
  'IntentionPermission',
  'Allows or denies some HTTP requests.',
  intentionPermission,
  {
    ...matchNotes,
    Action: choice(['allow', 'deny'], 'What happens to matching requests.'),
    Contains: 'A part of its value.',
    IgnoreCase: 'Ignores the case of the value.',
    JWT: unsupported,
  },
)

export const trafficEntries = [
  entry('service-defaults', 'The protocol of a service, and defaults for its proxies.', {
    ...proxyNotes,
    Protocol: '`tcp`, `http`, `http2` or `grpc`. Routers and splitters need one of the last three.',
    ExternalSNI: 'The TLS server name of a service in another mesh.',
    UpstreamConfig: 'How this service calls others.',
    Overrides: 'For single upstreams.',
    Defaults: 'For all upstreams.',
    Destination: unsupported,
    RateLimits: unsupported,
    MaxInboundConnections: 'The most connections to each instance.',
    LocalConnectTimeoutMs: 'The limit for connecting to the application, in milliseconds.',
    LocalRequestTimeoutMs: "The limit for the application's response, in milliseconds.",
    BalanceInboundConnections: "`exact_balance` spreads connections evenly over Envoy's threads.",
  }),
  entry('proxy-defaults', 'Defaults for all proxies.', {
    ...proxyNotes,
    Name: 'Always `global`.',
    FailoverPolicy: unsupported,
    PrioritizeByLocality: unsupported,
  }),
  entry('mesh', 'Settings of the whole mesh.', {
    ...tlsNotes,
    ECDHCurves: 'The curves for the key exchange, in order of preference.',
    Name: 'Always `mesh`. Responses omit it.',
    TransparentProxy: 'Settings for all [transparent sidecars](../mesh/transparent.md).',
    MeshDestinationsOnly: 'They close redirected connections to addresses outside the mesh.',
    AllowEnablingPermissiveMutualTLS: 'Without effect, because permissive mutual TLS is not supported.',
    Peering: unsupported,
    ValidateClusters: 'Envoy rejects routes to clusters that it does not know.',
    TLS: 'TLS between proxies.',
    Incoming: 'For calls that a proxy receives.',
    Outgoing: 'For calls that it makes.',
    HTTP: 'The handling of requests.',
    SanitizeXForwardedClientCert: "Does not pass the caller's certificate on in a header.",
    RequestNormalization: 'Applied before intentions are checked.',
    InsecureDisablePathNormalization: 'Leaves paths as they are sent.',
    MergeSlashes: 'Merges repeated slashes.',
    PathWithEscapedSlashesAction: "Envoy's action, such as `REJECT_REQUEST`.",
    HeadersWithUnderscoresAction: "Envoy's action, such as `DROP_HEADER`.",
  }),
  entry('service-resolver', 'Selects the instances that serve a service.', {
    ...targetNotes,
    DefaultSubset: 'For calls that name no subset.',
    Subsets: 'By name.',
    Redirect: 'Sends all calls elsewhere.',
    Failover: 'Where calls go if no instance is healthy, by subset or `*`.',
    Datacenters: 'The datacenters to try, in order.',
    Targets: 'The targets to try, in order, instead of the other fields.',
    Policy: unsupported,
    PrioritizeByLocality: unsupported,
    ConnectTimeout: 'The limit for connecting.',
    RequestTimeout: retryNotes.RequestTimeout,
    LoadBalancer: 'How to choose an instance.',
  }),
  entry('service-splitter', 'Divides the requests for a service.', {
    Splits: 'Their weights add up to 100.',
  }),
  entry('service-router', 'Routes requests by path, header, query and method.', {
    Routes: 'The first match applies. Other requests go to the service itself.',
  }),
  entry('service-intentions', 'Who may call a service.', {
    Name: 'The called service, or `*`.',
    Sources: 'One intention for each caller.',
    'Sources.Name': 'The calling service, or `*`.',
    Action: '`allow` or `deny`.',
    Permissions: 'Instead of `Action`. The first match decides.',
    Precedence: 'Set by the servers. The highest match applies.',
    Type: 'Always `consul`.',
    JWT: unsupported,
    LegacyID: 'Only for an intention that was created with an ID.',
    LegacyMeta: 'Its metadata.',
    LegacyCreateTime: 'When it was created.',
    LegacyUpdateTime: 'When it last changed.',
  }),
  entry(
    'exported-services',
    'Which services peers get from the namespace `default` of the primary datacenter.',
    {
      Name: 'Always `default`.',
      Services: 'The exported services.',
      'Services.Name': 'A service, or `*`.',
      Consumers: 'Who may use it.',
      Peer: "The peer's name.",
    },
  ),
]
