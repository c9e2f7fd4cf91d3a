/** Servers compare their watches through a gossip tag, because only the leader's watches run. */
import { hash } from 'node:crypto'
import type { Condition } from '../../domain/condition.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { HealthWatch } from './settings.ts'

type Pool = Pick<GossipPool, 'self' | 'setTags' | 'members'>

const tag = 'notify'

/** Leaves out handlers and secrets, which may differ between servers and must not reach other agents. */
function digestOf(watches: readonly HealthWatch[]): string | undefined {
  const parts = watches.map(({ name, namespace, filter, forMs, recoveryForMs, format, asksForConditions }) =>
    // Servers of the last release must compute the same digest for the same watch.
    JSON.stringify([
      name,
      filter,
      forMs,
      recoveryForMs,
      format,
      ...(asksForConditions ? ['conditions'] : []),
      ...(namespace ? [{ namespace }] : []),
    ]),
  )
  return parts.length === 0 ? undefined : hash('sha256', parts.toSorted().join()).slice(0, 8)
}

export function publishWatches(pool: Pool, watches: readonly HealthWatch[]): void {
  const { [tag]: published, ...others } = pool.self().tags
  const digest = digestOf(watches)
  if (digest !== published) pool.setTags(digest === undefined ? others : { ...others, [tag]: digest })
}

/** Whether this member has other watches than we have. */
export function hasOtherWatches(pool: Pick<GossipPool, 'self' | 'member'>, name: string): boolean {
  const other = pool.member(name)
  return other !== undefined && other.tags[tag] !== pool.self().tags[tag]
}

/** Only servers that have watches report a difference. */
export function differences(pool: Pool): readonly Condition[] {
  const { [tag]: own, role } = pool.self().tags
  if (own === undefined) return []
  const names = pool
    .members()
    .filter(({ status, tags }) => status === 'alive' && tags['role'] === role && tags[tag] !== own)
    .map(({ name }) => name)
  const message = `the watches of type health_changes differ on ${names.join(', ')}, and only the leader's watches run; configure the same watches on all servers`
  return names.length === 0 ? [] : [{ code: 'notifications-differ', message }]
}
