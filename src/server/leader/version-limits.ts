/**
 * How many key versions the cluster retains: the highest limits of its servers, so that an election removes no versions while the
 * servers' configurations differ.
 */
import type { GossipPool, PoolMember } from '../../gossip/index.ts'
import type { Registry } from '../../ports/registry.ts'
import type { VersionLimits } from '../../state/index.ts'
import { namespacesTopic } from '../../state/topics.ts'
import { serverOf } from '../../agent/membership/tags.ts'
import { onChange, type Job } from './passes.ts'

interface Parts {
  readonly registry: Pick<Registry, 'state' | 'write'>
  readonly pool: Pick<GossipPool, 'members'>
}

/** `own`: this server's configured limits. */
export function limitVersions({ registry, pool }: Parts, own: VersionLimits): Job {
  return {
    purpose: 'set the key version limits',
    start: (wake) => onChange(registry.state, [namespacesTopic], wake),
    onMember: ({ member }) => serverOf(member) !== undefined,
    async run(pass) {
      const { versionLimits: current, historyShare, versionBytesMax } = registry.state
      const { perKey, bytes } = sharedLimits(own, pool.members())
      const configured = { perKey, bytes: Math.ceil(bytes * historyShare) }
      // A server with higher limits may still appear. It could not lift the namespace's own limit.
      const wanted = pass.isStarting() && areLower(configured, current) ? current : configured
      const limits = { perKey: wanted.perKey, bytes: Math.min(wanted.bytes, versionBytesMax) }
      if (current.perKey === limits.perKey && current.bytes === limits.bytes) return
      await registry.write({ type: 'limit-key-versions', limits })
    },
  }
}

function sharedLimits(own: VersionLimits, members: Iterable<PoolMember>): VersionLimits {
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
function areLower(fresh: VersionLimits, old: VersionLimits): boolean {
  return fresh.perKey < old.perKey || fresh.bytes < old.bytes
}
