/** The metrics of config entries. */
import type { MetricTable } from '../../../domain/metrics.ts'

export const entryMetrics = {
  'config_entry.apply': { kind: 'sample', help: 'Time to write or delete config entries' },
  'state.config_entries': { kind: 'gauge', help: 'Config entries of all kinds' },
} as const satisfies MetricTable

declare module '../../../domain/metrics.ts' {
  interface MetricTables {
    readonly entry: typeof entryMetrics
  }
}
