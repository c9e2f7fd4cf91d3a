/** The server part of the health history. See `ServerFeature`. */
import { namespacesTopic } from '../../state/topics.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { stopAll } from '../../base/stop.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import * as handlers from './handlers.ts'
import { reviewWhenDue } from './reviewer.ts'
import { historyRoutes } from './routes.ts'
import { historySettings } from './settings.ts'
import { historyLimit, limitKey } from './tables.ts'

export const historyHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(historyRoutes, handlers, core)

export const open = async (server: ServerPorts): Promise<FeatureOnServer> => ({
  handlers: historyHandlers,
  whileLeader: (repeat) => stopAll([repeat(publishLimit(server)), repeat(reviewWhenDue(server.registry))]),
})

/** Writes the leader's limit to the log: after the election, and after a restore. */
function publishLimit({ registry, config }: ServerPorts): LeaderTask {
  const configured = settingsOf(config, historySettings).bytesMax
  const stored = registry.state.table(historyLimit).get(limitKey)
  return {
    purpose: 'set the health history limit',
    topics: [...stored.topics, namespacesTopic],
    async run() {
      const bytesMax = Math.ceil(configured * registry.state.historyShare)
      if ((stored.run().value?.bytesMax ?? 0) !== bytesMax)
        await registry.write({ type: 'limit-health-history', bytesMax })
    },
  }
}
