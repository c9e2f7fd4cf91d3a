/** After an agent restart, Envoy may hold data that the agent cannot read yet. Envoy keeps exactly that data and nothing else. */
import type { ProxyState, UpstreamState } from '../watch/proxy-state.ts'
import type { ResourceType } from '../envoy/resource.ts'
import { envoyResources } from '../envoy/resources.ts'
import { upstreamLabel } from '../envoy/sidecar.ts'
import { unknownClusters } from '../envoy/upstream.ts'

/** Whether a cluster holds another datacenter's gateways instead of a service's instances. */
const isOfDatacenter = (cluster: string): boolean => /^[^.]+\.internal\.[^.]+\.consul$/.test(cluster)

function upstreamsOf(state: ProxyState): readonly UpstreamState[] {
  if (state.kind === 'connect-proxy') return state.upstreams.map((each) => each.state)
  return 'upstreams' in state ? [...state.upstreams.values()] : []
}

/** Returns a test for whether a resource in a partial state may be absent or incomplete only because its data is unreadable. */
export function loadingIn(state: ProxyState): (type: ResourceType, name: string) => boolean {
  const resources = envoyResources(state)
  const present = new Set(resources.map(({ type, name }) => `${type} ${name}`))
  const empty = resources
    .filter(({ type, json }) => type === 'endpoints' && (json['endpoints'] as unknown[]).length === 0)
    .map(({ name }) => name)
  // If Envoy kept the old instances of a cluster that is known to be empty, it would never fail over.
  const unknown = new Set(state.kind === 'mesh-gateway' ? empty : upstreamsOf(state).flatMap(unknownClusters))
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
    return !isPresent && labels.some((label) => name === label || name.startsWith(`${label}:`))
  }
}
