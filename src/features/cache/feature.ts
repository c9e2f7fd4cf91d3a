/** The cache: each client agent keeps a copy of the data that its host uses, and serves it even without servers. `src/boot/client-role.ts` opens it. */
import type { Feature } from '../feature.ts'
import { cacheMetrics } from './metrics.ts'
import { cacheRoutes } from './routes.ts'
import { cacheSettings } from './settings.ts'

export const cache: Feature = {
  name: 'cache',
  namespaces: 'each',
  settings: cacheSettings,
  metrics: cacheMetrics,
  routes: cacheRoutes,
  server: () => import('./server.ts'),
}
