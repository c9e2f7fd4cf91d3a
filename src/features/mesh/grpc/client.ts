/** The resources of a gRPC channel to `xds:///NAME`. */
import { isIP } from 'node:net'
import type { LoadBalancer } from '../entries/kinds/service-resolver.ts'
import { balancerFields, edsCluster, limitFields } from '../envoy/clusters.ts'
import { distinctEndpoints, lbEndpoint } from '../envoy/endpoints.ts'
import { ads, distinct, resource } from '../envoy/json.ts'
import { memoized } from '../envoy/memo.ts'
import { anyHost, everyPath, routeConfiguration } from '../envoy/routes.ts'
import { resolverClusters, type ResolverCluster } from '../envoy/upstream.ts'
import { inFailoverOrder } from '../watch/endpoints.ts'
import type { Endpoint, TargetState, UpstreamState } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from '../envoy/resource.ts'
import { connectionManager, tlsFromFiles } from './json.ts'
import { callRoutes } from './routes.ts'

/** Java reads weights and limits as signed numbers. */
const int32Max = 2 ** 31 - 1
/** The libraries reject a larger ring. */
const ringSizeMax = 8_388_608

/** `name` is the listener's name. All other names include it, so the channels on one stream share no resources. */
export const channelResources: (
  upstream: UpstreamState,
  name: string,
  isMutual: boolean,
) => readonly Resource[] = memoized(({ chain, targets }: UpstreamState, name: string, isMutual: boolean) => {
  if (!chain) return failingChannel(name, 'no discovery chain')
  const resources: Resource[] = []
  const routed = new Map<string, string>()
  for (const resolver of resolverClusters(chain).values()) {
    const members = resolver.members.flatMap(({ targetId }) => targets.get(targetId) ?? [])
    const own = `${name}: ${resolver.resolver.target}`
    const groups = localities(inFailoverOrder(members), usesHash(resolver.loadBalancer))
    // A client that knows endpoints from an earlier stream keeps them.
    const isUnknown = groups.length === 0 && members.some((each) => each.isUnknown)
    resources.push(edsCluster({ name: own, fields: clusterFields(resolver, isMutual ? members : undefined) }))
    if (!isUnknown) resources.push(resource('endpoints', own, { endpoints: groups }))
    const chosen = groups.length > 0 || isUnknown ? own : `${own} has no healthy instance`
    if (chosen !== own) resources.push(...emptyCluster(chosen))
    routed.set(resolver.name, chosen)
  }
  return [
    ...resources,
    ...listenerAndRoutes(
      name,
      callRoutes(chain, (each) => routed.get(each) ?? each),
    ),
  ]
})

/** Fails every call immediately. Some libraries show the cluster name in their error, so the name includes the reason. */
export function failingChannel(name: string, reason: string): readonly Resource[] {
  const cluster = `${name}: ${reason}`
  return [...emptyCluster(cluster), ...listenerAndRoutes(name, [{ match: everyPath, route: { cluster } }])]
}

/** Java keeps calling the last instances of a cluster that becomes empty, but not of a cluster that no route refers to. */
const emptyCluster = (name: string): Resource[] => [
  edsCluster({ name, fields: {} }),
  resource('endpoints', name, {}),
]

function listenerAndRoutes(name: string, routes: readonly EnvoyJson[]): Resource[] {
  const manager = connectionManager({ rds: { config_source: ads, route_config_name: name } })
  return [
    resource('listener', name, { api_listener: { api_listener: manager['typed_config'] } }),
    routeConfiguration(name, [anyHost(name, routes)]),
  ]
}

const usesHash = (balancer: LoadBalancer | undefined): balancer is LoadBalancer =>
  balancer?.policy === 'ring_hash' || balancer?.policy === 'maglev'

/** Round robin and ring hash are the only policies that all libraries support. */
function clusterFields(
  { loadBalancer }: ResolverCluster,
  peers: readonly TargetState[] | undefined,
): EnvoyJson {
  const ring = loadBalancer?.ringHashConfig
  const ringHashConfig = {
    minimumRingSize: Math.min(ring?.minimumRingSize ?? 0, ringSizeMax),
    maximumRingSize: Math.min(ring?.maximumRingSize ?? 0, ringSizeMax),
  }
  return {
    ...(usesHash(loadBalancer) && balancerFields({ ...loadBalancer, policy: 'ring_hash', ringHashConfig })),
    // With xDS, the libraries would otherwise fail calls above 1,024 concurrent requests.
    ...limitFields({ maxConcurrentRequests: int32Max }),
    transport_socket:
      peers && tlsFromFiles('Upstream', [...new Set(peers.flatMap((each) => each.identities))]),
  }
}

/**
 * Failover targets become priorities, so a client also fails over when it cannot connect. Round robin ignores endpoint
 * weights but honours locality weights, so each weight becomes a locality. Ring hash multiplies the two.
 */
function localities(targets: readonly TargetState[], isRing: boolean): EnvoyJson[] {
  const all = targets.flatMap(({ id, endpoints }) =>
    distinctEndpoints(endpoints)
      .filter(({ isHealthy, address }) => isHealthy && isIP(address) !== 0)
      .map((each) => ({ ...each, target: id })),
  )
  // A duplicate address makes a library reject all endpoints, and an IPv6 address can be written in many ways.
  const unique = distinct(all, ({ address, port }) => `${canonical(address)} ${port}`)
  return [...Map.groupBy(unique, (each) => each.target)].flatMap(([region, endpoints], priority) => {
    const scale = Math.min(1, int32Max / 2 / totalWeight(endpoints))
    return [...Map.groupBy(endpoints, ({ weight }) => (isRing ? 0 : weight))].map(([weight, group]) => ({
      locality: { region, sub_zone: String(weight) },
      priority,
      load_balancing_weight: isRing ? 1 : Math.ceil(totalWeight(group) * scale),
      lb_endpoints: group.map((each) => lbEndpoint(isRing ? each : { ...each, weight: 1 })),
    }))
  })
}

const totalWeight = (endpoints: readonly Endpoint[]): number =>
  endpoints.reduce((sum, { weight }) => sum + weight, 0)

const canonical = (address: string): string =>
  address.includes(':') ? (URL.parse(`http://[${address}]`)?.hostname ?? address) : address
