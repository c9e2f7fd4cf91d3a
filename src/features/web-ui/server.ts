/** The server part of the web UI. See `ServerFeature`. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import * as handlers from './handlers.ts'
import { webUiRoutes } from './routes.ts'
import { elections } from './tables.ts'

export const webUiHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(webUiRoutes, handlers, core)

export const open = async (server: ServerPorts): Promise<FeatureOnServer> => ({
  handlers: webUiHandlers,
  ...(server.registry.namespace === defaultNamespace && {
    whileLeader: (repeat) => repeat(recordElection(server)),
  }),
})

/** Writes after the election, and again after a restore, which replaces the list with the backup's. */
function recordElection({ registry, config }: ServerPorts): LeaderTask {
  const { state } = registry
  let restoresSeen: number | undefined
  return {
    purpose: 'add this election to the timeline',
    async run() {
      const { restores } = state
      if (restoresSeen === restores) return
      const [newest] = state
        .table(elections)
        .rows()
        .all()
        .toSorted((a, b) => b.id - a.id)
      const isListed = restoresSeen !== undefined && newest?.node === config.nodeName
      if (!isListed) await registry.write({ type: 'record-leader', node: config.nodeName })
      restoresSeen = restores
    },
  }
}
