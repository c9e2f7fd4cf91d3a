/**
 * Lets servers report client agents that cannot write to the catalog. Their healthy instances keep their traffic, because an expired
 * token must not cause an outage. A gossip tag works where a report to the leader does not: when the link fails.
 */
import type { Clock } from '../../base/clock.ts'
import { listSome } from '../../base/list-some.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Logger } from '../../base/logger.ts'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { ConditionGroup } from '../../ports/conditions.ts'
import type { CatalogSync } from '../local/sync/anti-entropy.ts'
import { serverOf } from './tags.ts'

interface Parts {
  readonly pool: Pick<GossipPool, 'self' | 'setTags' | 'members'>
  readonly sync: Pick<CatalogSync, 'isCutOff'>
  readonly clock: Pick<Clock, 'after' | 'nowMs'>
  readonly log: Pick<Logger, 'warn'>
}

const tag = 'outdated'

/** Only `link` is announced in the tag. Rejected tokens are reported to the leader. */
const reasons = {
  token: 'the catalog rejects a token',
  link: 'gossip works, but requests to the servers fail',
} as const

const pollMs = 2_000
/** How long a problem must last before it is published: tag changes reach every agent, and a token may just be propagating. */
const graceMs = 30_000
const namesMax = 10

function reasonNow({ pool, sync }: Parts): 'link' | undefined {
  if (!sync.isCutOff()) return undefined
  // Without a live server, there is nobody to notify.
  return pool.members().some((each) => each.status === 'alive' && serverOf(each)) ? 'link' : undefined
}

export function announceOutdatedHealth(parts: Parts): Stop {
  const { pool, clock, log } = parts
  let sinceMs: number | undefined
  let published: string | undefined
  const poll = (): void => {
    cancel = clock.after(pollMs, poll)
    const reason = reasonNow(parts)
    sinceMs = reason && (sinceMs ?? clock.nowMs())
    const persistent = sinceMs !== undefined && clock.nowMs() >= sinceMs + graceMs ? reason : undefined
    if (persistent === published) return
    published = persistent
    const { [tag]: _, ...others } = pool.self().tags
    try {
      pool.setTags(persistent ? { ...others, [tag]: persistent } : others)
    } catch (error) {
      log.warn("cannot notify the servers that this node's health status is stale", { error })
    }
  }
  let cancel = clock.after(pollMs, poll)
  return () => cancel()
}

/** A member that has failed is critical in the catalog, which is not out of date. */
export function outdatedHealth(
  pool: Pick<GossipPool, 'members'>,
  reported: readonly ConditionGroup[],
  ofConsul: readonly string[] = [],
): readonly Condition[] {
  const refused = reported.find(({ code }) => code === 'catalog-refuses')?.nodes ?? []
  const named = new Set(ofConsul)
  const outdated = pool
    .members()
    .filter(({ name, status, tags }) => status === 'alive' && (tags[tag] || named.has(name)))
  const byNode = new Map([
    ...refused.filter(({ isServer }) => !isServer).map(({ node }) => [node, 'token'] as const),
    ...outdated.map(({ name, tags }) => [name, tags[tag] ?? 'token'] as const),
  ])
  const groups = Object.entries(reasons).flatMap(([value, reason]) => {
    const names = [...byNode].flatMap(([name, cause]) => (cause === value ? name : [])).toSorted()
    return names.length > 0 ? `${listSome(names, namesMax)} (${reason})` : []
  })
  if (groups.length === 0) return []
  const problem = `the catalog may show a stale health status for ${groups.join(' and for ')}`
  const message = `${problem}, because only failures still reach it; see the logs of those agents`
  return [{ code: 'health-outdated', message, affected: [...byNode.keys()].toSorted() }]
}
