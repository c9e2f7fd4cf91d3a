/** The endpoints of a cluster, in a form that both Envoy and gRPC accept. */
import { isIP } from 'node:net'
import type { Endpoint } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { distinct, resource, socketAddress } from './json.ts'
import { memoized } from './memo.ts'

const isUsable = ({ address, port }: Endpoint): boolean => address !== '' && port > 0 && port < 65_536

/** Envoy resolves hostnames only in a cluster that lists its endpoints inline. */
export const hasHostNames: (endpoints: readonly Endpoint[]) => boolean = memoized(
  (endpoints: readonly Endpoint[]) => endpoints.some((each) => isUsable(each) && isIP(each.address) === 0),
)

/** Deduplicates by address. An address is healthy if any of its instances is. */
export function distinctEndpoints(endpoints: readonly Endpoint[]): Endpoint[] {
  const usable = endpoints.filter(isUsable).toSorted((a, b) => Number(b.isHealthy) - Number(a.isHealthy))
  return distinct(usable, ({ address, port }) => `${address} ${port}`)
}

export function lbEndpoint({ address, port, isHealthy, weight }: Endpoint): EnvoyJson {
  return {
    endpoint: { address: socketAddress(address, port) },
    health_status: isHealthy ? 'HEALTHY' : 'UNHEALTHY',
    load_balancing_weight: Math.min(weight, 65_535),
  }
}

export function loadAssignment(name: string, lbEndpoints: readonly EnvoyJson[]): Resource {
  // gRPC rejects a group without a locality, and ignores one without a weight.
  const group = { locality: {}, load_balancing_weight: 1, lb_endpoints: lbEndpoints }
  return resource('endpoints', name, {
    endpoints: lbEndpoints.length > 0 ? [group] : [],
    // By default, failover would begin when a third of the instances is down, and not when all are.
    policy: { overprovisioning_factor: 1_000_000 },
  })
}

/** Omits hostnames. Each endpoint gets the `metadata`. */
export const endpointsResource: (
  endpoints: readonly Endpoint[],
  cluster: string,
  metadata?: EnvoyJson,
) => Resource = memoized((endpoints: readonly Endpoint[], cluster: string, metadata?: EnvoyJson) =>
  loadAssignment(
    cluster,
    distinctEndpoints(endpoints)
      .filter(({ address }) => isIP(address) !== 0)
      .map((each) => ({ ...lbEndpoint(each), metadata })),
  ),
)
