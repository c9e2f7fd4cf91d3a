/** Prepared queries: stored searches for services, with failover to other datacenters. */
import type { Feature } from '../feature.ts'
import { queryName } from './dns-name.ts'
import { queryMetrics } from './metrics.ts'
import { queryRoutes } from './routes.ts'

export const queries: Feature = {
  name: 'queries',
  namespaces: 'each',
  metrics: queryMetrics,
  routes: queryRoutes,
  dnsNames: [queryName],
  tables: () => import('./table.ts'),
  findings: () => import('./findings.ts'),
  server: () => import('./server.ts'),
}
