/** Binds the handlers of src/namespaces/api. See `ServerFeature`. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import type { GossipPool } from '../../gossip/index.ts'
import * as handlers from '../../namespaces/api/handlers.ts'
import { namespaceRoutes } from '../../namespaces/api/routes.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'

export async function open({ namespaces }: ServerPorts): Promise<FeatureOnServer> {
  let pool: GossipPool | undefined
  const members: handlers.NamespaceContext['members'] = () => pool?.members() ?? []
  return {
    handlers: (core) => bindFeatureRoutes(namespaceRoutes, handlers, { ...core, namespaces, members }),
    whileServer(cluster) {
      pool = cluster.pool
      return () => (pool = undefined)
    },
  }
}
