/** The metrics of protection against mass failure. */
import type { MetricTable } from '../../domain/metrics.ts'

export const protectionMetrics = {
  'protection.services': {
    kind: 'gauge',
    help: 'Services currently protected against a mass failure; on all servers',
  },
  'protection.instances': {
    kind: 'gauge',
    help: 'Instances that protection keeps in use; on all servers',
  },
  'protection.started': { kind: 'counter', help: 'Protections that started; counted on the leader' },
  'protection.expired': {
    kind: 'counter',
    help: 'Protections that reached their time limit; counted on the leader',
  },
  'protection.misconfigured': {
    kind: 'gauge',
    help: 'Services with a problem in their `protect-` metadata (details are in the log); on the leader',
  },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly protection: typeof protectionMetrics
  }
}
