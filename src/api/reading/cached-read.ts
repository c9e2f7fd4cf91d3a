/**
 * `?cached`: a server's state is a continuously updated copy of its leader's. It takes the role of the cache in
 * Consul's agents, and is as old as the last contact with the leader.
 */
import type { Consistency, Registry } from '../../ports/registry.ts'
import type { RequestScope } from '../../ports/scope.ts'

interface CachedRead {
  readonly mode: Consistency
  readonly headers: Readonly<Record<string, string>>
}

/** Uses the local copy if it is recent enough, otherwise the leader. Without a leader, an older copy may be allowed. */
export function cachedRead(
  { maxAgeMs, staleIfErrorMs }: Pick<RequestScope, 'maxAgeMs' | 'staleIfErrorMs'>,
  registry: Pick<Registry, 'contact'>,
): CachedRead {
  const { knownLeader, lastContactMs } = registry.contact()
  const isFresh = maxAgeMs > 0 && lastContactMs <= maxAgeMs
  const mustDo = !knownLeader && lastContactMs <= staleIfErrorMs
  if (!isFresh && !mustDo) return { mode: 'default', headers: { 'X-Cache': 'MISS' } }
  return { mode: 'stale', headers: { 'X-Cache': 'HIT', Age: String(Math.floor(lastContactMs / 1_000)) } }
}
