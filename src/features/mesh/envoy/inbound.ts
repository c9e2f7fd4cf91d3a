/**
 * The filter chain through which the mesh reaches a service, on its sidecar or a terminating gateway. It embeds neither
 * certificates nor intentions, because Envoy closes a filter chain's connections when the chain changes.
 */
import type { Roots } from '../ca/records.ts'
import { isHttpLike } from '../chain/chain.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import type { LoadBalancer } from '../entries/kinds/service-resolver.ts'
import { serviceUri } from '../names.ts'
import { denyAll, type Intentions } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { allowedNames } from './callers.ts'
import { ads, extension, extensionType, regex, resource, rulesText } from './json.ts'
import { httpManager, pathFields, tcpProxy, type FilterOptions } from './listeners.ts'
import { memoized } from './memo.ts'
import { connectionRule, connectionRules, requestRules, withMark, serviceUriStart } from './rbac.ts'
import {
  alpnProtocols,
  leafReference,
  peerUris,
  rootsName,
  secretReference,
  serverTls,
  tlsParameters,
  trustSecret,
} from './tls.ts'

type Layer = 'network' | 'http'

const rbacMessage = (layer: Layer): string => `filters.${layer}.rbac.v3.RBAC`
const rulesName = (layer: Layer, service: string): string => `intentions:${layer}:${service}`
const callersName = (service: string): string => `callers:${service}`

/** The rules for both layers always exist, so connections with the previous protocol stay protected while they drain. */
export const intentionResources: (
  intentions: Intentions,
  roots: Roots,
  service: string,
) => readonly Resource[] = memoized((intentions: Intentions, roots: Roots, service: string) => {
  const { trustDomain } = roots
  const filter = (layer: Layer, rules: EnvoyJson): Resource => {
    const name = rulesName(layer, service)
    const fields = layer === 'network' ? { stat_prefix: 'connect_authz', rules } : { rules }
    return resource('extension', name, extension(name, rbacMessage(layer), fields))
  }
  const guarded = (layer: Layer, rules: EnvoyJson): Resource => {
    const denial = filter(layer, connectionRules(denyAll, trustDomain))
    const secrets = [rootsName, callersName(service)]
    const variant = (mark: string): EnvoyJson => filter(layer, withMark(rules, mark)).json
    return { ...filter(layer, rules), variant, fallback: { kind: 'deny', service, denial, secrets } }
  }
  return [
    guarded('network', connectionRules(intentions, trustDomain)),
    guarded('http', requestRules(intentions, trustDomain)),
    trustSecret(callersName(service), roots, peerUris(allowedUris(intentions, trustDomain))),
  ]
})

/**
 * Envoy applies connection rules when the caller first sends data. A denied caller that stays silent would still
 * receive what the service sends, so the handshake itself accepts only allowed callers.
 */
function allowedUris(intentions: Intentions, trustDomain: string): EnvoyJson[] {
  const start = serviceUriStart(trustDomain)
  return allowedNames(connectionRule(intentions)).map((pattern) => regex(`${start}(?:${pattern})`))
}

const metadataKey = 'intentions'

/**
 * Metadata for the endpoints behind the chain. An open TCP connection keeps its original filters, and only its
 * endpoint's metadata is updated. `revocation` reads that metadata whenever the caller sends data.
 */
export const revocationMetadata: (
  intentions: Intentions,
  trustDomain: string,
  datacenter: string,
) => EnvoyJson = memoized((intentions: Intentions, trustDomain: string, datacenter: string) => {
  const { isOpen, exceptions } = connectionRule(intentions)
  const uriOf = (service: string): string => serviceUri({ trustDomain, datacenter, service })
  const listed = Object.fromEntries(exceptions.map((service) => [uriOf(service), true]))
  return { filter_metadata: { [metadataKey]: { prefix: uriOf(''), open: isOpen, exceptions: listed } } }
})

