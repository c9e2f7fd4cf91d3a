/** A sidecar's resources: the inbound listener, the upstream listeners, and the paths that it exposes without TLS. */
import { isIP } from 'node:net'
import type { ExposePath, Upstream } from '../../../records/proxy.ts'
import { isHttpLike, type Chain } from '../chain/chain.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import type { Endpoint, Registration, SidecarState, SidecarUpstream } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import {
  connectionFields,
  edsCluster,
  limitFields,
  outlierFields,
  withEndpoints,
  type Cluster,
} from './clusters.ts'
import { loadAssignment } from './endpoints.ts'
import { inboundChain, inboundRules, intentionResources, revocationMetadata } from './inbound.ts'
import { distinct, duration, extension, uint32, unlessZero, withdrawal } from './json.ts'
import { chainTcpProxy, httpManager, listener, tcpProxy, upstreamStats } from './listeners.ts'
import { memoized } from './memo.ts'
import { anyHost, chainRoutes, everyPath, routeConfiguration } from './routes.ts'
import {
  limitsOf,
  numberSetting,
  passiveHealthCheckOf,
  protocolOf,
  textSetting,
  usesHttp2,
} from './settings.ts'
import { leafSecret } from './tls.ts'
import { inClusterOrder, transparentResources } from './transparent.ts'
import { upstreamClusters, type Caller } from './upstream.ts'

const localApp = 'local_app'

export function sidecarResources(state: SidecarState): Resource[] {
  const { registration, roots, intentions, mesh } = state
  const service = registration.proxy.destinationServiceName
  const metadata = revocationMetadata(intentions, roots.trustDomain, registration.datacenter)
  return [
    leafSecret(state.leaf, service),
    ...intentionResources(intentions, roots, service),
    ...localAppResources(registration, metadata),
    publicListener(registration, mesh),
    ...exposedResources(registration),
    ...state.upstreams.flatMap((upstream) => upstreamResources(upstream, state)),
    ...inClusterOrder(state.derived?.upstreams ?? [], (upstream) => clustersOf(upstream, state)),
    ...(registration.proxy.mode === 'transparent' ? transparentResources(state) : []),
  ]
}

function bindAddress({ address, proxy }: Registration): string {
  return textSetting(proxy.config, 'bind_address') || address || '0.0.0.0'
}

/** Envoy cannot listen on a hostname. Mutual TLS protects this port, so it can bind as if no address were set. */
function meshAddress(registration: Registration): string {
  const { address } = registration
  return bindAddress(
    isIP(address) || address === 'localhost' ? registration : { ...registration, address: '' },
  )
}

function localEndpoints({ proxy }: Registration, port: number): Endpoint[] {
  return [
    { node: '', id: '', address: proxy.localServiceAddress || '127.0.0.1', port, isHealthy: true, weight: 1 },
  ]
}

function localCluster({ proxy: { config } }: Registration, name: string, protocol: string): Cluster {
  const fields = {
    ...connectionFields(protocol, numberSetting(config, 'local_connect_timeout_ms')),
    ...limitFields({ maxConnections: unlessZero(numberSetting(config, 'max_inbound_connections')) }),
  }
  return { name, fields }
}

const localAppCluster = memoized((registration: Registration) =>
  localCluster(registration, localApp, protocolOf(registration.proxy.config)),
)

const localAppResources = memoized((registration: Registration, metadata: EnvoyJson) => {
  const { localServiceSocketPath: path, localServicePort: port } = registration.proxy
  const cluster = localAppCluster(registration)
  if (path === '') return withEndpoints(cluster, localEndpoints(registration, port), metadata)
  return [
    edsCluster(cluster),
    loadAssignment(localApp, [{ endpoint: { address: { pipe: { path } } }, metadata }]),
  ]
})

const publicListener = memoized((registration: Registration, mesh: MeshEntry | undefined) => {
  const { config, accessLogs: logs, destinationServiceName: service } = registration.proxy
  const label = 'public_listener'
  const idle = { idle_timeout: duration(numberSetting(config, 'local_idle_timeout_ms')) }
  const route = {
    cluster: localApp,
    timeout: duration(numberSetting(config, 'local_request_timeout_ms')),
    ...idle,
  }
  const connectionsMax = uint32(numberSetting(config, 'max_inbound_connections')) ?? 0
  const limit = extension(
    'envoy.filters.network.connection_limit',
    'filters.network.connection_limit.v3.ConnectionLimit',
    {
      stat_prefix: 'inbound_connection_limit',
      max_connections: connectionsMax,
    },
  )
  const chain = inboundChain({
    service,
    protocol: protocolOf(config),
    mesh,
    logs,
    statPrefix: label,
    filters: connectionsMax > 0 ? [limit] : [],
    cluster: localApp,
    fields: idle,
    routes: routeConfiguration(label, [anyHost(label, [{ match: everyPath, route }])]),
  })
  return listener({
    label,
    bind: {
      address: meshAddress(registration),
      port: unlessZero(numberSetting(config, 'bind_port')) ?? registration.port,
    },
    direction: 'INBOUND',
    logs,
    balance: textSetting(config, 'balance_inbound_connections'),
    chains: [chain],
    fallback: withdrawal([service], inboundRules(mesh)),
  })
})

