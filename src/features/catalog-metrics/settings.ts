import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

export const catalogMetricsSettings = featureSettings({
  name: 'catalogMetrics',
  title: 'Health as metrics',
  fields: {
    enabled: setting('telemetry.catalog_metrics', {
      kind: 'boolean',
      help: 'Servers give Prometheus the health of services and nodes, as consul_exporter does',
    }),
    seriesMax: setting('telemetry.catalog_metrics_max_series', {
      kind: 'number',
      default: 200_000,
      min: 100,
      max: 1_000_000,
      help: 'Maximum number of these series in one scrape',
      example: '500000',
    }),
  },
})
