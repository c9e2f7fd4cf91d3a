/** What the cache holds and how old it is, for `info`, the log and metrics. */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import type { Metrics } from '../../../domain/metrics.ts'
import { isKeyKind } from '../protocol.ts'
import type { Cache, EntryRef } from './cache.ts'

/** Longer than an election or a server switch. */
const outdatedMs = 10_000

export interface StatusParts {
  readonly cache: Cache
  readonly clock: Clock
  readonly bytesMax: () => number
}

/** Entries from disk whose token nobody has used since the start do not count: no server can confirm them. */
function inUse({ cache }: StatusParts): readonly EntryRef[] {
  return [...cache.held()].filter(
    ({ view, entry }) => view.secret !== undefined && entry.contact && !entry.isInternal,
  )
}

/** Returns the age of the oldest entry. */
function ageMs(held: readonly EntryRef[], clock: Clock): number {
  const nowMs = clock.nowMs()
  return held.reduce((most, { entry }) => Math.max(most, nowMs - (entry.contact?.currentAtMs ?? nowMs)), 0)
}

export function measureCache(parts: StatusParts, metrics: Metrics): void {
  const { cache, clock } = parts
  metrics.gauge('cache.entries_count', () => cache.size)
  metrics.gauge('cache.bytes', () => cache.bytes)
  metrics.gauge('cache.evicted', () => cache.evictions)
  metrics.gauge('cache.age', () => Math.round(ageMs(inUse(parts), clock)))
}

export function cacheStats(parts: StatusParts): Readonly<Record<string, string>> {
  const { cache, clock, bytesMax } = parts
  const [all, used] = [[...cache.held()].filter(({ entry }) => !entry.isInternal), inUse(parts)]
  const count = (isWanted: (held: EntryRef) => boolean): string => String(all.filter(isWanted).length)
  return {
    age: `${Math.round(ageMs(used, clock))}ms`,
    entries: String(all.length),
    keys: count(({ entry }) => isKeyKind(entry.kind)),
    limit_bytes: String(bytesMax()),
    services: count(({ entry }) => entry.kind === 'service' && entry.hasExisted),
    tokens: String(new Set(all.map(({ view }) => view)).size),
    unconfirmed: String(used.filter(({ view, entry }) => !view.isConfirmed(entry)).length),
    used_bytes: String(cache.bytes),
  }
}

export function cacheConditions(parts: StatusParts): readonly Condition[] {
  const { cache, clock } = parts
  const lost = inUse(parts).filter(({ view, entry }) => view.isDown(entry))
  const age = ageMs(lost, clock)
  if (age < outdatedMs) return []
  const problem = `no server confirms the cache (${cache.lastFailure})`
  const effect = `this agent is serving ${lost.length} entries that are up to ${Math.round(age / 1_000)} s old`
  return [{ code: 'cache-outdated', message: `${problem}, so ${effect}; check the servers and the network` }]
}
