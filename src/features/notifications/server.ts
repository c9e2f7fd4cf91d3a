/** The server part of notifications. The leader loads the notifier only if it has a watch, or records left by one. */
import type { Call } from '../../api/call.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { jsonReply } from '../../api/replies.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { failure } from '../../base/failure.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { Repeat } from '../../server/leader/task-loop.ts'
import { expireRows } from '../../server/leader/row-expiry.ts'
import type { FeatureOnAgent, FeatureOnServer, ServerPorts } from '../feature.ts'
import { differences, publishWatches } from './agreement.ts'
import type { Notifier, NotifierParts, WatchStatus } from './notifier.ts'
import { notificationRoutes } from './routes.ts'
import { notificationSettings } from './settings.ts'
import { silenceTable } from './silences/table.ts'
import * as silences from './silences/handlers.ts'
import { announcedTable, queueTable } from './tables.ts'

/** `running` returns undefined while this server has no watch. */
export function notificationHandlers(
  running: () => Pick<Notifier, 'status' | 'test'> | undefined,
  rootContext?: () => RegistryContext | undefined,
): Handlers<RegistryContext> {
  const status = (): readonly WatchStatus[] => running()?.status() ?? []
  async function test(_context: RegistryContext, { query }: Call): Promise<ApiReply> {
    const name = query.first('name') ?? ''
    const trials = (await running()?.test(name)) ?? []
    if (trials.length > 0) return jsonReply(trials)
    const names = status().map(({ Name }) => Name)
    throw failure('api.not-found', {
      reason:
        names.length > 0
          ? `the leader has no watch ${JSON.stringify(name)}; it has ${names.join(', ')}`
          : 'the leader has no watch of type health_changes; add one on all servers, and reload each of them',
    })
  }
  const listAlerts = async (context: RegistryContext, call: Call): Promise<ApiReply> =>
    (await import('./list-alerts.ts')).listAlerts(
      rootContext?.() ?? context,
      call,
      context.registry.namespace,
    )
  const withRoot =
    (run: typeof silences.listSilences) =>
    (context: RegistryContext, call: Call): Promise<ApiReply> =>
      run(context, call, rootContext?.()?.registry.state)
  const api = {
    ...silences,
    listSilences: withRoot(silences.listSilences),
    removeSilence: withRoot(silences.removeSilence),
    listAlerts,
    readStatus: (): ApiReply => jsonReply(status()),
    test,
  }
  return (core) => bindFeatureRoutes(notificationRoutes, api, core)
}

export interface Notifications extends FeatureOnServer, Pick<FeatureOnAgent, 'reconfigure'> {
  /** Silences belong to one namespace, while the watches and their records exist once. */
  inNamespace(server: ServerPorts): FeatureOnServer
}

export function openNotifications(server: ServerPorts): Notifications {
  const { registry, tools, conditions } = server
  let { watches } = settingsOf(server.config, notificationSettings)
  let context: RegistryContext | undefined
  let pool: GossipPool | undefined
  /** Only set while this server is the leader. */
  let repeat: Repeat | undefined
  let notifier: Notifier | undefined
  /** Starts the alerts that this server sends itself. Undefined once it has, and while it is not running. */
  let startDirect: (() => Promise<void>) | undefined
  const announced = (): number => registry.state.table(announcedTable).rows().size
  const queued = (): number => registry.state.table(queueTable).rows().size

  async function startIfNeeded(): Promise<void> {
    if (!repeat || watches.length + announced() + queued() === 0) return
    const { Notifier } = await import('./notifier.ts')
    if (repeat) notifier ??= new Notifier(watches, partsOf(server), repeat)
  }

  tools.metrics.gauge('notifications.announced', () => notifier && announced())
  tools.metrics.gauge('notifications.queued', () => notifier && queued())
  conditions.add(() => [...(notifier?.conditions() ?? []), ...(pool ? differences(pool) : [])])
  return {
    handlers(core) {
      context = core
      return notificationHandlers(() => notifier)(core)
    },
    inNamespace: (inside) => silencesIn(inside, () => context),
    whileServer(cluster) {
      pool = cluster.pool
      publishWatches(pool, watches)
      const running = new Cancellation()
      startDirect = async () => {
        if (watches.length === 0) return
        startDirect = undefined
        const { DirectAlerts } = await import('./direct-alerts.ts')
        const parts = { ...partsOf(server), registry, pool: cluster.pool, watches: () => watches }
        if (!running.cancelled) running.onCancel(new DirectAlerts(parts).start())
      }
      void startDirect()
      return () => {
        running.cancel()
        pool = startDirect = undefined
      }
    },
    whileLeader(ofLeader) {
      repeat = ofLeader
      void startIfNeeded()
      const stopExpiry = repeat(expireRows(silenceTable, registry, tools.clock))
      return () => {
        stopExpiry()
        repeat = undefined
        notifier?.stop()
        notifier = undefined
      }
    },
    reconfigure(config) {
      watches = settingsOf(config, notificationSettings).watches
      if (pool) publishWatches(pool, watches)
      void startDirect?.()
      if (notifier) notifier.configure(watches)
      else void startIfNeeded()
    },
  }
}

function silencesIn(
  { registry, tools }: ServerPorts,
  rootContext: () => RegistryContext | undefined,
): FeatureOnServer {
  return {
    handlers: notificationHandlers(() => undefined, rootContext),
    whileLeader: (repeat) => repeat(expireRows(silenceTable, registry, tools.clock)),
  }
}

function partsOf({ registry, namespaces, tools, tokens, callerOf }: ServerPorts): NotifierParts {
  return {
    ...tools,
    log: tools.log.child({ area: 'notifications' }),
    registry,
    namespaces,
    authorizerOf: async (token) => (await callerOf(token ?? tokens?.get('default') ?? ''))?.authorizer,
  }
}
