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

/** Writes as soon as the format level permits it, and again after a restore, which brings the list of the backup. */
function recordElection({ registry, config, tools: { clock, log } }: ServerPorts): Stop {
  const { state } = registry
  let restoresSeen: number | undefined
  let cancelTimer: Stop = () => {}
  const write = (): void => {
    if (restoresSeen === state.restores || state.formatLevel < elections.level) return
    const [newest] = state
      .table(elections)
      .rows()
      .all()
      .toSorted((a, b) => b.id - a.id)
    const isListed = restoresSeen !== undefined && newest?.node === config.nodeName
    restoresSeen = state.restores
    if (isListed) return
    registry.write({ type: 'record-leader', node: config.nodeName }).catch((error: unknown) => {
      if (!leaderMoved(error))
        log.warn('could not add this election to the timeline', { error: String(error) })
    })
  }
  const schedule = (): void => {
    cancelTimer()
    cancelTimer = clock.after(0, write)
  }
  const stopWatching = onChange(state, [formatLevelTopic], schedule)
  schedule()
  return () => {
    stopWatching()
    cancelTimer()
  }
}
