/** Connects the choice of a cluster with the link and gossip. */
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { poll } from '../../../base/poll.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { ServerIdentity } from '../../../ports/operator.ts'
import { apiRequest } from '../../../ports/request.ts'
import type { AgentLink } from '../../link/index.ts'
import type { ServerDirectory } from '../../membership/server-directory.ts'
import { publishTag, shortId, usesTag, type ServerMember } from '../../membership/tags.ts'
import type { ClusterChoice } from './choice.ts'

const askEveryMs = 2_000

interface FollowParts {
  readonly choice: ClusterChoice
  readonly servers: ServerDirectory
  readonly clock: Clock
  readonly link: Pick<AgentLink, 'request' | 'hangUp'>
  readonly pool: GossipPool
  readonly datacenter: string
  readonly log: Logger
}

export function followChoice(parts: FollowParts): Stop {
  const { choice, servers, link, pool, datacenter, log } = parts
  let current = choice.clusterId
  const announceMove = (): void => {
    const [before, now] = [current, choice.clusterId]
    if (now === undefined || now === before) return
    current = now
    publishTag(pool, usesTag, shortId(now))
    if (before === undefined) return
    log.warn('this agent now uses another cluster', { before, now })
    // Blocking queries and the cache would stay with the former servers.
    for (const { cluster, address } of servers.alive())
      if (cluster === before) link.hangUp(address, datacenter)
  }
  return stopAll([choice.changes.add(announceMove), poll(parts.clock, askEveryMs, () => askServers(parts))])
}

/** Sends nothing unless gossip shows two clusters. */
async function askServers(parts: FollowParts): Promise<void> {
  const { choice } = parts
  choice.noteLeader(await clusterWithLeader(parts, choice.returned()))
  // A firewall may keep the servers of two clusters from reporting each other. Ours are asked last, so that
  // servers which the other cluster has replaced cannot answer.
  const other = await clusterWithLeader(parts, choice.unreported())
  if (other && (await clusterWithLeader(parts, choice.alive()))) choice.ban(other)
}

async function clusterWithLeader(
  { link, clock }: FollowParts,
  servers: readonly ServerMember[],
): Promise<string | undefined> {
  for (const { address, cluster } of servers) {
    const request = apiRequest('GET', '/v1/internal/raft/identity')
    const asking = link.request(address, request).then(({ body }): ServerIdentity => JSON.parse(String(body)))
    const identity = await withTimeout(clock, askEveryMs, asking).catch(() => undefined)
    request.cancellation.cancel()
    if (identity?.HasLeader && identity.Cluster === cluster) return cluster
  }
  return undefined
}