/** `caller.startsWith(prefix) && (caller in exceptions) == open`, as a CEL syntax tree. */
function isRevoked(): EnvoyJson {
  const select = (name: string, ...fields: string[]): EnvoyJson =>
    fields.reduce<EnvoyJson>((operand, field) => ({ select_expr: { operand, field } }), {
      ident_expr: { name },
    })
  const call = (name: string, args: EnvoyJson[], target?: EnvoyJson): EnvoyJson => ({
    call_expr: { function: name, target, args },
  })
  const caller = select('connection', 'uri_san_peer_certificate')
  const rule = (field: string): EnvoyJson =>
    select('xds', 'upstream_host_metadata', 'filter_metadata', metadataKey, field)
  const isListed = call('@in', [caller, rule('exceptions')])
  return call('_&&_', [call('_==_', [isListed, rule('open')]), call('startsWith', [rule('prefix')], caller)])
}

const revocation = extension('envoy.filters.network.rbac', rbacMessage('network'), {
  stat_prefix: 'connect_revocation',
  enforcement_type: 'CONTINUOUS',
  rules: {
    action: 'DENY',
    policies: {
      revoked: { permissions: [{ any: true }], principals: [{ any: true }], condition: isRevoked() },
    },
  },
})

/** Until the rules arrive, Envoy lets nothing pass this filter. */
function rulesFilter(layer: Layer, service: string): EnvoyJson {
  return {
    name: rulesName(layer, service),
    config_discovery: { config_source: ads, type_urls: [extensionType(rbacMessage(layer))] },
  }
}

/** The security-relevant settings of the filter chain. */
export const inboundRules = (mesh: MeshEntry | undefined): string =>
  rulesText([tlsParameters(mesh?.tls?.incoming), mesh?.http?.incoming?.requestNormalization])

export interface Inbound extends FilterOptions {
  readonly service: string
  readonly protocol: string
  readonly mesh: MeshEntry | undefined
  /** Filters to place before all others. */
  readonly filters?: readonly EnvoyJson[]
  /** The destination cluster, used for TCP. */
  readonly cluster: string
  readonly loadBalancer?: LoadBalancer | undefined
  /** The routes, used for HTTP. */
  readonly routes: string | Resource
}

export function inboundChain(inbound: Inbound): EnvoyJson {
  const { service, protocol, mesh, statPrefix, logs, filters = [] } = inbound
  const isHttp = isHttpLike(protocol)
  const http = {
    protocol,
    statPrefix,
    logs,
    filters: [rulesFilter('http', service)],
    fields: httpFields(inbound),
  }
  const guarded = isHttp
    ? [httpManager(inbound.routes, http)]
    : [rulesFilter('network', service), revocation, tcpProxy(inbound.cluster, inbound, inbound.loadBalancer)]
  const context = {
    tls_params: tlsParameters(mesh?.tls?.incoming),
    alpn_protocols: alpnProtocols(protocol),
    tls_certificate_sds_secret_configs: [leafReference(service)],
    validation_context_sds_secret_config: secretReference(isHttp ? rootsName : callersName(service)),
  }
  return { filters: [...filters, ...guarded], transport_socket: serverTls(context, true) }
}

function httpFields({ mesh, protocol }: Inbound): EnvoyJson {
  const underscores = mesh?.http?.incoming?.requestNormalization?.headersWithUnderscoresAction
  // The certificates could exceed the 8 kB that gRPC allows for metadata.
  const withPem = protocol !== 'grpc'
  return {
    ...pathFields(mesh),
    common_http_protocol_options: underscores ? { headers_with_underscores_action: underscores } : undefined,
    ...(!mesh?.http?.sanitizeXForwardedClientCert && {
      forward_client_cert_details: 'APPEND_FORWARD',
      set_current_client_cert_details: { subject: true, dns: true, uri: true, cert: withPem, chain: withPem },
    }),
  }
}
