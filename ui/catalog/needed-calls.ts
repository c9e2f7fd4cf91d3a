/** The calls that services need and that fail, as input for their verdicts. Pure. */
import type { Graph } from '../../sdk/src/gen/api.ts'
import { callsOf } from '../graph/calls.ts'
import type { FailingCall } from './service-verdict.ts'

/** By the lower-case name of the caller. */
export function failingCallsByService(graph: Graph): ReadonlyMap<string, readonly FailingCall[]> {
  const calls = callsOf(graph)
  return new Map(
    calls.vertices.flatMap(({ ID, Name }) => {
      const failing = calls.failingCallsOf(ID)
      return Name === undefined || failing.length === 0 ? [] : [[Name.toLowerCase(), failing]]
    }),
  )
}
