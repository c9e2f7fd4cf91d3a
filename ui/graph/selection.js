/** Which part of the graph is drawn. Pure. */
import { certaintyOf } from './calls.ts'
import { groupsOf } from './groups.js'

/**
 * @import { Edge, Vertex } from '../mesh/answers.d.ts'
 * @import { Calls } from './calls.ts'
 * @import { Group } from './groups.js'
 * @typedef {'From' | 'To'} End
 * @typedef {{ vertices: readonly Vertex[], edges: readonly Edge[], isRing?: boolean }} Part
 */

/** More lines into one service cannot be told apart. */
const callersMax = { around: 10, overview: 6 }
/** Up to this many calls, all are drawn. */
const edgesUnfoldedMax = 30
/** The number of boxes that fit in one column of the window. */
const rowsMax = 12
const looks = ['critical', 'warning', 'passing']

/**
 * A service's callers, its upstreams, and the paths to the causes of its failing calls.
 * @param {Calls} calls
 * @param {string} id
 * @returns {Part}
 */
export function around(calls, id) {
  const edges = new Set([...calls.into(id), ...calls.outOf(id), ...calls.waysToCauses(id).flat()])
  return partOf(
    calls,
    folded(calls, [...edges], () => callersMax.around),
    [calls.vertex(id)],
  )
}

/** @param {Calls} calls @param {{ words: string, onlyUnhealthy: boolean }} wanted @returns {Part} */
export function overview(calls, { words, onlyUnhealthy }) {
  const isFound = finder(words)
  const isTroubled = (/** @type {Edge} */ edge) => calls.lookOfEdge(edge) !== 'passing'
  const edges = calls.edges.filter(
    (edge) =>
      (!onlyUnhealthy || isTroubled(edge)) &&
      (isFound(calls.vertex(edge.From)) || isFound(calls.vertex(edge.To))),
  )
  const kept = calls.vertices.filter(
    (vertex) => isFound(vertex) && (!onlyUnhealthy || calls.isUnhealthy(vertex)),
  )
  if (onlyUnhealthy) return partOf(calls, foldedToFit(calls, edges), kept)
  const limit = edges.length > edgesUnfoldedMax ? callersMax.overview : Infinity
  return partOf(
    calls,
    folded(calls, edges, () => limit),
    kept,
  )
}

/** The whole graph, with a box for each group. @param {Calls} calls @returns {Part} */
export function grouped(calls) {
  const boxes = groupsOf(calls).map((group) => boxOf(group, 'group', group.members))
  const byMember = new Map(boxes.flatMap((box) => (box.Members ?? [box.ID]).map((id) => [id, box.ID])))
  const edges = merged(calls, calls.edges, (edge, end) => byMember.get(edge[end]) ?? '')
  return { ...partOf(calls, { edges, more: [] }, boxes), isRing: true }
}

/**
 * The services of one group. Other groups are boxes on both sides, and services with problems keep their own box.
 * @param {Calls} calls
 * @param {Group} open
 * @returns {Part}
 */
export function opened(calls, open) {
  const inside = new Set(open.members.map(({ ID }) => ID))
  const touching = calls.edges.filter(({ From, To }) => inside.has(From) || inside.has(To))
  const [callers, upstreams] = [boxesAt(calls, open, touching, 'From'), boxesAt(calls, open, touching, 'To')]
  const boxAt = (/** @type {Edge} */ edge, /** @type {End} */ end) =>
    (end === 'From' ? callers : upstreams).get(edge[end])?.ID ?? edge[end]
  const edges = merged(calls, touching, boxAt)
  return partOf(calls, { edges, more: [] }, [...open.members, ...callers.values(), ...upstreams.values()])
}

/** The boxes for what is outside a group at one end of its calls, by member. @param {Calls} calls @param {Group} open @param {readonly Edge[]} edges @param {End} end */
function boxesAt(calls, open, edges, end) {
  const ends = new Set(edges.map((edge) => edge[end]))
  const sides = groupsOf(calls)
    .filter((group) => group !== open)
    .map((group) => ({
      group,
      members: group.members.filter((each) => ends.has(each.ID) && !calls.isUnhealthy(each)),
    }))
    .filter(({ members }) => members.length > 0)
  const boxes = sides.map(({ group, members }) => boxOf(group, end, members))
  const Members = sides.flatMap(({ members }) => members.map(({ ID }) => ID))
  const isCrowded = end === 'From' && boxes.length > rowsMax
  /** @type {readonly Vertex[]} */
  const drawn = isCrowded
    ? [{ ID: 'more ', Kind: 'more', Count: Members.length, Members, IsAll: true }]
    : boxes
  return new Map(drawn.flatMap((box) => (box.Members ?? [box.ID]).map((id) => [id, box])))
}

