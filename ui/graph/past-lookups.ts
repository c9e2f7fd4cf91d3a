/** A lookup is remembered for a day. If it was answered before its service was retired, nothing has failed. Pure. */
import type { Graph } from '../../sdk/src/gen/api.ts'
import { isConfigured, isUsed, type Edge } from './calls.ts'

/** The calls to names without instances for which lookups are the only evidence. */
export function lookupsOfAbsent({ Vertices, Edges }: Graph): ReadonlySet<Edge> {
  const absent = new Set(
    Vertices.filter((each) => 'State' in each && each.State === 'absent').map(({ ID }) => ID),
  )
  return new Set(Edges.filter((edge) => absent.has(edge.To) && isUsed(edge) && !isConfigured(edge)))
}

/** @param missing the names whose last lookup found nothing */
export function withPastLookups(graph: Graph, missing: readonly string[]): Graph {
  const [lookups, failed] = [lookupsOfAbsent(graph), new Set(missing.map((name) => `/${name.toLowerCase()}`))]
  if (lookups.size === 0) return graph
  const mark = (edge: Edge): Edge =>
    lookups.has(edge) && !failed.has(edge.To) ? { ...edge, IsPast: true } : edge
  return { ...graph, Edges: graph.Edges.map(mark) }
}
