/** One cluster: how Envoy finds, chooses and connects to the instances of a service. */
import { isHttpLike } from '../chain/chain.ts'
import type { UpstreamLimits } from '../entries/kinds/service-defaults.ts'
import type { LoadBalancer } from '../entries/kinds/service-resolver.ts'
import type { PassiveHealthCheck } from '../entries/kinds/shared.ts'
import type { Endpoint } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource, Withdrawal } from './resource.ts'
import {
  distinctEndpoints,
  endpointsResource,
  hasHostNames,
  lbEndpoint,
  loadAssignment,
} from './endpoints.ts'
import { ads, duration, extensionType, resource, uint32, unlessZero } from './json.ts'
import { memoized } from './memo.ts'
import { usesHttp2 } from './settings.ts'

export interface Cluster {
  readonly name: string
  /** All cluster fields except those that specify where the endpoints come from. */
  readonly fields: EnvoyJson
  /** Balances over all addresses of a single hostname. Otherwise each new connection uses the first address. */
  readonly isStrictDns?: boolean
  readonly fallback?: Withdrawal
}

export const edsCluster: (cluster: Cluster) => Resource = memoized(({ name, fields, fallback }: Cluster) => ({
  ...resource('cluster', name, { ...fields, type: 'EDS', eds_cluster_config: { eds_config: ads } }),
  fallback,
}))

const dnsCluster = memoized(
  (endpoints: readonly Endpoint[], { name, fields, isStrictDns, fallback }: Cluster): Resource => {
    const healthy = distinctEndpoints(endpoints).filter((each) => each.isHealthy)
    const built = resource('cluster', name, {
      ...fields,
      type: healthy.length === 1 && !isStrictDns ? 'LOGICAL_DNS' : 'STRICT_DNS',
      dns_lookup_family: 'V4_PREFERRED',
      load_assignment: loadAssignment(name, healthy.map(lbEndpoint)).json,
    })
    return { ...built, fallback }
  },
)

/** The cluster and its endpoints. Only IP endpoints get `metadata`, because with hostnames it would change the cluster. */
export function withEndpoints(
  cluster: Cluster,
  endpoints: readonly Endpoint[],
  metadata?: EnvoyJson,
): Resource[] {
  if (hasHostNames(endpoints)) return [dnsCluster(endpoints, cluster)]
  return [edsCluster(cluster), endpointsResource(endpoints, cluster.name, metadata)]
}

/** After `lifetimeMs`, an HTTP connection accepts no further requests. */
export function connectionFields(
  protocol: string,
  connectTimeoutMs: number | undefined,
  lifetimeMs?: number,
): EnvoyJson {
  const options = 'upstreams.http.v3.HttpProtocolOptions'
  const isLimited = lifetimeMs !== undefined && isHttpLike(protocol)
  const http = {
    '@type': extensionType(options),
    explicit_http_config: { [usesHttp2(protocol) ? 'http2_protocol_options' : 'http_protocol_options']: {} },
    ...(isLimited && { common_http_protocol_options: { max_connection_duration: duration(lifetimeMs) } }),
  }
  return {
    connect_timeout: duration(Math.max(unlessZero(connectTimeoutMs) ?? 5000, 1)),
    // By default, Envoy also sends traffic to unhealthy instances once they are the majority.
    common_lb_config: { healthy_panic_threshold: { value: 0 } },
    typed_extension_protocol_options:
      usesHttp2(protocol) || isLimited ? { [`envoy.extensions.${options}`]: http } : undefined,
  }
}

export function balancerFields(balancer: LoadBalancer | undefined): EnvoyJson {
  if (!balancer?.policy) return {}
  const { policy, ringHashConfig: ring, leastRequestConfig: least } = balancer
  return {
    lb_policy: policy.toUpperCase(),
    ring_hash_lb_config: ring && {
      // Envoy's own minimum is 1024, and must not exceed the maximum.
      minimum_ring_size: ring.minimumRingSize || Math.min(1024, ring.maximumRingSize || 1024),
      maximum_ring_size: unlessZero(ring.maximumRingSize),
    },
    least_request_lb_config: least?.choiceCount
      ? { choice_count: uint32(Math.max(least.choiceCount, 2)) }
      : undefined,
  }
}

export function limitFields(limits: Partial<UpstreamLimits>): EnvoyJson {
  const threshold = {
    max_connections: uint32(limits.maxConnections),
    max_pending_requests: uint32(limits.maxPendingRequests),
    max_requests: uint32(limits.maxConcurrentRequests),
  }
  const isLimited = Object.values(threshold).some((limit) => limit !== undefined)
  return isLimited ? { circuit_breakers: { thresholds: [threshold] } } : {}
}

/** Without settings, Envoy's defaults apply: five consecutive failures eject an instance for 30 s. */
export function outlierFields(check: Partial<PassiveHealthCheck>): EnvoyJson {
  const percent = (value: number | undefined): number | undefined => uint32(value && Math.min(value, 100))
  const positive = (ms = 0): string | undefined => (ms > 0 ? duration(Math.max(ms, 1)) : undefined)
  return {
    outlier_detection: {
      interval: positive(check.intervalMs),
      consecutive_5xx: uint32(unlessZero(check.maxFailures)),
      enforcing_consecutive_5xx: percent(check.enforcingConsecutive5xx),
      max_ejection_percent: percent(check.maxEjectionPercent),
      base_ejection_time: positive(check.baseEjectionTimeMs),
    },
  }
}
