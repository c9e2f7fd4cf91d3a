/** Loads the graph of calls. */
import { useMemo } from 'preact/hooks'
import type { Graph } from '../../sdk/src/gen/api.ts'
import { useLive, useOptional, type Live } from '../data/live.ts'
import { request, type QueryOf } from '../data/request.ts'
import { lookupsOfAbsent, withPastLookups } from './past-lookups.ts'

const intervalMs = 3_000

/** Unless it `isRequired`, the view works without it. */
export function useGraph(query: QueryOf<'GET /v1/internal/ui/graph'>, isRequired = false): Live<Graph> {
  const graph = useLive(request('GET /v1/internal/ui/graph', { query }), {
    intervalMs,
    isOptional: !isRequired,
  })
  const isInDoubt = useMemo(() => graph.value && lookupsOfAbsent(graph.value).size > 0, [graph.value])
  const missing = useOptional(isInDoubt && request('GET /v1/catalog/missing-services'), intervalMs).value
  const names = [...new Set(missing?.map(({ Service = '' }) => Service))].sort()
  const value = useMemo(() => graph.value && withPastLookups(graph.value, names), [graph.value, names.join()])
  return useMemo(() => ({ ...graph, value }), [graph, value])
}

/** Denied calls, and those from and to services that are not passing. */
export const useFailingCalls = (): Live<Graph> => useGraph({ failing: true })
