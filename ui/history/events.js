/** Merges changes of health, keys and leaders into one list of events. */

/**
 * @import { Election, HealthChange, KeyEdit } from '../answers.d.ts'
 *
 * @typedef {{ id: string, at: number, index: number }} Moment
 * @typedef {Moment & { kind: 'health', change: HealthChange, affected: readonly string[] }} HealthEvent
 * @typedef {Moment & { kind: 'keys', edit: KeyEdit }} KeyEvent
 * @typedef {Moment & { kind: 'leaders', node: string }} LeaderEvent
 * @typedef {HealthEvent | KeyEvent | LeaderEvent} Event
 *
 * @typedef {object} Sources each is newest first
 * @property {readonly HealthChange[] | undefined} [health]
 * @property {readonly KeyEdit[] | undefined} [keys]
 * @property {readonly Election[] | undefined} [leaders]
 */

/** Similar events within this time share a row. */
const groupMs = 60_000
/** Fewer keys keep their own rows, because their names matter. */
const groupedKeysMin = 5

/** @param {{ Time: string, Index: number }} row @param {string} id */
const momentOf = ({ Time, Index }, id) => ({ id, at: Date.parse(Time), index: Index })

/**
 * Newest first. A list with `limit` rows may lack earlier ones, so the others end where it does.
 *
 * @param {Sources} sources
 * @param {number} limit
 * @returns {{ events: readonly Event[], completeFrom: number }} `completeFrom` is 0 if nothing is missing
 */
export function eventsOf({ health = [], keys = [], leaders = [] }, limit) {
  const ends = [health, keys].map((rows) => (rows.length < limit ? 0 : Date.parse(rows.at(-1)?.Time ?? '')))
  const completeFrom = Math.max(...ends)
  /** @type {Event[]} */
  const all = [
    ...healthEvents(health),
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

/** The event of a node names the services that it affects. They get no events of their own. @param {readonly HealthChange[]} changes */
function healthEvents(changes) {
  return [...Map.groupBy(changes, ({ Index, Node }) => `${Index} ${Node}`).values()].flatMap((together) => {
    const ofNode = together.filter(({ ServiceID }) => ServiceID === '')
    const isGone = ofNode.some(({ Kind }) => Kind === 'deregistration')
    const follows = (/** @type {HealthChange} */ { ServiceID, Inherited }) =>
      ServiceID !== '' && ofNode.length > 0 && (Inherited || isGone)
    const affected = [...new Set(together.filter(follows).map(({ ServiceName }) => ServiceName))].sort()
    return together
      .filter((change) => !follows(change))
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

/** @param {Event} event */
function likenessOf(event) {
  if (event.kind === 'leaders') return event.id
  if (event.kind === 'keys') return `key ${event.edit.Kind} ${event.edit.Author?.AccessorID}`
  const { Kind, ServiceName, ServiceID, To, From } = event.change
  if (Kind.endsWith('registration')) return `${Kind} ${ServiceID === ''}`
  return `${Kind} ${To} ${From === ''} ${ServiceName || event.id}`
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

/** What a search finds. @param {Event} event */
export function textOf(event) {
  if (event.kind === 'leaders') return event.node
  if (event.kind === 'keys') return [event.edit.Key, ...Object.values(event.edit.Author ?? {})].join(' ')
  const { Node, ServiceID, ServiceName, CheckName, Output } = event.change
  return [Node, ServiceID, ServiceName, CheckName, Output, ...event.affected].join(' ')
}
