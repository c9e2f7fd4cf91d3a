/** Finds the change that may have started an incident. Events are newest first. Pure. */
import type { KeyEdit } from '../../sdk/src/gen/api.ts'
import type { Calls, Edge } from '../graph/calls.ts'
import { stateOfChange, type Event, type TrafficEvent } from '../history/events.ts'
import { isNamedLikeLock, mayHaveBeenHeld } from '../keys/ownership.ts'
import { isFailure } from '../parts/vocabulary.ts'

export const lookBackMs = 15 * 60_000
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

/** For a deletion with neither an author nor `WasHeld`, only the name shows that a person made it. */
const configurationName =
  /(?:^|\/)(?:conf|configs?|configuration|settings)\/|\.(?:ya?ml|jsonc?|toml|xml|hcl|ini|properties)$/i

/** Times are whole seconds, so within the second of a failure only the index tells a cause from a reaction. */
function indexOfFailure(name: string, time: number, events: readonly Event[]): number {
  const isOwnFailure = (event: Event): boolean =>
    event.kind === 'health' &&
    (event.change.ServiceName || event.change.Node) === name &&
    isFailure(stateOfChange(event.change) ?? 'passing')
  return events.findLast((event) => event.at === time && isOwnFailure(event))?.index ?? Infinity
}

/** The changes shortly before `name` failed, without those of locks, which change hands because of a failure. */
function changesUntil(name: string, time: number, events: readonly Event[]): Event[] {
  const last = indexOfFailure(name, time, events)
  return events
    .filter(
      (event) => event.at <= time && event.at >= time - lookBackMs && event.index <= last && namesIn(event),
    )
    .filter((event) => event.kind !== 'keys' || !isNamedLikeLock(event.edit.Key))
}

/** A service that dies loses its sessions and expiring keys just before its checks fail. That is a symptom. */
function withoutDoubtfulDeletions(changes: readonly Event[]): Event[] {
  const byIndex = Map.groupBy(
    changes.flatMap((event) => (event.kind === 'keys' ? event.edit : [])),
    ({ Index }) => Index,
  )
  const isDoubtful = (edit: KeyEdit): boolean =>
    !edit.Author &&
    mayHaveBeenHeld(edit, byIndex.get(edit.Index) ?? []) &&
    (edit.WasHeld ?? !configurationName.test(edit.Key))
  return changes.filter((event) => event.kind !== 'keys' || !isDoubtful(event.edit))
}

/** The last change of a key or of traffic that names a service, shortly before it failed. */
export const changeNaming = (service: string, since: number, events: readonly Event[]): Event | undefined =>
  withoutDoubtfulDeletions(changesUntil(service, since, events)).find(
    (event) => event.kind !== 'health' && namesIn(event)?.includes(service),
  )

export interface ChangesBefore {
  readonly change?: Event | undefined
  /**
   * Fits better than `change`, but a session or an expiry may have made it. Without access control, a person
   * who deletes `db/password` looks the same. Hiding it would leave only an innocent change to undo.
   */
  readonly doubtfulDeletion?: Event | undefined
  /** The oldest change of a key that the servers keep, if that is after the incident began. */
  readonly keysFrom?: number | undefined
}

/** Prefers a change that names the cause, then one that names a victim, and then the last change of a key or of traffic. */
export function changesBefore(
  since: number,
  cause: string,
  victims: ReadonlySet<string>,
  events: readonly Event[],
): ChangesBefore {
  const bestOf = (changes: readonly Event[]): Event | undefined => {
    const edits = changes.filter(({ kind }) => kind !== 'health')
    return (
      changes.find((event) => namesIn(event)?.includes(cause)) ??
      edits.find((event) => namesIn(event)?.some((name) => victims.has(name))) ??
      edits.find(({ at }) => at >= since - unrelatedLookBackMs)
    )
  }
  const recent = changesUntil(cause, since, events)
  const [best, change] = [bestOf(recent), bestOf(withoutDoubtfulDeletions(recent))]
  return { change, doubtfulDeletion: best === change ? undefined : best }
}
