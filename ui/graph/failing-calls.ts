import type { Graph } from '../api.d.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'

/** Denied calls, and those from and to services that are not passing. */
export const useFailingCalls = (): Live<Graph> =>
  useOptional(request('GET /v1/internal/ui/graph', { query: { failing: true } }), 3_000)
