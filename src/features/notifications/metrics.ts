/** The metrics of notifications. */
import type { MetricTable } from '../../domain/metrics.ts'

export const notificationMetrics = {
  'notifications.delivered': {
    kind: 'counter',
    help: 'Notifications accepted by the receiver, by `watch`',
  },
  'notifications.failed': {
    kind: 'counter',
    help: 'Failed notification delivery attempts, by `watch`',
  },
  'notifications.skipped': {
    kind: 'counter',
    help: 'Notifications that the receiver rejected although it accepted a later one, by `watch`',
  },
  'notifications.queued': {
    kind: 'gauge',
    help: 'Notifications queued for delivery; on the leader',
  },
  'notifications.announced': {
    kind: 'gauge',
    help: 'Failures that watches have announced and not yet resolved; on the leader',
  },
} as const satisfies MetricTable

declare module '../../domain/metrics.ts' {
  interface MetricTables {
    readonly notification: typeof notificationMetrics
  }
}
