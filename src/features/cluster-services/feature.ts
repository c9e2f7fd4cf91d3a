/** Services that belong to the cluster instead of an agent, and the checks of external nodes. */
import type { Feature } from '../feature.ts'
import { ownerRoutes, proberRoutes } from './routes.ts'
import { clusterServicesSettings } from './settings.ts'

export const clusterServices: Feature = {
  name: 'cluster-services',
  settings: clusterServicesSettings,
  routes: [...ownerRoutes, ...proberRoutes],
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
