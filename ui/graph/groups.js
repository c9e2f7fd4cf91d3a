/** Folds the services of a large graph into groups by name prefix. Health does not affect the groups. Pure. */

/**
 * @import { Vertex } from '../mesh/answers.d.ts'
 * @import { Calls } from './calls.js'
 * @typedef {{ key: string, label: string, members: readonly Vertex[] }} Group
 */

/** More boxes do not fit a window. */
const groupsMax = 28
/** A service with no similarly named services keeps its own box if it has this many callers. */
const busyCallersMin = 5
/** Limits for the alphabetical ranges, which hold services that fit no group. */
const range = { sizeMin: 8, reserved: 2 }

/** @type {WeakMap<Calls, readonly Group[]>} */
const known = new WeakMap()

/** Every vertex belongs to exactly one group. @param {Calls} calls */
export function groupsOf(calls) {
  const groups = known.get(calls) ?? divide(calls)
  known.set(calls, groups)
  return groups
}

/** @param {Calls} calls @returns {readonly Group[]} */
function divide(calls) {
  const sorted = calls.vertices.toSorted((a, b) => a.ID.localeCompare(b.ID))
  const services = sorted.filter(({ Name }) => Name)
  const hosts = sorted.filter(({ Name }) => !Name)
  const weightOf = (/** @type {Group} */ { members }) =>
    members.reduce((sum, { ID }) => sum + 1 + calls.into(ID).length, 0)
  const named = byPrefix(services, 1, services.length / 2)
    .filter((group) => group.members.length > 1 || weightOf(group) > busyCallersMin)
    .sort((a, b) => weightOf(b) - weightOf(a))
    .slice(0, groupsMax - range.reserved - 1)
  const taken = new Set(named.flatMap(({ members }) => members))
  const rest = services.filter((service) => !taken.has(service))
  return [
    ...named,
    ...ranges(rest, groupsMax - named.length - 1),
    ...(hosts.length > 0 ? [{ key: '..', label: '', members: hosts }] : []),
  ]
}

/**
 * A first word that most services share, such as the company name, distinguishes nothing, so the next word is used too.
 *
 * @param {readonly Vertex[]} services @param {number} words @param {number} sizeMax @returns {Group[]}
 */
function byPrefix(services, words, sizeMax) {
  const prefixOf = (/** @type {Vertex} */ { Name = '' }) =>
    Name.toLowerCase()
      .split(/(?=[-_.])/, words)
      .join('')
  return [...Map.groupBy(services, prefixOf)].flatMap(([key, members]) =>
    members.length > sizeMax && words < 4
      ? byPrefix(members, words + 1, sizeMax)
      : { key, label: key, members },
  )
}

/** @param {readonly Vertex[]} services sorted @param {number} countMax @returns {Group[]} */
function ranges(services, countMax) {
  const count = Math.min(countMax, Math.ceil(services.length / range.sizeMin))
  const parts = Map.groupBy(services, (_, at) => Math.floor((at * count) / services.length))
  return [...parts].map(([at, members]) => ({
    key: `..${at + 1}`,
    label: `${members[0]?.Name} … ${members.at(-1)?.Name}`,
    members,
  }))
}
