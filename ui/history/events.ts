/** Merges changes of health, traffic, keys and leaders into one list of events. */
import { hostOf } from '../catalog/listed.ts'
import type { Election, HealthChange, KeyEdit, TrafficChange } from '../../sdk/src/gen/api.ts'
import type { State } from '../parts/vocabulary.ts'

interface Moment {
  readonly id: string
  readonly at: number
  readonly index: number
}
export type HealthEvent = Moment & { kind: 'health'; change: HealthChange; affected: readonly string[] }
export type KeyEvent = Moment & {
  kind: 'keys'
  edit: KeyEdit
  /** Earlier ones were not loaded. */ isAtEdge: boolean
}
export type LeaderEvent = Moment & { kind: 'leaders'; node: string }
export type TrafficEvent = Moment & { kind: 'traffic'; change: TrafficChange }
export type Event = HealthEvent | TrafficEvent | KeyEvent | LeaderEvent

/** Each is newest first. */
export interface Sources {
  readonly health?: readonly HealthChange[] | undefined
  readonly traffic?: readonly TrafficChange[] | undefined
  readonly keys?: readonly KeyEdit[] | undefined
  readonly leaders?: readonly Election[] | undefined
}

/** Similar events within this time share a row. */
const groupMs = 60_000
/** The servers look this far back to detect flapping. */
const flappingMs = 600_000
/** Fewer keys keep their own rows, because their names matter. */
const groupedKeysMin = 5

const momentOf = ({ Time, Index }: { Time: string; Index: number }, id: string): Moment => ({
  id,
  at: Date.parse(Time),
  index: Index,
})

/**
 * Newest first.
 * @param lacksKeys there are earlier changes of keys
 */
export function eventsOf(
  { health = [], traffic = [], keys = [], leaders = [] }: Sources,
  lacksKeys = false,
): Event[] {
  const all: Event[] = [
    ...healthEvents(withoutOverrides(health, traffic)),
    ...traffic.map(trafficEvent),
    ...keys.map((edit): KeyEvent => ({
      ...momentOf(edit, `${edit.Index} ${edit.Kind} ${edit.Key}`),
      kind: 'keys',
      edit,
      isAtEdge: lacksKeys && edit === keys.at(-1),
    })),
    ...leaders.map((row): LeaderEvent => ({
      ...momentOf(row, `leader ${row.Index}`),
      kind: 'leaders',
      node: row.Node,
    })),
  ]
  return all.sort(newestFirst)
}

export const newestFirst = (a: Event, b: Event): number => b.at - a.at || b.index - a.index

function trafficEvent(change: TrafficChange): TrafficEvent {
  const { Index, Kind, EntryKind, Name, Source, Node, ServiceID, Fields } = change
  const id = [Index, Kind, EntryKind, Name, Source, Node, ServiceID, Fields[0]].join(' ')
  return { ...momentOf(change, id), kind: 'traffic', change }
}

/** Maintenance by an override is shown once, with its author. */
function withoutOverrides(
  health: readonly HealthChange[],
  traffic: readonly TrafficChange[],
): HealthChange[] {
  const reported = new Set(
    traffic.flatMap(({ Kind, Fields, Index, Node }) =>
      Kind === 'override' && Fields[0] === 'Maintenance' ? `${Index} ${Node}` : [],
    ),
  )
  return health.filter(({ Kind, Index, Node }) => Kind !== 'maintenance' || !reported.has(`${Index} ${Node}`))
}

/** A node's event lists the affected services, which get no events of their own. */
function healthEvents(changes: readonly HealthChange[]): HealthEvent[] {
  const keyOf = ({ Index, Kind, ServiceName }: HealthChange) => `${Index} ${Kind} ${ServiceName}`
  const ofInstances = new Set(changes.filter(({ ServiceID }) => ServiceID !== '').map(keyOf))
  // A service that flaps together with its instance counts as one event.
  const distinct = changes.filter((change) => change.Node !== '' || !ofInstances.has(keyOf(change)))
  return [...Map.groupBy(distinct, ({ Index, Node }) => `${Index} ${Node}`).values()].flatMap((together) => {
    const ofNode = together.filter(({ ServiceID }) => ServiceID === '')
    const isGone = ofNode.some(({ Kind }) => Kind === 'deregistration')
    const follows = ({ ServiceID, Inherited }: HealthChange) =>
      ServiceID !== '' && ofNode.length > 0 && (Inherited || isGone)
    const names = new Set(together.filter(follows).map(({ ServiceName }) => ServiceName))
    const affected = [...names].filter((name) => hostOf(name) === name || !names.has(hostOf(name))).sort()
    return together
      .filter((change) => !follows(change) && !isNewCheck(change))
      .map((change): HealthEvent => ({
        ...momentOf(change, String(change.ID)),
        kind: 'health',
        change,
        affected: change.ServiceID === '' ? affected : [],
      }))
  })
}

