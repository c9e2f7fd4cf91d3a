import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

export const catalogMetricsSettings = featureSettings({
  name: 'catalogMetrics',
  title: 'Health as metrics',
  fields: {
    enabled: setting('telemetry.catalog_metrics', {
      kind: 'boolean',
      help: 'Servers export service and node health to Prometheus, as consul_exporter does',
    }),
    seriesMax: setting('telemetry.catalog_metrics_max_series', {
      kind: 'number',
      default: 200_000,
      min: 100,
      max: 1_000_000,
      help: 'Maximum number of catalog series per scrape',
      example: '500000',
    }),
  },
})
