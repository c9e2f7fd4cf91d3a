/** The server part of cluster services. See `ServerFeature`. */
import { settingsOf } from '../../config/feature-settings.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { clusterServicesSettings } from './settings.ts'
import { instanceTable } from './tables.ts'

export function open(server: ServerPorts): Promise<FeatureOnServer> | undefined {
  const { networks } = settingsOf(server.config, clusterServicesSettings)
  if (networks.length > 0) return import('./on-server.ts').then((module) => module.open(server, networks))
  server.conditions.add(() => {
    const { state } = server.registry
    const rows = state.table(instanceTable).rows().all()
    const example = rows.find(({ id, node }) => state.catalog.service(node, id))
    if (!example) return []
    const message =
      `services belong to the cluster, such as ${JSON.stringify(example.id)} on node ${example.node}, but their health ` +
      'cannot change while this server leads; set cluster_services.enabled here, or remove them from the catalog'
    return [{ code: 'cluster-services-disabled', message }]
  })
  return undefined
}
