/** The server part of overrides. See `ServerFeature`. */
import { countConditions } from '../../api/count-limit.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { expireOverrides } from './expiry.ts'
import * as handlers from './handlers.ts'
import { overrideRoutes } from './routes.ts'
import { overrideSettings } from './settings.ts'
import { overridesMax, overrideTable } from './table.ts'

export const overrideHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(overrideRoutes, handlers, core)

export async function open({ config, registry, tools, conditions }: ServerPorts): Promise<FeatureOnServer> {
  const { retentionMs } = settingsOf(config, overrideSettings)
  const count = (): number => registry.state.table(overrideTable).rows().size
  tools.metrics.gauge('state.overrides', count)
  const remedy = 'remove those that are no longer needed, or shorten overrides.retention'
  conditions.add(() =>
    countConditions('many-overrides', { what: 'overrides', count: count(), limit: overridesMax, remedy }),
  )
  return {
    handlers: overrideHandlers,
    whileLeader: (repeat) => repeat(expireOverrides({ registry, ...tools }, retentionMs)),
  }
}
