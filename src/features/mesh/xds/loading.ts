/** After an agent restart, Envoy may hold data that the agent cannot read yet. Envoy keeps exactly that data and nothing else. */
import { serviceSni } from '../names.ts'
import type { MeshGatewayState, ProxyState, TerminatingState } from '../watch/proxy-state.ts'
import type { ResourceType } from '../envoy/resource.ts'
import { envoyResources } from '../envoy/resources.ts'
import { upstreamLabel } from '../envoy/sidecar.ts'
import { isOutboundListener } from '../envoy/transparent.ts'
import { unknownClusters } from '../envoy/upstream.ts'

/** Whether a cluster holds another datacenter's gateways instead of a service's instances. */
const isOfDatacenter = (cluster: string): boolean => /^[^.]+\.internal\.[^.]+\.consul$/.test(cluster)

function unknownSubsetClusters(state: TerminatingState | MeshGatewayState): string[] {
  const { trustDomain } = state.roots
  const { datacenter } = state.registration
  return state.services.flatMap(({ name: service, resolver, endpoints, unknownSubsets = [] }) =>
    [...endpoints.keys()]
      .filter((subset) => unknownSubsets.includes(subset || (resolver?.defaultSubset ?? '')))
      .map((subset) => serviceSni({ trustDomain, datacenter, service }, subset)),
  )
}

/** If Envoy also kept the old instances of a cluster that is known to be empty, it would never fail over. */
function unknownClustersOf(state: ProxyState): string[] {
  if (state.kind === 'connect-proxy')
    return [...state.upstreams, ...(state.derived?.upstreams ?? [])].flatMap((each) =>
      unknownClusters(each.state),
    )
  if (state.kind === 'terminating-gateway') return unknownSubsetClusters(state)
  if (state.kind !== 'mesh-gateway') return [...state.upstreams.values()].flatMap(unknownClusters)
  const datacenters = [...state.datacenters]
    .filter(([, gateways]) => gateways.length === 0)
    .map(([name]) => `${name}.internal.${state.roots.trustDomain}`)
  return [...unknownSubsetClusters(state), ...datacenters].map((name) => name.toLowerCase())
}

/** Returns a test for whether a resource in a partial state may be absent or incomplete only because its data is unreadable. */
export function loadingIn(state: ProxyState): (type: ResourceType, name: string) => boolean {
  const present = new Set(envoyResources(state).map(({ type, name }) => `${type} ${name}`))
  const unknown = new Set(unknownClustersOf(state))
  const lacksServices = state.lacksServices ?? false
  const labels = state.registration.proxy.upstreams.map(upstreamLabel)
  const lacksDatacenters = state.kind === 'mesh-gateway' && state.datacenters.size === 0
  return (type, name) => {
    const isPresent = present.has(`${type} ${name}`)
    // Without its instances, a cluster may also have the wrong type, because they may have host names.
    if ((type === 'cluster' || type === 'endpoints') && unknown.has(name)) return true
    if (lacksDatacenters && (type === 'listener' ? isPresent : isOfDatacenter(name))) return true
    if (!lacksServices) return false
    if (type !== 'listener' && type !== 'route') return !isPresent
    // The services of a gateway share listeners and routes. Each upstream of a sidecar has its own.
    if (state.kind !== 'connect-proxy') return true
    // All virtual IPs share one listener. A listed upstream may be unreadable for days, and must not freeze it.
    const lacksDerived = state.registration.proxy.mode === 'transparent' && !state.derived?.isComplete
    if (lacksDerived && (type === 'route' ? !isPresent : isOutboundListener(name))) return true
    return !isPresent && labels.some((label) => name === label || name.startsWith(`${label}:`))
  }
}
