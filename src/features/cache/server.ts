/** What servers need to keep the caches of client agents current. See `ServerFeature`. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { cacheRoutes } from './routes.ts'
import { Hosts } from './server/hosts.ts'
import { Pacer } from './server/pacer.ts'
import { Publisher, type SharedParts } from './server/publisher.ts'

export const share = ({ tools, namespaces }: ServerPorts): SharedParts => ({
  pacer: new Pacer(tools.clock, () => namespaces.others().size + 1),
  hosts: new Hosts(tools.clock),
})

export async function open({ tools }: ServerPorts, shared: SharedParts): Promise<FeatureOnServer> {
  let publisher: Publisher | undefined
  return {
    handlers: (core) =>
      bindFeatureRoutes(cacheRoutes, undefined, (publisher = new Publisher(core, tools.metrics, shared))),
    whileServer: () => () => publisher?.stop(),
  }
}
