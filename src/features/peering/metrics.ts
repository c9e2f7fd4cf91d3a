/** The metrics of peerings, under Consul's names. */
import type { MetricTable } from '../../domain/metrics.ts'

export const peeringMetrics = {
  'peering.healthy': {
    kind: 'gauge',
    help: 'On the leader: 0 while a peering has the condition `peering-down`, otherwise 1. Absent until it first connects; by peer_name, peer_id, and namespace outside `default`',
  },
  'peering.exported_services': {
    kind: 'gauge',
    help: 'On the leader: services that a peering exports; by peer_name, peer_id, and namespace outside `default`',
  },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly peering: typeof peeringMetrics
  }
}
