/** Peering: independent clusters, or two namespaces, copy chosen services to each other over Consul's protocol. */
import type { Feature } from '../feature.ts'
import { peeringMetrics } from './metrics.ts'
import { exportRoutes, peeringRoutes } from './routes.ts'
import { peeringSettings } from './settings.ts'

export const peering: Feature = {
  name: 'peering',
  namespaces: 'each',
  settings: peeringSettings,
  metrics: peeringMetrics,
  routes: [...peeringRoutes, ...exportRoutes],
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
