/** What servers do for notifications. The leader loads the notifier only if it has a watch, or the records of one. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { jsonReply } from '../../api/replies.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { differences, publishWatches } from './agreement.ts'
import type { Notifier, NotifierParts, WatchStatus } from './notifier.ts'
import { notificationRoutes } from './routes.ts'
import { notificationSettings } from './settings.ts'
import { expireSilences } from './silences/expiry.ts'
import * as silences from './silences/handlers.ts'
import { announcedTable, queueTable } from './tables.ts'

export const notificationHandlers =
  (status: () => readonly WatchStatus[]): Handlers<RegistryContext> =>
  (core) =>
    bindFeatureRoutes(notificationRoutes, { ...silences, readStatus: () => jsonReply(status()) }, core)

export async function open(server: ServerPorts): Promise<FeatureOnServer> {
  const { registry, tools, conditions } = server
  let { watches } = settingsOf(server.config, notificationSettings)
  let pool: GossipPool | undefined
  let isLeader = false
  let notifier: Notifier | undefined
  const announced = (): number => registry.state.table(announcedTable).rows().size
  const queued = (): number => registry.state.table(queueTable).rows().size

  async function startIfNeeded(): Promise<void> {
    if (!isLeader || watches.length + announced() + queued() === 0) return
    const { Notifier } = await import('./notifier.ts')
    if (isLeader) notifier ??= new Notifier(watches, partsOf(server))
  }

  tools.metrics.gauge('notifications.announced', () => notifier && announced())
  tools.metrics.gauge('notifications.queued', () => notifier && queued())
  conditions.add(() => [...(notifier?.conditions() ?? []), ...(pool ? differences(pool) : [])])
  return {
    handlers: notificationHandlers(() => notifier?.status() ?? []),
    whileServer(cluster) {
      pool = cluster.pool
      publishWatches(pool, watches)
      return () => (pool = undefined)
    },
    whileLeader() {
      isLeader = true
      void startIfNeeded()
      const stopExpiry = expireSilences({ registry, ...tools })
      return () => {
        stopExpiry()
        isLeader = false
        notifier?.stop()
        notifier = undefined
      }
    },
    reconfigure(config) {
      watches = settingsOf(config, notificationSettings).watches
      if (pool) publishWatches(pool, watches)
      if (notifier) notifier.configure(watches)
      else void startIfNeeded()
    },
  }
}

function partsOf({ registry, tools, tokens, callerOf }: ServerPorts): NotifierParts {
  return {
    ...tools,
    log: tools.log.child({ area: 'notifications' }),
    registry,
    authorizerOf: async (token) => (await callerOf(token ?? tokens?.get('default') ?? ''))?.authorizer,
  }
}
