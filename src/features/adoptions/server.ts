/** The server part of adoptions. See `ServerFeature`. */
import { adoptsTag, publishTag } from '../../agent/membership/tags.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import type { Stop } from '../../base/stop.ts'
import type { Tagged } from '../../ports/own-server.ts'
import { expireRows } from '../../server/leader/row-expiry.ts'
import type { StateReader } from '../../state/index.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import * as handlers from './handlers.ts'
import { adoptionRoutes } from './routes.ts'
import { adoptionTable } from './table.ts'

export const adoptionHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(adoptionRoutes, handlers, core)

export async function open({ registry, tools }: ServerPorts): Promise<FeatureOnServer> {
  return {
    handlers: adoptionHandlers,
    whileServer: ({ pool }) => publishAdoptions(registry.state, pool),
    whileLeader: (repeat) => repeat(expireRows(adoptionTable, registry, tools.clock)),
  }
}

/** A waiting agent has no valid token here, and no link. It reads the tag in the answer to its join. */
function publishAdoptions(state: StateReader, pool: Tagged): Stop {
  const all = state.table(adoptionTable).all()
  let forget: Stop
  const publish = (): void => {
    publishTag(
      pool,
      adoptsTag,
      all
        .run()
        .value.map(({ cluster }) => cluster)
        .join() || undefined,
    )
    forget = state.watch(all.topics, publish)
  }
  publish()
  return () => forget()
}