/** The registration event already covers a new check. */
const isNewCheck = ({ Kind, From, To }: HealthChange): boolean =>
  Kind === 'check' && From === '' && To === 'starting'

/** The state that a change is marked with. Undefined if it is neither good nor bad. */
export function stateOfChange({ Kind, To, Cause }: HealthChange): State | undefined {
  if (Kind === 'gone' || Kind === 'flapping') return Kind
  if (Kind === 'deregistration') return !Cause || Cause === 'stopped' ? undefined : 'critical'
  if (Kind === 'maintenance') return To === 'maintenance' ? To : undefined
  return ((Kind === 'check' || Kind === 'node') && To) || undefined
}

/** Filters events for a short list, so that one service cannot fill it. */
export const essentials = (events: readonly Event[]): Event[] => withoutEchoes(withoutFlaps(events))

/** Leaves out the single failures and recoveries around the time when something began to flap. */
function withoutFlaps(events: readonly Event[]): Event[] {
  const flaps = events
    .filter((event) => event.kind === 'health')
    .filter(({ change }) => change.Kind === 'flapping')
  const isPartOf = (one: HealthEvent, flap: HealthEvent) =>
    one.change.Node === flap.change.Node &&
    one.change.ServiceID === flap.change.ServiceID &&
    Math.abs(one.at - flap.at) <= flappingMs
  return events.filter(
    (event) =>
      event.kind !== 'health' ||
      event.change.Kind !== 'check' ||
      !flaps.some((flap) => isPartOf(event, flap)),
  )
}

/** Omits sidecar events that merely mirror those of the sidecar's service. */
export function withoutEchoes(events: readonly Event[]): Event[] {
  const keyOf = ({ Node, Kind, To }: HealthChange, name: string) => `${Node} ${Kind} ${To} ${name}`
  const health = events.filter((event) => event.kind === 'health')
  const alike = Map.groupBy(health, ({ change }) => keyOf(change, change.ServiceName))
  return events.filter((event) => {
    if (event.kind !== 'health' || hostOf(event.change.ServiceName) === event.change.ServiceName) return true
    const ofHost = alike.get(keyOf(event.change, hostOf(event.change.ServiceName)))
    return !ofHost?.some(({ at }) => Math.abs(at - event.at) <= groupMs)
  })
}

function likenessOf(event: Event): string {
  if (event.kind === 'leaders') return event.id
  if (event.kind === 'traffic') {
    const { Kind, Action, Name, Fields, From, To, Reason, Author } = event.change
    const isAlone = Kind === 'entry' || Kind === 'restore'
    return isAlone ? event.id : [Kind, Action, Name, Fields, From, To, Reason, Author?.AccessorID].join('\n')
  }
  if (event.kind === 'keys') return `key ${event.edit.Kind} ${event.edit.Author?.AccessorID}`
  const { Kind, ServiceName, ServiceID, To, From, Cause } = event.change
  if (Kind.endsWith('registration') && !stateOfChange(event.change))
    return `${Kind} ${Cause} ${ServiceID === ''}`
  const isFirst = From === '' || From === 'starting'
  return `${Kind} ${To} ${Cause} ${isFirst} ${ServiceID === ''} ${ServiceName || event.id}`
}

/** The rows of a list, each with its events. Both are newest first. */
export function grouped(events: readonly Event[]): Event[][] {
  const open: Map<string, Event[]> = new Map()
  const groups: Map<Event, Event[]> = new Map()
  for (const event of events) {
    const likeness = likenessOf(event)
    const last = open.get(likeness)
    const group = last?.[0] && last[0].at - event.at <= groupMs ? last : []
    group.push(event)
    open.set(likeness, group)
    groups.set(event, group)
  }
  return [...groups].flatMap(([event, group]) => {
    if (event.kind === 'keys' && group.length < groupedKeysMin) return [[event]]
    return group[0] === event ? [group] : []
  })
}

/** The names and values that a search matches against, as on the servers. */
export function textOf(event: Event): string {
  if (event.kind === 'leaders') return event.node
  if (event.kind === 'keys')
    return [event.edit.Key, event.edit.Kind, ...Object.values(event.edit.Author ?? {})].join(' ')
  if (event.kind === 'traffic') {
    const { Kind, EntryKind, Name, Source, Node, ServiceID, Fields, From, To, Reason, Author } = event.change
    const author = Object.values(Author ?? {})
    return [Kind, EntryKind, Name, Source, Node, ServiceID, ...Fields, From, To, Reason, ...author].join(' ')
  }
  const { Node, ServiceID, ServiceName, CheckName, Output, To } = event.change
  return [Node, ServiceID, ServiceName, CheckName, Output, To, ...event.affected].join(' ')
}
