/** The server part of config entries. See `ServerFeature`. */
import { countConditions } from '../../../api/count-limit.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../../api/routing/route.ts'
import { stopAll } from '../../../base/stop.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import type { ConditionSource } from '../../../ports/conditions.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'
import type { GatewayConditions } from '../api-gateway/conditions.ts'
import { serverDefault } from '../intentions/server-default.ts'
import { entriesMax } from '../writes/apply.ts'
import { bootstrapEntries, usableEntries } from './bootstrap.ts'
import * as handlers from './handlers.ts'
import { meshContext, type MeshOptions } from '../entries/primary.ts'
import { markOwnEntries } from './own-entries.ts'
import { replicatedEntries } from './replication.ts'
import { entryRoutes } from './routes.ts'
import { entrySettings } from './settings.ts'
import { entriesOf, entryTable } from '../entries/table.ts'
import { UnusableEntries } from './unusable.ts'

export { entryMethods as consulMethods } from './consul/methods.ts'

export function entryHandlers(options: MeshOptions = {}): Handlers<RegistryContext> {
  return (core) => bindFeatureRoutes(entryRoutes, handlers, meshContext(core, options))
}

export async function open(server: ServerPorts): Promise<FeatureOnServer> {
  const { config, registry, tools } = server
  const { primaryDatacenter: primary } = config
  const entries = await usableEntries(settingsOf(config, entrySettings).bootstrap, tools.log)
  const isPrimary = primary === config.datacenter
  if (!isPrimary && entries.length > 0) {
    tools.log.warn('config_entries.bootstrap has no effect here; entries come from the primary datacenter', {
      primary,
    })
  }
  const count = (): number => registry.state.table(entryTable).rows().size
  tools.metrics.gauge('state.config_entries', count)
  const remedy = "delete those that are no longer needed; 'proconsul config list' shows them"
  server.conditions.add(() =>
    countConditions('many-config-entries', {
      what: 'config entries',
      count: count(),
      limit: entriesMax,
      remedy,
    }),
  )
  const unusable = new UnusableEntries(registry.state)
  server.conditions.add(() => unusable.conditions())
  server.conditions.add(gatewayConditions(registry))
  const defaultPolicy = serverDefault(config, registry.state)
  const { domain } = config.dns
  server.replicator?.add(replicatedEntries(registry))
  const tasks = () => [
    markOwnEntries(registry),
    bootstrapEntries({ registry, tools, settings: { defaultPolicy: defaultPolicy(), domain } }, entries),
  ]
  return {
    handlers: entryHandlers({ primaryDatacenter: primary, defaultPolicy, domain }),
    ...(isPrimary && { whileLeader: (repeat) => stopAll(tasks().map(repeat)) }),
  }
}

/** Loaded with the first API gateway. */
function gatewayConditions(registry: ServerPorts['registry']): ConditionSource {
  let gateways: GatewayConditions | undefined
  let loading: Promise<unknown> | undefined
  return () => {
    if (entriesOf(registry.state).list('api-gateway').length === 0) return []
    loading ??= import('../api-gateway/conditions.ts').then(
      (loaded) => (gateways = new loaded.GatewayConditions(registry.state)),
    )
    return gateways?.conditions(registry.nowMs()) ?? []
  }
}
