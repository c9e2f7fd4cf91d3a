/** Envoy's bootstrap configuration: the agent's address, and settings that cannot come from xDS. */
import type { Address } from '../../../../base/address.ts'
import { ads, duration, extension, socketAddress } from '../../../../features/mesh/envoy/json.ts'
import { typeUrl, type EnvoyJson } from '../../../../features/mesh/envoy/resource.ts'
import type { BootstrapConfig, SinkAddress } from './proxy-config.ts'
import { statsTags } from './stats-tags.ts'

export interface KeyPair {
  readonly certFile: string
  readonly keyFile: string
}

export interface AgentPort {
  readonly place: SinkAddress
  /** `authorities` is PEM. */
  readonly tls: { readonly authorities: string; readonly client: KeyPair | undefined } | undefined
}

export interface Bootstrap {
  readonly proxyId: string
  readonly nodeName: string | undefined
  /** The destination of a sidecar, or the name of a gateway. */
  readonly service: string
  readonly datacenter: string
  readonly token: string
  readonly agent: AgentPort
  readonly admin: Address
  readonly adminAccessLogs: readonly EnvoyJson[]
  readonly ready: Address | undefined
  readonly config: BootstrapConfig
  readonly isTransparent?: boolean
  readonly omitsDeprecatedTags: boolean
  readonly prometheus: {
    readonly path: string
    readonly backendPort: number | undefined
    readonly tls: (KeyPair & { readonly authorities: string }) | undefined
  }
}

const addressOf = (place: SinkAddress): EnvoyJson =>
  'path' in place ? { pipe: place } : socketAddress(place.host, place.port)

export const fileAccessLog = (path: string): EnvoyJson =>
  extension('envoy.access_loggers.file', 'access_loggers.file.v3.FileAccessLog', { path })

/** By default, Envoy misses changes for up to 30 seconds after its agent is back. */
const reconnection = { retry_back_off: { base_interval: '0.25s', max_interval: '3s' } }

export function bootstrapJson(bootstrap: Bootstrap): EnvoyJson {
  const { proxyId, nodeName, service, datacenter, token, config } = bootstrap
  const { clusters, listeners } = adminGateways(bootstrap)
  const isOwn = ({ name }: EnvoyJson): boolean => config.clusters.some((own) => own['name'] === name)
  const origin = { service, datacenter, ownTags: config.statsTags }
  // Envoy must not become ready with an empty configuration.
  const fromAgent = { ...ads, initial_fetch_timeout: '0s' }
  return {
    admin: { access_log: bootstrap.adminAccessLogs, address: addressOf(bootstrap.admin) },
    node: {
      cluster: service,
      id: proxyId,
      metadata: { node_name: nodeName, namespace: 'default', partition: 'default' },
    },
    layered_runtime: {
      layers: [{ name: 'base', static_layer: { 're2.max_program_size.error_level': 1_048_576 } }],
    },
    static_resources: {
      clusters: [
        agentCluster(bootstrap.agent),
        ...config.clusters,
        ...clusters.filter((each) => !isOwn(each)),
      ],
      listeners: [...config.listeners, ...listeners],
    },
    stats_sinks: [
      ...sink('statsd', 'StatsdSink', config.statsd),
      ...sink('dog_statsd', 'DogStatsdSink', config.dogstatsd),
      ...config.sinks,
    ],
    stats_config: config.statsConfig ?? {
      stats_tags: statsTags({ ...origin, omitsDeprecated: bootstrap.omitsDeprecatedTags }),
      use_all_default_tags: true,
    },
    // Creating its statistics is much of a cluster's cost, and a transparent proxy never calls most of its clusters.
    deferred_stat_options: bootstrap.isTransparent ? { enable_deferred_creation_stats: true } : undefined,
    stats_flush_interval: duration(config.flushIntervalMs),
    tracing: config.tracing,
    dynamic_resources: {
      lds_config: fromAgent,
      cds_config: fromAgent,
      ads_config: {
        api_type: 'DELTA_GRPC',
        transport_api_version: 'V3',
        // The node lists all extensions, and would make up most of each acknowledgement.
        set_node_on_first_message_only: true,
        grpc_services: [
          {
            initial_metadata: [{ key: 'x-consul-token', value: token }],
            envoy_grpc: { cluster_name: 'local_agent', retry_policy: reconnection },
          },
        ],
      },
    },
  }
}

