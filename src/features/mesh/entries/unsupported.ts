/** Consul config entry features that this mesh does not support. Users must never believe that such a rule is in effect. Pure. */
import { hasValue, valueOf } from '../../../formats/msgpack/value.ts'
import type { ConfigEntry, EntryOf } from './entry.ts'
import type { RequestFilters } from './kinds/api-routes.ts'
import type { UpstreamConfig } from './kinds/service-defaults.ts'

const noPeering =
  'the mesh reaches no peers; call the service directly, as NAME.service.PEER.peer.consul, or connect datacenters with retry_join_wan and name them with Datacenter'
const noGatewayPeering =
  'peering does not pass mesh gateways; let the dialer reach ports.peering directly, or through a TCP proxy that the token names in ServerExternalAddresses'
const noSamenessGroups =
  'sameness groups are a Consul Enterprise feature; name each peer in exported-services, and fail over with a prepared query'
const noPartitions =
  'partitions are a Consul Enterprise feature; remove it, and separate environments with namespaces'
const noTransparency =
  'only a registration sets this mode; set it for each sidecar whose calls a firewall rule redirects'
const noRawJson = 'raw JSON for Envoy listeners and clusters is not applied; remove it'
const noJwt = 'proxies do not verify JWTs; verify them in the application, and remove the field'
const noSds = 'API gateways take certificates only from entries; name them in TLS.Certificates of a listener'
const enterprise = 'it is a Consul Enterprise feature; remove it'

const kindReasons: ReadonlyMap<string, string> = new Map([
  ['bound-api-gateway', 'servers bind routes automatically; read the Status of the gateway and its routes'],
  ['jwt-provider', 'proxies do not verify JWTs; verify them in the application'],
  ['sameness-group', noSamenessGroups],
  ['control-plane-request-limit', enterprise],
  ['rate-limit', 'limit requests with limits.request_limits in the server configuration'],
])

const olderCheck = 'use MaxFailures and EnforcingConsecutive5xx, which count all failures'

/** Fields from newer Consul releases that our records lack. */
const newerFields: readonly (readonly [path: RegExp, reason: string])[] = [
  [/^MaxRequestHeadersKB$/i, "Envoy's limit of 60 kB applies; remove it"],
  [/\.PassiveHealthCheck\.Consecutive5xx$/i, 'use MaxFailures'],
  [/\.PassiveHealthCheck\.(?:Enforcing)?ConsecutiveGatewayFailure$/i, olderCheck],
]

/** Why this Consul field is not supported. Undefined for unknown fields. */
export function unsupportedField(path: string): string | undefined {
  return newerFields.find(([pattern]) => pattern.test(path.replaceAll('_', '')))?.[1]
}

/** Why this Consul entry kind is not supported. Undefined for supported and unknown kinds. */
export function unsupportedKind(kind: string): string | undefined {
  const reason = kindReasons.get(kind)
  return reason && `Kind = "${kind}" is not supported: ${reason}`
}

/** Returns one sentence per unsupported field, with its value and the reason. Empty values are ignored. */
export function unsupportedIn(entry: ConfigEntry): readonly string[] {
  return [...candidatesIn(entry)]
    .filter(([, value]) => hasValue(valueOf(value)))
    .map(
      ([path, value, reason]) =>
        `${path} = ${JSON.stringify(value).slice(0, 200)} is not supported: ${reason}`,
    )
}

type Candidates = Iterable<readonly [path: string, value: unknown, reason: string]>

const unless = (value: string | undefined, ...supported: readonly string[]): string | undefined =>
  supported.includes(value ?? '') ? undefined : value
const only = (value: string | undefined, ...refused: readonly string[]): string | undefined =>
  refused.includes(value ?? '') ? value : undefined

function* candidatesIn(entry: ConfigEntry): Candidates {
  switch (entry.kind) {
    case 'service-defaults':
      return yield* inServiceDefaults(entry)
    case 'proxy-defaults':
      return yield* inProxyDefaults(entry)
    case 'mesh':
      return yield [
        'Peering.PeerThroughMeshGateways',
        entry.peering?.peerThroughMeshGateways,
        noGatewayPeering,
      ]
    case 'service-resolver':
      return yield* inResolver(entry)
    case 'service-splitter':
      for (const [at, split] of entry.splits.entries()) yield* inReference(`Splits[${at}]`, split)
      return
    case 'service-router':
      for (const [at, route] of entry.routes.entries())
        yield* inReference(`Routes[${at}].Destination`, route.destination)
      return
    case 'service-intentions':
      return yield* inIntentions(entry)
    case 'exported-services':
      for (const [at, { consumers, ...service }] of entry.services.entries()) {
        yield* inReference(`Services[${at}]`, service)
        for (const [each, consumer] of consumers.entries())
          yield* inReference(`Services[${at}].Consumers[${each}]`, { ...consumer, peer: '' })
      }
      return
    case 'api-gateway':
      return yield* inApiGateway(entry)
    case 'http-route':
      return yield* inHttpRoute(entry)
    case 'tcp-route':
      for (const [at, { tls }] of entry.services.entries()) yield [`Services[${at}].TLS`, tls, noSds]
      return
    case 'inline-certificate':
    case 'file-system-certificate':
    case 'ingress-gateway':
    case 'terminating-gateway':
  }
}

