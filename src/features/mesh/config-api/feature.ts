/** Config entries: protocols, routing, intentions and gateways. */
import type { Feature } from '../../feature.ts'
import { entryMetrics } from './metrics.ts'
import { entryRoutes } from './routes.ts'
import { entrySettings } from './settings.ts'

export const configEntries: Feature = {
  name: 'mesh/config-api',
  namespaces: 'default-only',
  settings: entrySettings,
  metrics: entryMetrics,
  routes: entryRoutes,
  tables: () => import('./tables.ts'),
  findings: () => import('./consul/findings.ts'),
  server: () => import('./server.ts'),
}
