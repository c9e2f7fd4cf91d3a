/** Decides whether the state of this server is at least as new as what a cache holds. */
import type { Clock } from '../../../base/clock.ts'
import { failure } from '../../../base/failure.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { StreamRequest } from '../protocol.ts'

/** After this time the agent tries another server. */
const barrierMsMax = 2_000

/**
 * Within an epoch, a higher applied index means a newer state. A rebuilt cluster has another ID, and a recovery leaves
 * other servers in the group. A restore needs no new epoch, because it is an entry of the same log.
 */
export function epochOf(registry: Pick<Registry, 'state' | 'raft' | 'hashOf'>): string {
  const servers = registry.raft().servers.map(({ id }) => id)
  return registry
    .hashOf([registry.state.metadata('cluster-id'), ...servers.toSorted()].join(' '))
    .slice(0, 16)
}

/**
 * Resolves when this server may replace what the agent has. If the indexes do not prove that, the leader decides:
 * what a linearizable read returns is never outdated, whatever its index. Rejects with `raft.no-leader`.
 */
export async function catchUpWith(
  { known, needsLeader }: StreamRequest,
  { registry, clock }: { readonly registry: Registry; readonly clock: Clock },
): Promise<void> {
  const isNewer = !known || (known.epoch === epochOf(registry) && known.applied <= registry.state.applied)
  if (isNewer && !needsLeader) return
  if (!registry.contact().knownLeader) throw failure('raft.no-leader')
  const confirmed = Promise.resolve(registry.readBarrier('default')).then(() => true)
  if (!(await withTimeout(clock, barrierMsMax, confirmed))) throw failure('raft.no-leader')
}
