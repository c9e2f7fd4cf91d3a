/**
 * How many versions of keys the cluster keeps: the largest limits of its servers. So an election removes no versions while the
 * configuration files of the servers differ.
 */
import type { PoolMember } from '../../gossip/index.ts'
import type { VersionLimits } from '../../state/index.ts'
import { serverOf } from '../../agent/membership/tags.ts'

export function sharedLimits(own: VersionLimits, members: Iterable<PoolMember>): VersionLimits {
  const all = [own]
  for (const member of members) {
    const theirs = member.status === 'left' ? undefined : serverOf(member)?.versionLimits
    if (theirs) all.push(theirs)
  }
  return {
    perKey: Math.max(...all.map(({ perKey }) => perKey)),
    bytes: Math.max(...all.map(({ bytes }) => bytes)),
  }
}

/** Whether versions may be lost with the new limits. */
export function areLower(fresh: VersionLimits, old: VersionLimits): boolean {
  return fresh.perKey < old.perKey || fresh.bytes < old.bytes
}
