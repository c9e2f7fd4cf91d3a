/** The metrics of services from containers. */
import type { MetricTable } from '../../domain/metrics.ts'

export const dockerMetrics = {
  'docker.containers': { kind: 'gauge', help: 'Running containers whose labels name a service' },
  'docker.problems': {
    kind: 'gauge',
    help: 'Invalid container labels and conflicts; the log has details',
  },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly docker: typeof dockerMetrics
  }
}
