/** Reports the network coordinate of this node to the catalog. */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import { coordinateJson } from '../../consul-json/coordinate.ts'
import type { GossipPool } from '../../gossip/index.ts'
import { type ApiHandler, apiRequest } from '../../ports/request.ts'

/** The minimum reporting interval per agent, and the maximum rate for the whole datacenter. Both match Consul. */
const intervalMsMin = 15_000
const perSecondMax = 64

interface ReporterParts {
  readonly pool: GossipPool
  readonly catalog: ApiHandler
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
}

/** The returned function stops the reports. */
export function reportCoordinate({ pool, catalog, clock, random, log }: ReporterParts): () => void {
  let cancelTimer = (): void => {}
  const schedule = (): void => {
    const intervalMs = Math.max(intervalMsMin, (pool.members().length / perSecondMax) * 1_000)
    cancelTimer = clock.after(intervalMs * (1 + random.next()), () => {
      schedule()
      void report()
    })
  }
  const report = async (): Promise<void> => {
    const update = { Node: pool.self().name, Coord: coordinateJson(pool.coordinate()) }
    const { status, body } = await catalog(apiRequest('PUT', '/v1/coordinate/update', update))
    // The next report follows soon and is more accurate.
    if (status !== 200)
      log.debug("the servers did not accept this node's network coordinate", { reason: body.toString() })
  }
  schedule()
  return () => cancelTimer()
}
