/** What servers need of overrides. See `ServerFeature`. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { expireOverrides } from './expiry.ts'
import * as handlers from './handlers.ts'
import { overrideRoutes } from './routes.ts'
import { overrideSettings } from './settings.ts'
import { overrideTable } from './table.ts'

export const overrideHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(overrideRoutes, handlers, core)

export async function open({ config, registry, tools }: ServerPorts): Promise<FeatureOnServer> {
  const { retentionMs } = settingsOf(config, overrideSettings)
  tools.metrics.gauge('state.overrides', () => registry.state.table(overrideTable).rows().size)
  return {
    handlers: overrideHandlers,
    whileLeader: () => expireOverrides({ registry, ...tools }, retentionMs),
  }
}
