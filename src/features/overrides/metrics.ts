/** The override metrics. */
import type { MetricTable } from '../../domain/metrics.ts'

export const overrideMetrics = {
  'override.apply': { kind: 'sample', help: 'Time to set or remove overrides' },
  'state.overrides': { kind: 'gauge', help: 'Instances and nodes with an override' },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly override: typeof overrideMetrics
  }
}
