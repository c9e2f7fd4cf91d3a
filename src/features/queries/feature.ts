/** Prepared queries: stored searches for services, with failover to other datacenters. */
import type { Feature } from '../feature.ts'
import { queryRoutes } from './routes.ts'

export const queries: Feature = {
  name: 'queries',
  routes: queryRoutes,
  server: () => import('./server.ts'),
}
