/** The server part of the catalog metrics. See `ServerFeature`. */
import { settingsOf } from '../../config/feature-settings.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { catalogMetricsSettings } from './settings.ts'

export function open({ config, registry, namespaces }: ServerPorts): Promise<FeatureOnServer> | undefined {
  const { enabled, seriesMax } = settingsOf(config, catalogMetricsSettings)
  return enabled
    ? import('./on-server.ts').then(({ openOnServer }) => openOnServer(registry, seriesMax, namespaces))
    : undefined
}
