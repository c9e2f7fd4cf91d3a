/** What servers need to keep the caches of client agents current. See `ServerFeature`. */
import { bindFeatureRoutes } from '../../api/routing/route.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { cacheRoutes } from './routes.ts'
import { Publisher } from './server/publisher.ts'

export async function open({ tools }: ServerPorts): Promise<FeatureOnServer> {
  let publisher: Publisher | undefined
  return {
    handlers: (core) =>
      bindFeatureRoutes(cacheRoutes, undefined, (publisher = new Publisher(core, tools.metrics))),
    whileServer: () => () => publisher?.stop(),
  }
}