const exposedResources = memoized((registration: Registration) => {
  const { expose, config, localServicePort } = registration.proxy
  const isPlain = (path: ExposePath): boolean => !usesHttp2(path.protocol)
  const clusterOf = (path: ExposePath): string => {
    const port = path.localPathPort
    if (port === localServicePort && usesHttp2(path.protocol) === usesHttp2(protocolOf(config)))
      return localApp
    const hasCompetitor =
      port !== localServicePort &&
      !isPlain(path) &&
      expose.paths.some((other) => other.localPathPort === port && isPlain(other))
    return `exposed_cluster_${port}${hasCompetitor ? '_http2' : ''}`
  }
  const clusters = distinct(expose.paths, clusterOf)
    .filter((path) => clusterOf(path) !== localApp)
    .flatMap((path) =>
      withEndpoints(
        localCluster(registration, clusterOf(path), path.protocol),
        localEndpoints(registration, path.localPathPort),
      ),
    )
  const listeners = distinct(expose.paths, (path) => String(path.listenerPort)).map((first) => {
    const paths = expose.paths.filter((path) => path.listenerPort === first.listenerPort)
    const routes = paths.map((path) => ({ match: { path: path.path }, route: { cluster: clusterOf(path) } }))
    return exposedListener(registration, first, routes)
  })
  return [...clusters, ...listeners]
})

function exposedListener(
  registration: Registration,
  exposed: ExposePath,
  routes: readonly EnvoyJson[],
): Resource {
  const logs = registration.proxy.accessLogs
  const letters = exposed.path.replace(/[^\dA-Za-z]/g, '')
  const name = `exposed_path_filter_${letters}_${exposed.listenerPort}`
  const filter = httpManager(routeConfiguration(name, [anyHost(name, routes)]), {
    protocol: exposed.protocol,
    statPrefix: name,
    logs,
  })
  const match = exposed.parsedFromCheck ? { source_prefix_ranges: agentRanges(registration) } : undefined
  return listener({
    label: `exposed_path_${letters}`,
    bind: { address: bindAddress(registration), port: exposed.listenerPort },
    direction: 'INBOUND',
    logs,
    chains: [{ filter_chain_match: match, filters: [filter] }],
  })
}

/** The source ranges of the agent's checks. Envoy rejects an IPv6 range on a host without IPv6. */
function agentRanges(registration: Registration): EnvoyJson[] {
  const { address: own, agentAddress = '' } = registration
  const addresses = new Set([own, agentAddress, ...(isIP(bindAddress(registration)) === 6 ? ['::1'] : [])])
  const single = [...addresses].filter((address) => isIP(address) !== 0)
  return [
    { address_prefix: '127.0.0.0', prefix_len: 8 },
    ...single.map((address) => ({ address_prefix: address, prefix_len: isIP(address) === 6 ? 128 : 32 })),
  ]
}

function upstreamResources(upstream: SidecarUpstream, sidecar: SidecarState): Resource[] {
  const { definition, state } = upstream
  const [query] = state.targets.values()
  return [
    ...clustersOf(upstream, sidecar),
    ...upstreamListener(sidecar.registration, definition, sidecar.mesh, state.chain ?? query?.sni ?? ''),
  ]
}

function clustersOf(
  { definition, state }: SidecarUpstream,
  { registration, mesh }: SidecarState,
): readonly Resource[] {
  return upstreamClusters(state, callerOf(definition, mesh, registration.proxy.destinationServiceName))
}

const callerOf = memoized(({ config }: Upstream, mesh: MeshEntry | undefined, service: string): Caller => ({
  service,
  mesh,
  fields: { ...limitFields(limitsOf(config)), ...outlierFields(passiveHealthCheckOf(config)) },
  protocol: protocolOf(config),
  connectTimeoutMs: numberSetting(config, 'connect_timeout_ms'),
}))

/** The name of the upstream's routes, and the prefix of its listener's name. */
export function upstreamLabel({ destinationType, destinationName, datacenter }: Upstream): string {
  const prefix = destinationType === 'prepared_query' ? 'prepared_query:' : ''
  return `${prefix}${destinationName}${datacenter && `?dc=${datacenter}`}`
}

/** The listener, and its routes if it has any. It leads to a chain, or to the cluster of a prepared query. */
const upstreamListener = memoized(
  (
    { proxy }: Registration,
    upstream: Upstream,
    mesh: MeshEntry | undefined,
    to: Chain | string,
  ): Resource[] => {
    const { localBindPort: port, localBindSocketPath: path, config } = upstream
    if (port === 0 && path === '') return []
    const isQuery = typeof to === 'string'
    const label = upstreamLabel(upstream)
    const protocol = isQuery ? protocolOf(config) : to.protocol
    const logs = proxy.accessLogs
    const options = {
      protocol,
      logs,
      statPrefix: isQuery ? `upstream.${label}` : upstreamStats(to.serviceName, to.datacenter),
    }
    const withFilter = (filter: EnvoyJson): Resource =>
      listener({
        label,
        bind:
          port === 0
            ? {
                path,
                mode: (Number.parseInt(upstream.localBindSocketMode.replace(/^0o/, ''), 8) || 0) & 0o777,
              }
            : { address: upstream.localBindAddress || '127.0.0.1', port },
        direction: 'OUTBOUND',
        logs,
        balance: textSetting(config, 'balance_outbound_connections'),
        chains: [{ filters: [filter] }],
      })
    const routesNamed = (name: string): Resource => {
      const routes = isQuery ? [{ match: everyPath, route: { cluster: to } }] : chainRoutes(to)
      return routeConfiguration(name, [anyHost(label, routes)], mesh?.validateClusters)
    }
    if (isHttpLike(protocol))
      return [{ ...withFilter(httpManager(label, options)), routesNamed }, routesNamed(label)]
    return [{ ...withFilter(isQuery ? tcpProxy(to, options) : chainTcpProxy(to, logs)), routesNamed }]
  },
)