/** A single service is drawn as itself. @param {Group} group @param {string} role @param {readonly Vertex[]} members @returns {Vertex} */
function boxOf({ key, label }, role, members) {
  const [first, second] = members
  if (first && !second) return first
  const Members = members.map(({ ID }) => ID)
  return { ID: `${role} ${key}`, Kind: 'group', Group: { key, label }, Count: members.length, Members }
}

/** One line for all calls between two boxes. @param {Calls} calls @param {readonly Edge[]} edges @param {(edge: Edge, end: End) => string} boxAt */
function merged(calls, edges, boxAt) {
  const rank = (/** @type {Edge} */ edge) =>
    2 * looks.indexOf(calls.lookOfEdge(edge)) + Number(certaintyOf(edge) !== 'known')
  /** @type {Map<string, Edge>} */
  const lines = new Map()
  for (const edge of edges.toSorted((a, b) => rank(b) - rank(a))) {
    const [From, To] = [boxAt(edge, 'From'), boxAt(edge, 'To')]
    if (From === edge.From && To === edge.To) lines.set(`${From}\n${To}`, edge)
    else if (From !== To) lines.set(`${From}\n${To}`, { ...edge, From, To, For: edge })
  }
  return [...lines.values()]
}

/** Matches any of the words, so that several services can be shown together. @param {string} words */
export function finder(words) {
  const wanted = words.toLowerCase().split(/\s+/).filter(Boolean)
  return (/** @type {Vertex} */ { Name, Hosts = [] }) =>
    wanted.length === 0 || wanted.some((word) => (Name ?? Hosts.join(' ')).toLowerCase().includes(word))
}

/** Callers with problems are always shown, and the others share the remaining rows. @param {Calls} calls @param {readonly Edge[]} edges */
function foldedToFit(calls, edges) {
  const callers = new Set(edges.map(({ From }) => From))
  const isTroubled = (/** @type {Edge} */ { From }) => calls.isUnhealthy(calls.vertex(From))
  const share = Math.floor(rowsMax / new Set(edges.map(({ To }) => To)).size) - 1
  return folded(calls, edges, (into) =>
    callers.size <= rowsMax ? Infinity : Math.max(share, into.filter(isTroubled).length),
  )
}

/**
 * Folds the callers beyond the limit into one vertex. Callers with problems are kept first.
 * @param {Calls} calls
 * @param {readonly Edge[]} all
 * @param {(into: readonly Edge[]) => number} maxOf
 */
function folded(calls, all, maxOf) {
  /** @type {Vertex[]} */
  const more = []
  const edges = [...Map.groupBy(all, ({ To }) => To)].flatMap(([to, into]) => {
    const max = maxOf(into)
    if (into.length <= max + 1) return into
    const sorted = calls.sorted(into, 'From')
    const ID = `more ${to}`
    more.push({ ID, Kind: 'more', Count: into.length - max, IsAll: max === 0 })
    return [...sorted.slice(0, max), { .../** @type {Edge} */ (sorted[max]), From: ID }]
  })
  return { edges, more }
}

/** @param {Calls} calls @param {ReturnType<typeof folded>} drawn @param {readonly Vertex[]} kept @returns {Part} */
function partOf(calls, { edges, more }, kept) {
  const ends = edges.flatMap(({ From, To }) => [From, To]).filter(calls.has)
  const vertices = [...new Set([...kept, ...ends.map(calls.vertex)]), ...more]
  // Sort, so that the layout does not depend on the order of the calls.
  return {
    vertices: vertices.toSorted((a, b) => a.ID.localeCompare(b.ID)),
    edges: edges.toSorted((a, b) => a.From.localeCompare(b.From) || a.To.localeCompare(b.To)),
  }
}
