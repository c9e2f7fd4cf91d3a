/** The metrics of cluster services and external checks. */
import type { MetricTable } from '../../domain/metrics.ts'

export const clusterServicesMetrics = {
  'cluster_services.instances': { kind: 'gauge', help: 'Instances that belong to the cluster' },
  'cluster_services.probes': { kind: 'gauge', help: 'Health checks that this server runs for other hosts' },
  'cluster_services.heartbeats': {
    kind: 'counter',
    help: 'TTL check updates for cluster services; on the leader',
  },
  'cluster_services.discarded_probes': {
    kind: 'counter',
    help: 'Probes without a result, because this server had lost contact with the leader or had too many in flight',
  },
  'cluster_services.status_changes': {
    kind: 'counter',
    help: 'Status changes of cluster services and external checks; on the leader',
  },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly clusterServices: typeof clusterServicesMetrics
  }
}
