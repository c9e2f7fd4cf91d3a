/** The server part of mesh gateways. See `ServerFeature`. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../../api/routing/route.ts'
import { debounce } from '../../../base/debounce.ts'
import { silentLogger } from '../../../base/logger.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'
import { usableEntries } from '../config-api/bootstrap.ts'
import { entrySettings } from '../config-api/settings.ts'
import * as handlers from './handlers.ts'
import { endUnneededPause, pauseConditions } from './pause.ts'
import { meshGatewayRoutes } from './routes.ts'

export const meshGatewayHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(meshGatewayRoutes, handlers, core)

/** The leader ends an unnecessary pause within this time. */
const pauseGraceMs = 10_000

export async function open({ config, tools, registry, conditions }: ServerPorts): Promise<FeatureOnServer> {
  const bootstrap = await usableEntries(settingsOf(config, entrySettings).bootstrap, silentLogger)
  const debounced = debounce<boolean>(tools.clock, pauseGraceMs)
  conditions.add(() => {
    const found = pauseConditions(registry.state)
    return debounced(found.length > 0) ? found : []
  })
  return {
    handlers: meshGatewayHandlers,
    whileLeader: (repeat) => repeat(endUnneededPause(registry, bootstrap)),
  }
}
