/** What servers do for the web UI. See `ServerFeature`. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import type { Stop } from '../../base/stop.ts'
import { onChange } from '../../server/leader/passes.ts'
import { leaderMoved } from '../../server/registry.ts'
import { formatLevelTopic } from '../../state/index.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import * as handlers from './handlers.ts'
import { webUiRoutes } from './routes.ts'
import { elections } from './tables.ts'

export const webUiHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(webUiRoutes, handlers, core)

export const open = async (server: ServerPorts): Promise<FeatureOnServer> => ({
  handlers: webUiHandlers,
  whileLeader: () => recordElection(server),
})

/** Writes once, as soon as the format level permits it. */
function recordElection({ registry, config, tools: { clock, log } }: ServerPorts): Stop {
  let isRecorded = false
  let cancelTimer: Stop = () => {}
  const write = (): void => {
    if (isRecorded || registry.state.formatLevel < elections.level) return
    isRecorded = true
    registry.write({ type: 'record-leader', node: config.nodeName }).catch((error: unknown) => {
      if (!leaderMoved(error))
        log.warn('could not add this election to the timeline', { error: String(error) })
    })
  }
  const schedule = (): void => {
    cancelTimer()
    cancelTimer = clock.after(0, write)
  }
  const stopWatching = onChange(registry.state, [formatLevelTopic], schedule)
  schedule()
  return () => {
    stopWatching()
    cancelTimer()
  }
}
