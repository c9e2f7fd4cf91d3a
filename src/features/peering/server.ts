/** The server part of peering, once for each namespace. The code for streams loads with the first peering. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import { stopAll } from '../../base/stop.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import * as handlers from './api/handlers.ts'
import { refusingOlderAgents } from './api/older-agents.ts'
import { conditionsOf } from './link/conditions.ts'
import { Hub } from './link/hub.ts'
import { Links } from './link/links.ts'
import { sweepTask } from './link/sweep.ts'
import { peerReadHandlers } from './reads/handlers.ts'
import { peeringRoutes } from './routes.ts'

export const share = (ports: ServerPorts): Hub => new Hub(ports)

export async function open(ports: ServerPorts, hub: Hub): Promise<FeatureOnServer> {
  const links = new Links(ports, hub)
  ports.conditions.add(() => conditionsOf(links))
  return {
    handlers: (core) => [
      ...bindFeatureRoutes(peeringRoutes, handlers, { ...core, links, hub }).map(refusingOlderAgents(hub)),
      ...peerReadHandlers(ports.namespaces)(core),
    ],
    whileServer: ({ pool }) => hub.add(links, pool),
    whileLeader: (repeat) => stopAll([repeat(sweepTask(ports.registry)), links.lead(repeat)]),
  }
}
