/** The metrics of prepared queries. */
import type { MetricTable } from '../../domain/metrics.ts'

export const queryMetrics = {
  'prepared-query.apply': { kind: 'sample', help: 'Time to write a prepared query' },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly query: typeof queryMetrics
  }
}
