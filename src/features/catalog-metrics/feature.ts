/** The health of services and nodes as metrics for Prometheus, under the names of consul_exporter. */
import type { Feature } from '../feature.ts'
import { catalogMetricsSettings } from './settings.ts'

export const catalogMetrics: Feature = {
  name: 'catalog-metrics',
  namespaces: 'shared',
  settings: catalogMetricsSettings,
  server: () => import('./server.ts'),
}
