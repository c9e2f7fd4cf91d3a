/** Overrides: maintenance, weights, tags and metadata that operators set for any instance, from anywhere. */
import type { Feature } from '../feature.ts'
import { overrideMetrics } from './metrics.ts'
import { overrideRoutes } from './routes.ts'
import { overrideSettings } from './settings.ts'

export const overrides: Feature = {
  name: 'overrides',
  namespaces: 'each',
  settings: overrideSettings,
  metrics: overrideMetrics,
  routes: overrideRoutes,
  tables: () => import('./table.ts'),
  server: () => import('./server.ts'),
}
