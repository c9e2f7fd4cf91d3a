/** Explains failures by the needed calls that fail. Pure. */
import type { Listed } from '../catalog/listed.ts'
import type { Calls, Edge } from '../graph/calls.ts'
import type { Event } from '../history/events.ts'
import { isFailure } from '../parts/vocabulary.ts'
import { denyingChange } from './changes.ts'
import { explain, failureOf, isTimely, type Suspect } from './suspect.ts'

/** Returns the suspects that only calls reveal: intentions, and upstreams without instances. */
export function explainByCalls(
  suspects: readonly Suspect[],
  calls: Calls,
  services: readonly Listed[],
  events: readonly Event[],
): Suspect[] {
  const idOf = (name: string): string | undefined => calls.named(name)?.ID
  // A caller that is starting or in maintenance is not expected to work.
  const callers = new Map(
    services.filter(({ verdict }) => isFailure(verdict.state)).map(({ Name }) => [idOf(Name), Name]),
  )
  const own = new Map(
    suspects.filter((each) => failureOf(each)?.service).map((each) => [idOf(each.name), each]),
  )
  const ofNodes = new Map(
    suspects.flatMap((node) => failureOf(node)?.down?.map(({ Name }) => [idOf(Name), node] as const) ?? []),
  )
  const needed = (edges: readonly Edge[]): Edge[] => edges.filter(({ From }) => callers.has(From))

  const denials = calls.causes.flatMap(({ key, vertex, denied = [], intention }) => {
    const edges = needed(denied)
    if (edges.length === 0) return []
    const change = denyingChange(edges, calls, events)
    const subject = { kind: 'intention', source: intention?.Source, count: edges.length, change } as const
    const name = intention?.Destination ?? vertex.Name ?? ''
    const cause: Suspect = { key, name, subject, state: 'critical', since: change?.at, callers: new Set() }
    return { cause, edges }
  })
  const unanswered = needed(calls.edges).filter((edge) => calls.fails(edge) && !calls.isDenied(edge))
  const outages = [...Map.groupBy(unanswered, ({ To }) => To)].map(([id, edges]) => ({
    cause: own.get(id) ?? ofNodes.get(id) ?? upstream(id, calls, events),
    edges,
  }))

  // Calls that may not be needed are no incident, unless their callers failed at the same time.
  const isEvident = ({ cause, edges }: { cause: Suspect; edges: readonly Edge[] }): boolean =>
    failureOf(cause) !== undefined ||
    edges.some((edge) => {
      const victim = own.get(edge.From)
      return calls.isNeeded(edge) || (victim?.since !== undefined && isTimely(cause, victim))
    })
  // In a cycle, the service that failed first stays the cause.
  const all = [...denials, ...outages]
    .filter(isEvident)
    .sort((a, b) => (a.cause.since ?? 0) - (b.cause.since ?? 0))
  for (const { cause, edges } of all)
    for (const { From } of edges) {
      cause.callers.add(callers.get(From) ?? '')
      const victim = own.get(From)
      if (victim) explain(victim, cause)
    }
  return all.map(({ cause }) => cause).filter((cause) => !failureOf(cause))
}

function upstream(id: string, calls: Calls, events: readonly Event[]): Suspect {
  const { Name: name = id, State: state } = calls.vertex(id)
  const last = events.find((event) =>
    event.kind === 'health'
      ? event.change.ServiceName === name
      : event.kind === 'traffic' && event.change.Kind === 'override' && event.change.Name === name,
  )
  return {
    key: id,
    name,
    subject: { kind: 'upstream', state },
    state: state === 'maintenance' ? 'warning' : 'critical',
    since: last?.at,
    callers: new Set(),
  }
}
