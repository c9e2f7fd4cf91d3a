/** The calls that services need and that fail, as input for their verdicts. Pure. */
import type { Graph } from '../api.d.ts'
import { callsOf, certaintyOf } from '../graph/calls.ts'
import type { FailingCall } from './service-verdict.ts'

/** By the lower-case name of the caller. */
export function failingCallsByService(graph: Graph): ReadonlyMap<string, readonly FailingCall[]> {
  const calls = callsOf(graph)
  const byService = new Map<string, readonly FailingCall[]>()
  // An inferred call may be a mistyped lookup by anybody on the host.
  const failing = calls.edges.filter((edge) => calls.fails(edge) && certaintyOf(edge) === 'known')
  for (const [id, edges] of Map.groupBy(failing, ({ From }) => From)) {
    const { Name, Datacenter } = calls.vertex(id)
    if (Name === undefined || Datacenter) continue
    byService.set(
      Name.toLowerCase(),
      edges.map((edge) => ({
        to: calls.vertex(edge.To).Name ?? edge.To,
        reason: calls.isDenied(edge) ? 'denied' : 'no-instance',
      })),
    )
  }
  return byService
}
