/** Services that belong to the cluster instead of an agent, and the checks of external nodes. */
import type { Feature } from '../feature.ts'
import { clusterServicesMetrics } from './metrics.ts'
import { ownerRoutes, proberRoutes } from './routes.ts'
import { clusterServicesSettings } from './settings.ts'

export const clusterServices: Feature = {
  name: 'cluster-services',
  namespaces: 'each',
  settings: clusterServicesSettings,
  metrics: clusterServicesMetrics,
  routes: [...ownerRoutes, ...proberRoutes],
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
