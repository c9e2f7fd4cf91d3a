/** The listener to which the firewall redirects an application's connections. It routes by the address that was dialled. */
import type { AccessLogs } from '../../../records/proxy.ts'
import { isHttpLike, type Chain } from '../chain/chain.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import type { DerivedUpstream, Registration, SidecarState } from '../watch/proxy-state.ts'
import { limitFields } from './clusters.ts'
import { extension, resource, withdrawal } from './json.ts'
import { chainTcpProxy, httpManager, listener, tcpProxy, upstreamStats } from './listeners.ts'
import { memoized, memoizedList } from './memo.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { anyHost, chainRoutes, routeConfiguration } from './routes.ts'
import { resolverClusters } from './upstream.ts'

/** Consul's listener shares its port, and Envoy cannot change that option without a new name. */
export const outboundLabel = 'transparent_listener'
const consulLabel = 'outbound_listener'
const defaultPort = 15_001

/** Ours, or the one that a running Envoy has kept from a Consul agent. */
export const isOutboundListener = (name: string): boolean =>
  name.startsWith(`${outboundLabel}:`) || name.startsWith(`${consulLabel}:`)

/** The cluster for connections to addresses outside the mesh. */
const outside = 'original-destination'

/** Envoy's default of 1,024 connections would apply to all destinations outside the mesh together. */
const openOutside = resource('cluster', outside, {
  type: 'ORIGINAL_DST',
  lb_policy: 'CLUSTER_PROVIDED',
  connect_timeout: '5s',
  ...limitFields({ maxConnections: 50_000, maxPendingRequests: 50_000 }),
})

/** Without endpoints, it also closes the way out of an older listener, which Envoy keeps while the upstreams are unknown. */
const closedOutside = resource('cluster', outside, { type: 'STATIC', connect_timeout: '5s' })

export function transparentResources({ registration, mesh, derived }: SidecarState): Resource[] {
  const isMeshOnly = mesh?.transparentProxy.meshDestinationsOnly ?? false
  const outsideCluster = isMeshOnly ? closedOutside : openOutside
  if (!derived) return [outsideCluster]
  const entrances = derived.upstreams.flatMap(({ state: { chain, name }, virtualIp }) =>
    chain ? entranceOf(chain, registration, mesh, name, virtualIp) : [],
  )
  const filterChains = entrances.map(({ filterChain }) => filterChain)
  const routes = entrances.flatMap((each) => each.routes ?? [])
  return [outsideCluster, ...routes, outboundListener(registration, isMeshOnly, filterChains)]
}

/** What takes the calls to one virtual IP. */
interface Entrance {
  readonly filterChain: EnvoyJson
  readonly routes?: Resource
}

const range = (address: string, bits: number): EnvoyJson => ({ address_prefix: address, prefix_len: bits })

/** Envoy closes the connections of a filter chain that changes, so nothing here depends on other upstreams. */
const entranceOf = memoized(
  (
    chain: Chain,
    { proxy }: Registration,
    mesh: MeshEntry | undefined,
    name: string,
    virtualIp: string,
  ): Entrance => {
    const { protocol } = chain
    const logs = proxy.accessLogs
    const through = (filter: EnvoyJson): EnvoyJson => ({
      filter_chain_match: { prefix_ranges: [range(virtualIp, 32)] },
      filters: [filter],
    })
    if (!isHttpLike(protocol)) return { filterChain: through(chainTcpProxy(chain, logs)) }
    const statPrefix = upstreamStats(chain.serviceName, chain.datacenter)
    return {
      filterChain: through(httpManager(name, { protocol, logs, statPrefix })),
      routes: routeConfiguration(name, [anyHost(name, chainRoutes(chain))], mesh?.validateClusters),
    }
  },
)

/**
 * A call to any other virtual IP must not leave the host in plain text, and one to the listener itself would
 * loop. No cluster has this name, so Envoy closes, counts and logs the connection.
 */
function closingChain(logs: AccessLogs): EnvoyJson {
  return {
    filter_chain_match: { prefix_ranges: [range('240.0.0.0', 8), range('127.0.0.1', 32)] },
    filters: [tcpProxy('no-upstream', { statPrefix: 'no_upstream', logs })],
  }
}

/** A connection out of the mesh has no idle timeout, because it would have none without the proxy. */
function passingChain(logs: AccessLogs): EnvoyJson {
  return {
    filters: [tcpProxy(outside, { statPrefix: `upstream.${outside}`, logs, fields: { idle_timeout: '0s' } })],
  }
}

const outboundListener = memoizedList(
  ({ proxy }: Registration, isMeshOnly: boolean, filterChains: readonly EnvoyJson[]): Resource => {
    const logs = proxy.accessLogs
    const plain = listener({
      label: outboundLabel,
      bind: { address: '127.0.0.1', port: proxy.transparentProxy.outboundListenerPort || defaultPort },
      direction: 'OUTBOUND',
      logs,
      chains: [...filterChains, closingChain(logs)],
      fallback: withdrawal([], isMeshOnly ? 'MeshDestinationsOnly' : ''),
    })
    const json = {
      ...plain.json,
      // Two sidecars in one network would otherwise share the port, and each call would get either identity.
      enable_reuse_port: false,
      listener_filters: [
        extension('envoy.filters.listener.original_dst', 'filters.listener.original_dst.v3.OriginalDst'),
      ],
      default_filter_chain: isMeshOnly ? undefined : passingChain(logs),
    }
    return { ...plain, json }
  },
)

/**
 * A cluster takes the settings of the first upstream that has it. Each upstream's clusters for its own service
 * therefore come first, so that an alias of `db` does not erase the limits that were set for `db`.
 */
export function inClusterOrder(
  upstreams: readonly DerivedUpstream[],
  clustersOf: (upstream: DerivedUpstream) => readonly Resource[],
): Resource[] {
  const own = upstreams.flatMap((upstream) => {
    const { chain } = upstream.state
    return clustersOf(upstream).filter(({ name }) => chain && ownClusterNames(chain).has(name))
  })
  return [...own, ...upstreams.flatMap(clustersOf)]
}

const ownClusterNames = memoized((chain: Chain): ReadonlySet<string> => {
  const own = [...resolverClusters(chain).values()].filter(
    ({ resolver }) => chain.targets[resolver.target]?.service === chain.serviceName,
  )
  return new Set(own.flatMap(({ name, members }) => [name, ...members.map((member) => member.name)]))
})
