/** Connects the choice of a cluster with the link and gossip. */
import type { ConditionSink } from '../../../ports/conditions.ts'
import type { Logger } from '../../../base/logger.ts'
import { poll } from '../../../base/poll.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { AgentLink } from '../../link/index.ts'
import { publishTag, shortId, usesTag } from '../../membership/tags.ts'
import { processWithLeader, watchCoexistence, type CoexistenceParts } from './coexistence.ts'
import { LastMove } from './last-move.ts'

const askEveryMs = 2_000

interface FollowParts extends CoexistenceParts {
  readonly link: Pick<AgentLink, 'request' | 'hangUp'>
  readonly pool: GossipPool
  readonly datacenter: string
  readonly log: Logger
  readonly conditions: ConditionSink
}

export function followChoice(parts: FollowParts): Stop {
  const { choice, servers, link, pool, datacenter, log } = parts
  const lastMove = new LastMove(parts.clock)
  parts.conditions.add(() => lastMove.conditions())
  let current = choice.clusterId
  const announceMove = (): void => {
    const [before, now] = [current, choice.clusterId]
    if (now === undefined || now === before) return
    current = now
    publishTag(pool, usesTag, shortId(now))
    if (before === undefined) return
    log.warn('this agent now uses another cluster', { before, now })
    lastMove.note(before, now)
    // Blocking queries and the cache would stay with the former servers.
    for (const { cluster, address } of servers.alive())
      if (cluster === before) link.hangUp(address, datacenter)
  }
  return stopAll([
    choice.changes.add(announceMove),
    watchCoexistence(parts),
    poll(parts.clock, askEveryMs, () => askReturned(parts)),
  ])
}

/** Sends nothing unless the agent has moved provisionally. */
async function askReturned(parts: FollowParts): Promise<void> {
  for (const server of parts.choice.returned())
    if ((await processWithLeader(parts, server)) !== undefined) return parts.choice.noteLeader(server.cluster)
}
