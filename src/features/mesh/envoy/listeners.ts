/** Listeners, and the two terminal filters: one for TCP and one for HTTP. */
import type { AccessLogs } from '../../../records/proxy.ts'
import type { Chain } from '../chain/chain.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import type { LoadBalancer } from '../entries/kinds/service-resolver.ts'
import type { Registration } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource, Withdrawal } from './resource.ts'
import { accessLogs, listenerLogs } from './access-logs.ts'
import { ads, distinct, extension, resource, socketAddress } from './json.ts'
import { asObject, flagSetting, numberSetting, objectSetting, textSetting, usesHttp2 } from './settings.ts'
import { resolverClusters } from './upstream.ts'

export interface Port {
  readonly address: string
  readonly port: number
}

export interface ListenerOptions {
  /** The listener's name consists of this label and its address. */
  readonly label: string
  readonly bind: Port | { readonly path: string; readonly mode: number }
  readonly direction: 'INBOUND' | 'OUTBOUND'
  readonly logs: AccessLogs
  readonly chains: readonly EnvoyJson[]
  /** `exact_balance` gives each thread the same number of connections. */
  readonly balance?: string
  /** Whether filter chains are selected by SNI. */
  readonly readsSni?: boolean
  readonly fallback?: Withdrawal
}

export function listener({
  label,
  bind,
  direction,
  logs,
  chains,
  balance,
  readsSni,
  fallback,
}: ListenerOptions): Resource {
  const isPipe = 'path' in bind
  const inspector = extension(
    'envoy.filters.listener.tls_inspector',
    'filters.listener.tls_inspector.v3.TlsInspector',
  )
  const built = resource('listener', `${label}:${isPipe ? bind.path : `${bind.address}:${bind.port}`}`, {
    address: isPipe
      ? { pipe: bind }
      : socketAddress(bind.address.replace(/^localhost$/, '127.0.0.1'), bind.port),
    traffic_direction: direction,
    access_log: listenerLogs(logs),
    connection_balance_config: balance === 'exact_balance' ? { exact_balance: {} } : undefined,
    listener_filters: readsSni ? [inspector] : [],
    filter_chains: chains,
  })
  return { ...built, fallback }
}

export interface FilterOptions {
  readonly statPrefix: string
  readonly logs: AccessLogs
  /** Additional fields for the filter. */
  readonly fields?: EnvoyJson
}

/** The stats prefix for calls to a service. */
export function upstreamStats(service: string, datacenter: string): string {
  return `upstream.${service}.default.default.${datacenter}`
}

function sharedFields({ statPrefix, logs, fields }: FilterOptions): EnvoyJson {
  return { stat_prefix: statPrefix.replaceAll(':', '_'), access_log: accessLogs(logs), ...fields }
}

export function tcpProxy(cluster: string, options: FilterOptions, balancer?: LoadBalancer): EnvoyJson {
  return extension('envoy.filters.network.tcp_proxy', 'filters.network.tcp_proxy.v3.TcpProxy', {
    cluster,
    hash_policy: balancer?.hashPolicies.some((policy) => policy.sourceIp) ? [{ source_ip: {} }] : [],
    ...sharedFields(options),
  })
}

/** A TCP discovery chain consists of a single resolver. */
export function chainTcpProxy(chain: Chain, logs: AccessLogs): EnvoyJson {
  const { name = '', loadBalancer } = resolverClusters(chain).get(chain.startNode) ?? {}
  return tcpProxy(
    name,
    { statPrefix: upstreamStats(chain.serviceName, chain.datacenter), logs },
    loadBalancer,
  )
}

const grpcFilters = [
  extension('envoy.filters.http.grpc_stats', 'filters.http.grpc_stats.v3.FilterConfig', {
    stats_for_all_methods: true,
  }),
  extension('envoy.filters.http.grpc_http1_bridge', 'filters.http.grpc_http1_bridge.v3.Config'),
]

/** `routes` is either the name of a separate route resource or the inline routes. */
export function httpManager(
  routes: string | Resource,
  options: FilterOptions & { readonly protocol: string; readonly filters?: readonly EnvoyJson[] },
): EnvoyJson {
  const { protocol, filters = [] } = options
  const router = extension('envoy.filters.http.router', 'filters.http.router.v3.Router')
  return extension(
    'envoy.filters.network.http_connection_manager',
    'filters.network.http_connection_manager.v3.HttpConnectionManager',
    {
      ...(typeof routes === 'string'
        ? { rds: { route_config_name: routes, config_source: ads } }
        : { route_config: routes.json }),
      http_filters: [...(protocol === 'grpc' ? grpcFilters : []), ...filters, router],
      http2_protocol_options: usesHttp2(protocol) ? {} : undefined,
      upgrade_configs: [{ upgrade_type: 'websocket' }],
      // Envoy continues traces that callers started, but starts none itself.
      tracing: { random_sampling: { value: 0 } },
      ...sharedFields(options),
    },
  )
}

export const normalizesPaths = (mesh: MeshEntry | undefined): boolean =>
  !mesh?.http?.incoming?.requestNormalization?.insecureDisablePathNormalization

/** The same for sidecars and gateways. Otherwise `/open/..%2Fadmin` would take the route for `/open`, and arrive as `/admin`. */
export function pathFields(mesh: MeshEntry | undefined): EnvoyJson {
  const normalization = mesh?.http?.incoming?.requestNormalization
  return {
    normalize_path: normalizesPaths(mesh),
    merge_slashes: normalization?.mergeSlashes,
    path_with_escaped_slashes_action: normalization?.pathWithEscapedSlashesAction || undefined,
  }
}

/** A gateway's bind addresses. An ingress gateway uses its listeners' ports instead of these ports. */
export function gatewayAddresses(registration: Registration): (Port & { readonly name: string })[] {
  const { config } = registration.proxy
  const own = { name: 'default', address: registration.address || '0.0.0.0', port: registration.port }
  const tagged = Object.entries(registration.taggedAddresses).map(([name, { address, port }]) => ({
    name,
    address,
    port,
  }))
  const listed = Object.entries(objectSetting(config, 'envoy_gateway_bind_addresses')).map(
    ([name, value]) => ({
      name,
      address: textSetting(asObject(value), 'address') || '0.0.0.0',
      port: numberSetting(asObject(value), 'port') ?? 0,
    }),
  )
  const all = [
    ...(flagSetting(config, 'envoy_gateway_no_default_bind') ? [] : [own]),
    ...(flagSetting(config, 'envoy_gateway_bind_tagged_addresses') ? tagged : []),
    ...listed,
  ]
  const literal = all.map((each) => ({ ...each, address: each.address.replace(/^localhost$/, '127.0.0.1') }))
  return distinct(literal, ({ address, port }) => `${address} ${port}`)
}
