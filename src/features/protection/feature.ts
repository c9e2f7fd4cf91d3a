/** Protection against mass failure: keeps instances in DNS and `?passing` when most of a service fails simultaneously. */
import type { Feature } from '../feature.ts'
import { protectionMetrics } from './metrics.ts'

export const protection: Feature = {
  name: 'protection',
  namespaces: 'each',
  metrics: protectionMetrics,
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
