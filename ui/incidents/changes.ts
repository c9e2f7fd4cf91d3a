/** Finds the change that may have started an incident. Events are newest first. Pure. */
import type { Calls, Edge } from '../graph/calls.ts'
import type { Event, TrafficEvent } from '../history/events.ts'

const lookBackMs = 15 * 60_000
/** For a change that names nobody involved. */
const unrelatedLookBackMs = 2 * 60_000

/** The last write of the intention that denies these calls, or the deletion of one that allowed them. */
export function denyingChange(
  edges: readonly Edge[],
  calls: Calls,
  events: readonly Event[],
): TrafficEvent | undefined {
  const covers = (pattern: string, id: string): boolean => pattern === '*' || calls.named(pattern)?.ID === id
  const deciding = edges[0]?.Intention
  return events
    .filter((event) => event.kind === 'traffic')
    .find(({ change: { Kind, Source, Name, From, To } }) => {
      const isDeciding = !deciding || (deciding.Source === Source && deciding.Destination === Name)
      if (Kind !== 'intention' || From === 'deny' || !(To === '' || (To === 'deny' && isDeciding)))
        return false
      return edges.some((edge) => covers(Source, edge.From) && covers(Name, edge.To))
    })
}

/** The names in a change. Undefined for events that nobody made. */
function namesIn(event: Event): readonly string[] | undefined {
  if (event.kind === 'keys') return [...event.edit.Key.split('/'), ...event.edit.Key.split(/[/.,]/)]
  if (event.kind === 'traffic') return [event.change.Name, event.change.Source, event.change.Node]
  if (event.kind !== 'health') return undefined
  const { Kind, Cause, ServiceName } = event.change
  return Kind === 'registration' || (Kind === 'deregistration' && !Cause) ? [ServiceName] : undefined
}

/** Prefers a change that names the cause, then one that names a victim, and then the last change of a key or of traffic. */
export function changeBefore(
  since: number,
  cause: string,
  victims: ReadonlySet<string>,
  events: readonly Event[],
): Event | undefined {
  const recent = events.filter(
    (event) => event.at <= since && event.at >= since - lookBackMs && namesIn(event),
  )
  const edits = recent.filter(({ kind }) => kind !== 'health')
  return (
    recent.find((event) => namesIn(event)?.includes(cause)) ??
    edits.find((event) => namesIn(event)?.some((name) => victims.has(name))) ??
    edits.find(({ at }) => at >= since - unrelatedLookBackMs)
  )
}
