/** What servers need to keep the caches of client agents current. See `ServerFeature`. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import type { Namespaces } from '../../ports/namespaces.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { cacheRoutes } from './routes.ts'
import { Pacer } from './server/pacer.ts'
import { Publisher } from './server/publisher.ts'

/** This feature is opened once for each namespace, but all namespaces of a server share one pacer. */
const pacers = new WeakMap<Namespaces, Pacer>()

export async function open({ tools, namespaces }: ServerPorts): Promise<FeatureOnServer> {
  const pacer = pacers.get(namespaces) ?? new Pacer(tools.clock, () => namespaces.others().size + 1)
  pacers.set(namespaces, pacer)
  let publisher: Publisher | undefined
  return {
    handlers: (core) =>
      bindFeatureRoutes(cacheRoutes, undefined, (publisher = new Publisher(core, tools.metrics, pacer))),
    whileServer: () => () => publisher?.stop(),
  }
}
