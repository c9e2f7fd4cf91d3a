/** Binds the handlers of src/namespaces/api. See `ServerFeature`. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import type { GossipPool } from '../../gossip/index.ts'
import * as handlers from '../../namespaces/api/handlers.ts'
import { namespaceRoutes } from '../../namespaces/api/routes.ts'
import { statesOf } from '../../ports/namespaces.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { peersOf, takersOf } from '../peering/core/dependents.ts'

export async function open({ namespaces }: ServerPorts): Promise<FeatureOnServer> {
  let pool: GossipPool | undefined
  const members: handlers.NamespaceContext['members'] = () => pool?.members() ?? []
  return {
    handlers: (core) =>
      bindFeatureRoutes(namespaceRoutes, handlers, {
        ...core,
        namespaces,
        members,
        takersOf: (name) => takersOf(statesOf(namespaces.root.state, namespaces), name),
        peersOf: (name) => peersOf(statesOf(namespaces.root.state, namespaces), name),
      }),
    whileServer(cluster) {
      pool = cluster.pool
      return () => (pool = undefined)
    },
  }
}
