/** The server part of peering, once for each namespace. The code for streams loads with the first peering. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { stopAll } from '../../base/stop.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { refusingConsulAgents } from './api/consul-agents.ts'
import * as exported from './api/exported.ts'
import * as handlers from './api/handlers.ts'
import { claimInPrimary, claimInSecondary } from './claim.ts'
import type { Hub } from './link/hub.ts'
import { sweepTask } from './link/sweep.ts'
import { openHub, openLinks } from './link/wiring.ts'
import { peerReadHandlers } from './reads/handlers.ts'
import { exportRoutes, peeringRoutes } from './routes.ts'

export const share = (ports: ServerPorts): Hub => openHub(ports)

export function exportHandlers(primaryDatacenter: string): Handlers<RegistryContext> {
  return (core) => bindFeatureRoutes(exportRoutes, exported, { ...core, primaryDatacenter })
}

export async function open(ports: ServerPorts, hub: Hub): Promise<FeatureOnServer> {
  const namespace = openLinks(ports, hub)
  const { peerings, links, diagnosis } = namespace
  ports.conditions.add(() => diagnosis.conditions())
  return {
    handlers: (core) => [
      ...bindFeatureRoutes(peeringRoutes, handlers, { ...core, peerings, links, diagnosis, hub }).map(
        refusingConsulAgents(hub),
      ),
      ...exportHandlers(ports.config.primaryDatacenter)(core),
      ...peerReadHandlers(ports.namespaces)(core),
    ],
    whileServer: ({ pool }) => hub.add(namespace, pool),
    whileLeader: (repeat) =>
      stopAll([...claimTasks(ports).map(repeat), repeat(sweepTask(ports.registry)), links.lead(repeat)]),
  }
}

function claimTasks({ registry, replicator, tools }: ServerPorts): readonly LeaderTask[] {
  if (registry.namespace !== defaultNamespace) return []
  return [replicator ? claimInSecondary(registry) : claimInPrimary(registry, tools.log)]
}
