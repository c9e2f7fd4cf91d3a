/** Phase 3 on a server: Raft, the state, and the port for other agents. */
import { elsewhere } from '../api/index.ts'
import type { Shutdown } from '../base/shutdown.ts'
import { methodsOf } from '../consul-rpc/index.ts'
import { loadServerFeatures, loadTables } from '../features/feature.ts'
import { features as declared } from '../features/features.ts'
import { controlIn } from '../namespaces/access/control-in.ts'
import { boundTo } from '../ports/request.ts'
import { openServer } from '../server/server.ts'
import { serverLayers } from './layers.ts'
import type { Role, RoleParts } from './role.ts'
import { serverApiOpener } from './server-api.ts'

// The command line reaches a server's files through this module.
export { firstNameOf, recoverNodeId } from '../server/raft-group/origin.ts'
export { readRemains, writePeersFile } from '../server/raft-group/recovery.ts'

export async function openServerRole({ basics, features }: RoleParts, shutdown: Shutdown): Promise<Role> {
  const { config, nodeId, limits, tools, network, resources, routes, lifecycle } = basics
  const inDefault = await loadServerFeatures(declared)
  const inOthers = inDefault.filter((feature) => feature.namespaces === 'each')
  const tables = await loadTables(declared)
  const server = await openServer({
    config,
    nodeId,
    limits,
    tools,
    network,
    resources,
    tables,
    readSnapshot: async (paths, read) =>
      (await import('../archive/snapshot-file.ts')).readSnapshotFile(paths, tables, read),
    methods: methodsOf(inDefault),
    classify: routes.classify,
    elsewhere: (request) => elsewhere(request, config.datacenter),
    stackLayers: serverLayers,
    openApi: serverApiOpener({ basics, tokens: features.tokens, serverFeatures: { inDefault, inOthers } }),
    onFatal: lifecycle.onFatal,
  })
  shutdown.push(() => server.stop())
  const { handler } = server
  const { root, namespaces } = server.api
  return {
    handler,
    control: root.control,
    features: root.features,
    registry: server.registry,
    uncached: handler,
    server: server.self,
    namespaces,
    startTasks: (pools, joiners) => server.joinCluster(pools, joiners),
    async inNamespace({ scope: { namespace }, probe }) {
      const served = namespaces.get(namespace)
      const control = root.control && controlIn(root.control, namespace)
      // The namespace is missing, or this server has not caught up. Its view is replaced when the store arrives.
      if (!served) return { handler: probe.bind(namespace, handler), control, features: [] }
      const api = await served.opened
      return {
        handler: boundTo(namespace, handler),
        control,
        features: api.features,
        registry: served.registry,
      }
    },
  }
}
