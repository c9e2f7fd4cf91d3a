/** What servers need to keep the caches of client agents current. See `ServerFeature`. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import type { Namespaces } from '../../ports/namespaces.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { cacheRoutes } from './routes.ts'
import { Hosts } from './server/hosts.ts'
import { Pacer } from './server/pacer.ts'
import { Publisher, type SharedParts } from './server/publisher.ts'

/** This feature is opened once for each namespace, but all namespaces of a server share these. */
const sharedParts = new WeakMap<Namespaces, SharedParts>()

export async function open({ tools, namespaces }: ServerPorts): Promise<FeatureOnServer> {
  const shared = sharedParts.get(namespaces) ?? {
    pacer: new Pacer(tools.clock, () => namespaces.others().size + 1),
    hosts: new Hosts(tools.clock),
  }
  sharedParts.set(namespaces, shared)
  let publisher: Publisher | undefined
  return {
    handlers: (core) =>
      bindFeatureRoutes(cacheRoutes, undefined, (publisher = new Publisher(core, tools.metrics, shared))),
    whileServer: () => () => publisher?.stop(),
  }
}
