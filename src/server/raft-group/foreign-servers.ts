import type { Logger } from '../../base/logger.ts'
import type { GossipPool } from '../../gossip/index.ts'
import { describeForeign } from '../../agent/membership/formation.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'

interface WarningParts {
  readonly pool: GossipPool
  readonly servers: Pick<ServerDirectory, 'foreign'>
  readonly log: Logger
}

/** Logs a warning whenever other Consul servers are in our pool. The returned function stops this. */
export function warnOfForeign({ pool, servers, log }: WarningParts): () => void {
  let lastLogged: string | undefined
  const look = (): void => {
    const found = describeForeign(servers)
    if (found !== undefined && found !== lastLogged) log.warn(found)
    lastLogged = found
  }
  look()
  return pool.onEvent(look)
}
