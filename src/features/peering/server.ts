/** The server part of peering, once for each namespace. The code for streams loads with the first peering. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import { stopAll } from '../../base/stop.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import * as handlers from './api/handlers.ts'
import { refusingOlderAgents } from './api/older-agents.ts'
import type { Hub } from './link/hub.ts'
import { sweepTask } from './link/sweep.ts'
import { openHub, openLinks } from './link/wiring.ts'
import { peerReadHandlers } from './reads/handlers.ts'
import { peeringRoutes } from './routes.ts'

export const share = (ports: ServerPorts): Hub => openHub(ports)

export async function open(ports: ServerPorts, hub: Hub): Promise<FeatureOnServer> {
  const namespace = openLinks(ports, hub)
  const { peerings, links, diagnosis } = namespace
  ports.conditions.add(() => diagnosis.conditions())
  return {
    handlers: (core) => [
      ...bindFeatureRoutes(peeringRoutes, handlers, { ...core, peerings, links, diagnosis, hub }).map(
        refusingOlderAgents(hub),
      ),
      ...peerReadHandlers(ports.namespaces)(core),
    ],
    whileServer: ({ pool }) => hub.add(namespace, pool),
    whileLeader: (repeat) => stopAll([repeat(sweepTask(ports.registry)), links.lead(repeat)]),
  }
}
