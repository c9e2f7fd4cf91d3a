/** What servers do for the history. See `ServerFeature`. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import { onChange } from '../../server/leader/passes.ts'
import { leaderMoved } from '../../server/registry.ts'
import { formatLevelTopic } from '../../state/index.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import * as handlers from './handlers.ts'
import { reviewWhenDue } from './reviewer.ts'
import { historyRoutes } from './routes.ts'
import { historySettings } from './settings.ts'
import { historyLimit, limitKey } from './tables.ts'

const retryMs = 1_000

export const historyHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(historyRoutes, handlers, core)

export const open = async (server: ServerPorts): Promise<FeatureOnServer> => ({
  handlers: historyHandlers,
  whileLeader: () => stopAll([publishLimit(server), reviewWhenDue(server)]),
})

/** Writes the leader's limit to the log: after the election, when the format level permits it, and after a restore. */
function publishLimit({ registry, config, tools: { clock, log } }: ServerPorts): Stop {
  const { bytesMax } = settingsOf(config, historySettings)
  const { state } = registry
  const stored = state.table(historyLimit).get(limitKey)
  let isStopped = false
  let cancelTimer: Stop = () => {}
  const schedule = (delayMs: number): void => {
    cancelTimer()
    if (!isStopped) cancelTimer = clock.after(delayMs, publish)
  }
  const publish = (): void => {
    if (state.formatLevel < historyLimit.level || (stored.run().value?.bytesMax ?? 0) === bytesMax) return
    registry.write({ type: 'limit-health-history', bytesMax }).catch((error: unknown) => {
      if (!isStopped && !leaderMoved(error))
        log.warn('could not set the limit of the history of health; retrying', { error: String(error) })
      schedule(retryMs)
    })
  }
  schedule(0)
  return stopAll([
    onChange(state, [formatLevelTopic, ...stored.topics], () => schedule(0)),
    () => {
      isStopped = true
      cancelTimer()
    },
  ])
}
