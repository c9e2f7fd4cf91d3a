/** Health history: what changed when, and how long each status has lasted. */
import type { Feature } from '../feature.ts'
import { historyRoutes } from './routes.ts'
import { historySettings } from './settings.ts'

export const history: Feature = {
  name: 'history',
  namespaces: 'each',
  settings: historySettings,
  routes: historyRoutes,
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
