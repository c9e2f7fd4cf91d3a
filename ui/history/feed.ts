/** The events of the cluster, or of one service or node, from the history that the servers keep. */
import { useMemo } from 'preact/hooks'
import type { Election } from '../../sdk/src/gen/api.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { eventsOf, type Event } from './events.ts'

const intervalMs = 2_000

export type Subject = { readonly service: string } | { readonly node: string }

/** From when the events of one kind are complete. Both are 0 if nothing is known to be missing. */
export interface Reach {
  /** Earlier events are not loaded. */
  readonly loadedFrom: number
  /** The servers may not keep earlier ones. */
  readonly keptFrom: number
}

export interface Feed {
  /** Newest first. The same array until a response changes. */
  readonly events: readonly Event[]
  readonly reach: Readonly<Record<'health' | 'traffic' | 'keys', Reach>>
  readonly leaders: readonly Election[]
  readonly sources: readonly Live<unknown>[]
  /** All requests have succeeded or been rejected. */
  readonly isLoaded: boolean
  /** False if the history is turned off. */
  readonly hasHealth: boolean
}

const reachOf = ({ value, isCutShort, headers }: Live<readonly { Time: string }[]>): Reach => ({
  loadedFrom: isCutShort ? Date.parse(value?.at(-1)?.Time ?? '') : 0,
  keptFrom: Date.parse(headers?.get('X-Proconsul-History-From') ?? '') || 0,
})

/** `limit` is for each kind. With `only`, the feed has just health and traffic. The servers `search` all that they keep. */
export function useFeed(limit: number, { only, search }: { only?: Subject; search?: string } = {}): Feed {
  const subject = only && ('node' in only ? { node: [only.node] } : { service: [only.service] })
  const query = { ...subject, limit, search: search || undefined }
  const health = useOptional(
    request('GET /v1/health/history', { query: { ...query, states: true } }),
    intervalMs,
  )
  const traffic = useOptional(request('GET /v1/health/traffic-changes', { query }), intervalMs)
  const keys = useOptional(!only && request('GET /v1/internal/ui/key-changes', { query }), intervalMs)
  const leaders = useOptional(!only && request('GET /v1/internal/ui/leaders'), intervalMs)
  const sources = only ? [health, traffic] : [health, traffic, keys, leaders]
  const rows = { health: health.value, traffic: traffic.value, keys: keys.value, leaders: leaders.value }
  return {
    events: useMemo(() => eventsOf(rows, keys.isCutShort), Object.values(rows)),
    reach: { health: reachOf(health), traffic: reachOf(traffic), keys: reachOf(keys) },
    leaders: leaders.value ?? [],
    sources,
    isLoaded: sources.every(({ isLoaded, error }) => isLoaded || error !== ''),
    hasHealth: health.value !== undefined,
  }
}
