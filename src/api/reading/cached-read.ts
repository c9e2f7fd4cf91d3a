/**
 * `?cached`: a server's state is a continuously updated copy of its leader's. It takes the role of the cache in Consul agents, and
 * has the age of that state.
 */
import type { Consistency, Registry } from '../../ports/registry.ts'
import type { RequestScope } from '../../ports/scope.ts'

interface CachedRead {
  readonly mode: Consistency
  readonly headers: Readonly<Record<string, string>>
}

/** Whether the request accepts a copy of this age. `stale-if-error` extends only `max-age`, and only without a leader. */
export function allowsAge(
  { maxStaleMs, maxAgeMs, staleIfErrorMs }: RequestScope,
  { knownLeader, lastContactMs }: ReturnType<Registry['contact']>,
): boolean {
  const limitMs = knownLeader ? maxAgeMs : Math.max(maxAgeMs, staleIfErrorMs)
  return limitMs > 0 && lastContactMs <= Math.min(limitMs, maxStaleMs)
}

/** Uses the local copy if it is recent enough, otherwise the leader. */
export function cachedRead(scope: RequestScope, registry: Pick<Registry, 'contact'>): CachedRead {
  const contact = registry.contact()
  if (!allowsAge(scope, contact)) return { mode: 'default', headers: { 'X-Cache': 'MISS' } }
  const age = String(Math.floor(contact.lastContactMs / 1_000))
  return { mode: 'stale', headers: { 'X-Cache': 'HIT', Age: age } }
}