function* inApiGateway({ tls, extAuthz, listeners }: EntryOf<'api-gateway'>): Candidates {
  yield ['TLS', tls, 'give each listener its own TLS']
  yield ['ExtAuthz', extAuthz, enterprise]
  for (const [at, listener] of listeners.entries()) {
    yield [`Listeners[${at}].TLS.SDS`, listener.tls.sds, noSds]
    yield [`Listeners[${at}].Override`, listener.overridePolicy, noJwt]
    yield [`Listeners[${at}].Default`, listener.defaultPolicy, noJwt]
  }
}

function* inHttpRoute({ rules }: EntryOf<'http-route'>): Candidates {
  for (const [at, rule] of rules.entries()) {
    yield* inFilters(`Rules[${at}]`, rule.filters)
    for (const [index, { tls, filters }] of rule.services.entries()) {
      yield [`Rules[${at}].Services[${index}].TLS`, tls, noSds]
      yield* inFilters(`Rules[${at}].Services[${index}]`, filters)
    }
  }
}

function* inFilters(at: string, { jwt, extProc, extAuthz }: RequestFilters): Candidates {
  yield [`${at}.Filters.JWT`, jwt, noJwt]
  yield [`${at}.Filters.ExtProc`, extProc, enterprise]
  yield [`${at}.Filters.ExtAuthz`, extAuthz, enterprise]
}

interface Reference {
  readonly name?: string
  readonly namespace?: string
  readonly partition?: string
  readonly peer?: string
  readonly samenessGroup?: string
}

function* inReference(at: string, reference: Reference | undefined): Candidates {
  yield [`${at}.Namespace`, unless(reference?.namespace, 'default'), enterprise]
  yield [`${at}.Partition`, unless(reference?.partition, 'default'), noPartitions]
  yield [`${at}.Peer`, reference?.peer, noPeering]
  yield [`${at}.SamenessGroup`, reference?.samenessGroup, noSamenessGroups]
}

function* inDefaults(entry: EntryOf<'service-defaults' | 'proxy-defaults'>): Candidates {
  yield ['Mode', only(entry.mode, 'transparent'), noTransparency]
  yield [
    'MutualTLSMode',
    only(entry.mutualTlsMode, 'permissive'),
    'proxies always require mutual TLS; give other callers a port that bypasses the sidecar',
  ]
  yield [
    'EnvoyExtensions',
    entry.envoyExtensions?.map(({ name }) => name || 'without a name'),
    'Envoy extensions are not applied; remove them',
  ]
}

function* inServiceDefaults(entry: EntryOf<'service-defaults'>): Candidates {
  yield* inDefaults(entry)
  const { destination, upstreamConfig } = entry
  yield [
    'Destination',
    destination && { Addresses: destination.addresses, Port: destination.port },
    'only virtual IPs lead into the mesh; register the service in the catalog, behind a terminating-gateway',
  ]
  yield ['RateLimits', entry.rateLimits, enterprise]
  if (upstreamConfig?.defaults) yield* inUpstream('UpstreamConfig.Defaults', upstreamConfig.defaults)
  for (const [at, override] of (upstreamConfig?.overrides ?? []).entries())
    yield* inUpstream(`UpstreamConfig.Overrides[${at}]`, override)
}

function* inUpstream(at: string, upstream: UpstreamConfig): Candidates {
  yield* inReference(at, upstream)
  yield [`${at}.EnvoyListenerJSON`, upstream.envoyListenerJson, noRawJson]
  yield [`${at}.EnvoyClusterJSON`, upstream.envoyClusterJson, noRawJson]
}

const rawJsonKey = /^envoy_(?:public_listener|local_cluster|listener|cluster|listener_tracing)_json$/i

function* inProxyDefaults(entry: EntryOf<'proxy-defaults'>): Candidates {
  yield* inDefaults(entry)
  for (const [key, value] of Object.entries(entry.config))
    if (rawJsonKey.test(key)) yield [`Config.${key}`, value, noRawJson]
  yield* inFailoverPolicy('FailoverPolicy', entry.failoverPolicy)
  yield ['PrioritizeByLocality.Mode', unless(entry.prioritizeByLocality?.mode, 'none'), enterprise]
}

function* inFailoverPolicy(at: string, policy: EntryOf<'proxy-defaults'>['failoverPolicy']): Candidates {
  yield [`${at}.Mode`, unless(policy?.mode, 'sequential'), enterprise]
  yield [`${at}.Regions`, policy?.regions, enterprise]
}

function* inResolver(entry: EntryOf<'service-resolver'>): Candidates {
  yield* inReference('Redirect', entry.redirect)
  yield ['PrioritizeByLocality.Mode', unless(entry.prioritizeByLocality?.mode, 'none'), enterprise]
  for (const [subset, failover] of Object.entries(entry.failover)) {
    const at = `Failover[${JSON.stringify(subset)}]`
    yield* inReference(at, failover)
    yield* inFailoverPolicy(`${at}.Policy`, failover.policy)
    for (const [index, target] of failover.targets.entries())
      yield* inReference(`${at}.Targets[${index}]`, target)
  }
}

function* inIntentions(entry: EntryOf<'service-intentions'>): Candidates {
  yield ['JWT', entry.jwt, noJwt]
  for (const [at, source] of entry.sources.entries()) {
    yield* inReference(`Sources[${at}]`, source)
    for (const [index, { jwt }] of source.permissions.entries())
      yield [`Sources[${at}].Permissions[${index}].JWT`, jwt, noJwt]
  }
}
