/** The events of the cluster, or of one service or node, from the history that the servers keep. */
import { useMemo } from 'preact/hooks'
import type { Election } from '../api.d.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { eventsOf, type Event } from './events.ts'

const intervalMs = 2_000

export type Subject = { readonly service: string } | { readonly node: string }

export interface Feed {
  /** Newest first. The same array until a response changes. */
  readonly events: readonly Event[]
  /** Also those before `completeFrom`. */
  readonly uncut: readonly Event[]
  /** 0 if nothing is missing. */
  readonly completeFrom: number
  readonly leaders: readonly Election[]
  readonly sources: readonly Live<unknown>[]
  /** All requests have succeeded or been rejected. */
  readonly isLoaded: boolean
  /** False if the history is turned off. */
  readonly hasHealth: boolean
}

/** With `only`, the feed has just health and traffic. */
export function useFeed(limit: number, only?: Subject): Feed {
  const query = { ...(only && ('node' in only ? { node: [only.node] } : { service: [only.service] })), limit }
  const health = useOptional(
    request('GET /v1/health/history', { query: { ...query, states: true } }),
    intervalMs,
  )
  const traffic = useOptional(request('GET /v1/health/traffic-changes', { query }), intervalMs)
  const keys = useOptional(!only && request('GET /v1/internal/ui/key-changes', { query }), intervalMs)
  const leaders = useOptional(!only && request('GET /v1/internal/ui/leaders'), intervalMs)
  const sources = only ? [health, traffic] : [health, traffic, keys, leaders]
  const rows = { health: health.value, traffic: traffic.value, keys: keys.value, leaders: leaders.value }
  const merged = useMemo(() => eventsOf(rows, limit), [...Object.values(rows), limit])
  return {
    ...merged,
    leaders: leaders.value ?? [],
    sources,
    isLoaded: sources.every(({ isLoaded, error }) => isLoaded || error !== ''),
    hasHealth: health.value !== undefined,
  }
}