const sink = (name: string, message: string, place: SinkAddress | undefined): EnvoyJson[] =>
  place
    ? [
        {
          name: `envoy.stat_sinks.${name}`,
          typed_config: { '@type': typeUrl(`envoy.config.metrics.v3.${message}`), address: addressOf(place) },
        },
      ]
    : []

const staticCluster = (name: string, place: SinkAddress): EnvoyJson => ({
  name,
  type: 'STATIC',
  connect_timeout: '5s',
  load_assignment: {
    cluster_name: name,
    endpoints: [{ lb_endpoints: [{ endpoint: { address: addressOf(place) } }] }],
  },
})

function tlsSocket(
  side: 'Upstream' | 'Downstream',
  authorities: string,
  pair: KeyPair | undefined,
): EnvoyJson {
  return extension('tls', `transport_sockets.tls.v3.${side}TlsContext`, {
    common_tls_context: {
      // Without this, Envoy offers no TLS 1.3 as a client.
      tls_params: { tls_maximum_protocol_version: 'TLSv1_3' },
      tls_certificates: pair && [
        { certificate_chain: { filename: pair.certFile }, private_key: { filename: pair.keyFile } },
      ],
      validation_context: { trusted_ca: { inline_string: authorities } },
    },
  })
}

function agentCluster({ place, tls }: AgentPort): EnvoyJson {
  const options = 'envoy.extensions.upstreams.http.v3.HttpProtocolOptions'
  const http2 = { connection_keepalive: { interval: '30s', timeout: '20s' } }
  return {
    ...staticCluster('local_agent', place),
    transport_socket: tls && tlsSocket('Upstream', tls.authorities, tls.client),
    typed_extension_protocol_options: {
      [options]: { '@type': typeUrl(options), explicit_http_config: { http2_protocol_options: http2 } },
    },
  }
}

/** Listeners that each expose one part of the admin port. */
function adminGateways({
  admin,
  ready,
  config,
  prometheus,
}: Bootstrap): Record<'clusters' | 'listeners', EnvoyJson[]> {
  const { backendPort, tls } = prometheus
  const backend = backendPort === undefined ? 'self_admin' : 'prometheus_backend'
  const all = [
    {
      name: 'envoy_prometheus_metrics',
      at: config.prometheus,
      match: { path: prometheus.path },
      to: '/stats/prometheus',
      cluster: backend,
      tls,
    },
    {
      name: 'envoy_metrics',
      at: config.stats,
      match: { prefix: '/stats' },
      to: '/stats',
      cluster: 'self_admin',
      tls,
    },
    {
      name: 'envoy_ready',
      at: ready,
      match: { path: '/ready' },
      to: '/ready',
      cluster: 'self_admin',
      tls: undefined,
    },
  ]
  const used = all.flatMap(({ at, ...rest }) => (at ? [{ at, ...rest }] : []))
  const listeners = used.map(({ name, at, match, to, cluster, tls }) => ({
    name: `${name}_listener`,
    address: addressOf(at),
    filter_chains: [
      {
        filters: [connectionManager(name, { match, route: { cluster, prefix_rewrite: to } })],
        transport_socket: tls && tlsSocket('Downstream', tls.authorities, tls),
      },
    ],
  }))
  const clusters = [...new Set(used.map(({ cluster }) => cluster))].map((name) =>
    staticCluster(name, name === 'self_admin' ? admin : { ...admin, port: backendPort ?? admin.port }),
  )
  return { clusters, listeners }
}

function connectionManager(name: string, route: EnvoyJson): EnvoyJson {
  const routes = [route, { match: { prefix: '/' }, direct_response: { status: 404 } }]
  return extension(
    'envoy.filters.network.http_connection_manager',
    'filters.network.http_connection_manager.v3.HttpConnectionManager',
    {
      stat_prefix: name,
      codec_type: 'HTTP1',
      route_config: {
        name: 'self_admin_route',
        virtual_hosts: [{ name: 'self_admin', domains: ['*'], routes }],
      },
      http_filters: [extension('envoy.filters.http.router', 'filters.http.router.v3.Router')],
    },
  )
}
