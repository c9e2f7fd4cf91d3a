/** Merges changes of health, traffic, keys and leaders into one list of events. */
import { hostOf } from '../catalog/listed.js'

/**
 * @import { Election, HealthChange, KeyEdit, TrafficChange } from '../answers.d.ts'
 * @import { State } from '../parts/vocabulary.ts'
 *
 * @typedef {{ id: string, at: number, index: number }} Moment
 * @typedef {Moment & { kind: 'health', change: HealthChange, affected: readonly string[] }} HealthEvent
 * @typedef {Moment & { kind: 'keys', edit: KeyEdit }} KeyEvent
 * @typedef {Moment & { kind: 'leaders', node: string }} LeaderEvent
 * @typedef {Moment & { kind: 'traffic', change: TrafficChange }} TrafficEvent
 * @typedef {HealthEvent | TrafficEvent | KeyEvent | LeaderEvent} Event
 *
 * @typedef {object} Sources each is newest first
 * @property {readonly HealthChange[] | undefined} [health]
 * @property {readonly TrafficChange[] | undefined} [traffic]
 * @property {readonly KeyEdit[] | undefined} [keys]
 * @property {readonly Election[] | undefined} [leaders]
 */

/** Similar events within this time share a row. */
const groupMs = 60_000
/** The servers look this far back to detect flapping. */
const flappingMs = 600_000
/** Fewer keys keep their own rows, because their names matter. */
const groupedKeysMin = 5

/** @param {{ Time: string, Index: number }} row @param {string} id */
const momentOf = ({ Time, Index }, id) => ({ id, at: Date.parse(Time), index: Index })

/**
 * Newest first. A list with `limit` rows may be truncated, so the other lists are cut off at the same time.
 *
 * @param {Sources} sources
 * @param {number} limit
 * @returns {{ events: readonly Event[], completeFrom: number }} `completeFrom` is 0 if nothing is missing
 */
export function eventsOf({ health = [], traffic = [], keys = [], leaders = [] }, limit) {
  const ends = [health, traffic, keys].map((rows) =>
    rows.length < limit ? 0 : Date.parse(rows.at(-1)?.Time ?? ''),
  )
  const completeFrom = Math.max(...ends)
  /** @type {Event[]} */
  const all = [
    ...healthEvents(withoutOverrides(health, traffic)),
    ...traffic.map(trafficEvent),
    ...keys.map(
      (edit) =>
        /** @type {const} */ ({
          ...momentOf(edit, `${edit.Index} ${edit.Kind} ${edit.Key}`),
          kind: 'keys',
          edit,
        }),
    ),
    ...leaders.map(
      (row) =>
        /** @type {const} */ ({ ...momentOf(row, `leader ${row.Index}`), kind: 'leaders', node: row.Node }),
    ),
  ]
  const events = all.filter(({ at }) => at >= completeFrom).sort((a, b) => b.at - a.at || b.index - a.index)
  return { events, completeFrom }
}

/** @param {TrafficChange} change @returns {TrafficEvent} */
function trafficEvent(change) {
  const { Index, Kind, EntryKind, Name, Source, Node, ServiceID, Fields } = change
  const id = [Index, Kind, EntryKind, Name, Source, Node, ServiceID, Fields[0]].join(' ')
  return { ...momentOf(change, id), kind: 'traffic', change }
}

/** Maintenance by an override is shown once, with its author. @param {readonly HealthChange[]} health @param {readonly TrafficChange[]} traffic */
function withoutOverrides(health, traffic) {
  const reported = new Set(
    traffic.flatMap(({ Kind, Fields, Index, Node }) =>
      Kind === 'override' && Fields[0] === 'Maintenance' ? `${Index} ${Node}` : [],
    ),
  )
  return health.filter(({ Kind, Index, Node }) => Kind !== 'maintenance' || !reported.has(`${Index} ${Node}`))
}

/** A node's event lists the affected services, which get no events of their own. @param {readonly HealthChange[]} changes */
function healthEvents(changes) {
  const keyOf = (/** @type {HealthChange} */ { Index, Kind, ServiceName }) =>
    `${Index} ${Kind} ${ServiceName}`
  const ofInstances = new Set(changes.filter(({ ServiceID }) => ServiceID !== '').map(keyOf))
  // A service that flaps together with its instance counts as one event.
  const distinct = changes.filter((change) => change.Node !== '' || !ofInstances.has(keyOf(change)))
  return [...Map.groupBy(distinct, ({ Index, Node }) => `${Index} ${Node}`).values()].flatMap((together) => {
    const ofNode = together.filter(({ ServiceID }) => ServiceID === '')
    const isGone = ofNode.some(({ Kind }) => Kind === 'deregistration')
    const follows = (/** @type {HealthChange} */ { ServiceID, Inherited }) =>
      ServiceID !== '' && ofNode.length > 0 && (Inherited || isGone)
    const names = new Set(together.filter(follows).map(({ ServiceName }) => ServiceName))
    const affected = [...names].filter((name) => hostOf(name) === name || !names.has(hostOf(name))).sort()
    return together
      .filter((change) => !follows(change) && !isNewCheck(change))
      .map(
        (change) =>
          /** @type {const} */ ({
            ...momentOf(change, String(change.ID)),
            kind: 'health',
            change,
            affected: change.ServiceID === '' ? affected : [],
          }),
      )
  })
}

