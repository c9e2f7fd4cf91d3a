/** The metrics of the sync with Kubernetes. */
import type { MetricTable } from '../../domain/metrics.ts'

export const kubernetesMetrics = {
  'kubernetes.locks': { kind: 'gauge', help: 'Sync directions for which this agent is the writer' },
  'kubernetes.instances': { kind: 'gauge', help: 'Instances from Kubernetes; on the writer' },
  'kubernetes.problems': {
    kind: 'gauge',
    help: 'Invalid annotations and rejected objects (details are in the log); on the writer',
  },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly kubernetes: typeof kubernetesMetrics
  }
}
