/** In a merged gossip pool, a leader must not register the hosts of the other cluster. */
import { clusterOf, shortId } from '../agent/membership/tags.ts'
import { stopAll, type Stop } from '../base/stop.ts'
import type { GossipPool, MemberEvent, PoolMember } from '../gossip/index.ts'
import type { Agreement } from './raft-group/agreement/agreement.ts'

/**
 * The pool, with the live members of other living clusters shown as having left. The tag of a failed member may be outdated, and the
 * clients of a cluster that is gone are about to move to this one.
 */
export function withOwnMembers(
  pool: GossipPool,
  agreement: Pick<Agreement, 'otherClusters' | 'changes'>,
): GossipPool {
  const members = (): readonly PoolMember[] => {
    const { otherClusters } = agreement
    return otherClusters.length === 0
      ? pool.members()
      : pool.members().map((member) => shown(otherClusters, member))
  }
  const onEvent = (listener: (event: MemberEvent) => void): Stop => {
    let known = agreement.otherClusters
    const reportChanged = (): void => {
      const before = known
      known = agreement.otherClusters
      if (before.join() === known.join()) return
      for (const member of pool.members())
        if (belongsTo(before, member) !== belongsTo(known, member))
          listener({ kind: 'update', member: shown(known, member) })
    }
    return stopAll([
      pool.onEvent((event) => {
        reportChanged()
        listener({ ...event, member: shown(known, event.member) })
      }),
      agreement.changes.add(reportChanged),
    ])
  }
  const member = (name: string): PoolMember | undefined => {
    const found = pool.member(name)
    return found && shown(agreement.otherClusters, found)
  }
  const overrides: Partial<GossipPool> = { member, members, onEvent }
  return new Proxy(pool, {
    get: (_, name: keyof GossipPool) =>
      name === 'whole' ? pool.whole : (overrides[name] ?? pool[name].bind(pool)),
  })
}

function shown(otherClusters: readonly string[], member: PoolMember): PoolMember {
  return belongsTo(otherClusters, member) ? { ...member, status: 'left' } : member
}

function belongsTo(clusters: readonly string[], member: PoolMember): boolean {
  return member.status !== 'failed' && clusters.some((id) => shortId(id) === clusterOf(member))
}