/** The registration event already covers a new check. @param {HealthChange} change */
const isNewCheck = ({ Kind, From, To }) => Kind === 'check' && From === '' && To === 'starting'

/** The state that a change is marked with. Undefined if it is neither good nor bad. @param {HealthChange} change @returns {State | undefined} */
export function stateOfChange({ Kind, To, Cause = '' }) {
  if (Kind === 'gone' || Kind === 'flapping') return Kind
  if (Kind === 'deregistration') return Cause === '' || Cause === 'stopped' ? undefined : 'critical'
  if (Kind === 'maintenance') return To === 'maintenance' ? To : undefined
  return ((Kind === 'check' || Kind === 'node') && To) || undefined
}

/** Filters events for a short list, so that one service cannot fill it. @param {readonly Event[]} events */
export const essentials = (events) => withoutEchoes(withoutFlaps(events))

/** Leaves out the single failures and recoveries around the time when something began to flap. @param {readonly Event[]} events */
function withoutFlaps(events) {
  const flaps = events
    .filter((event) => event.kind === 'health')
    .filter(({ change }) => change.Kind === 'flapping')
  const isPartOf = (/** @type {HealthEvent} */ one, /** @type {HealthEvent} */ flap) =>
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

/** Omits sidecar events that merely mirror those of the sidecar's service. @param {readonly Event[]} events */
export function withoutEchoes(events) {
  const keyOf = (/** @type {HealthChange} */ { Node, Kind, To }, /** @type {string} */ name) =>
    `${Node} ${Kind} ${To} ${name}`
  const health = events.filter((event) => event.kind === 'health')
  const alike = Map.groupBy(health, ({ change }) => keyOf(change, change.ServiceName))
  return events.filter((event) => {
    if (event.kind !== 'health' || hostOf(event.change.ServiceName) === event.change.ServiceName) return true
    const ofHost = alike.get(keyOf(event.change, hostOf(event.change.ServiceName)))
    return !ofHost?.some(({ at }) => Math.abs(at - event.at) <= groupMs)
  })
}

/** @param {Event} event */
function likenessOf(event) {
  if (event.kind === 'leaders') return event.id
  if (event.kind === 'traffic') {
    const { Kind, Action, Name, Fields, From, To, Reason, Author } = event.change
    const isAlone = Kind === 'entry' || Kind === 'restore'
    return isAlone ? event.id : [Kind, Action, Name, Fields, From, To, Reason, Author?.AccessorID].join('\n')
  }
  if (event.kind === 'keys') return `key ${event.edit.Kind} ${event.edit.Author?.AccessorID}`
  const { Kind, ServiceName, ServiceID, To, From, Cause = '' } = event.change
  if (Kind.endsWith('registration') && !stateOfChange(event.change))
    return `${Kind} ${Cause} ${ServiceID === ''}`
  const isFirst = From === '' || From === 'starting'
  return `${Kind} ${To} ${Cause} ${isFirst} ${ServiceID === ''} ${ServiceName || event.id}`
}

/** The rows of a list, each with its events. Both are newest first. @param {readonly Event[]} events */
export function grouped(events) {
  /** @type {Map<string, Event[]>} */
  const open = new Map()
  /** @type {Map<Event, Event[]>} */
  const groups = new Map()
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

/** Returns the text that a search matches against. @param {Event} event */
export function textOf(event) {
  if (event.kind === 'leaders') return event.node
  if (event.kind === 'keys') return [event.edit.Key, ...Object.values(event.edit.Author ?? {})].join(' ')
  if (event.kind === 'traffic') {
    const { Kind, EntryKind, Name, Source, Node, ServiceID, Fields, From, To, Reason, Author } = event.change
    const author = Object.values(Author ?? {})
    return [Kind, EntryKind, Name, Source, Node, ServiceID, ...Fields, From, To, Reason, ...author].join(' ')
  }
  const { Node, ServiceID, ServiceName, CheckName, Output } = event.change
  return [Node, ServiceID, ServiceName, CheckName, Output, ...event.affected].join(' ')
}
