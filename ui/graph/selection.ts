/** Which part of the graph is drawn. Pure. */
import type { Calls } from './calls.ts'
import { certaintyOf, type Edge, type Vertex } from './calls.ts'
import type { Group } from './groups.ts'

export type End = 'From' | 'To'

export interface Part {
  readonly vertices: readonly Vertex[]
  readonly edges: readonly Edge[]
  /** The boxes are groups. Calls that work are drawn only for the group that the user points at. */
  readonly isGrouped?: boolean
  /** It is small enough to open uncropped. */
  readonly mustFit?: boolean
  /** Calls to and from other services are left out, unless they fail or belong to the selected service. */
  readonly omitsOuterCalls?: boolean
}

interface Folded {
  readonly edges: readonly Edge[]
  /** The boxes that stand for several callers. */
  readonly more: readonly Vertex[]
}

/** The number of boxes that can be read in one window. */
export const boxesMax = 28
/** Beside many failing calls, more services with other problems share a box. */
const unrelatedMax = 2
/** More lines into one service cannot be told apart. */
const callersMax = { around: 10, overview: 6 }
/** Up to this many calls, all are drawn. */
const edgesUnfoldedMax = 30
/** The number of boxes that fit in one column of the window. */
const rowsMax = 12
const looks = ['critical', 'warning', 'passing']

/** A service's callers, its upstreams, and the paths to the causes of its failing calls. */
export function around(calls: Calls, id: string): Part {
  const edges = new Set([...calls.into(id), ...calls.outOf(id), ...calls.waysToCauses(id).flat()])
  return partOf(
    calls,
    folded(calls, [...edges], () => callersMax.around),
    [calls.vertex(id)],
  )
}

function touching(calls: Calls, members: readonly Vertex[]): readonly Edge[] {
  return [...new Set(members.flatMap(({ ID }) => [...calls.into(ID), ...calls.outOf(ID)]))]
}

/** These services with all their calls. */
export function withNeighbours(calls: Calls, members: readonly Vertex[]): Part {
  const edges = touching(calls, members)
  const limit = edges.length > edgesUnfoldedMax ? callersMax.overview : Infinity
  return partOf(
    calls,
    folded(calls, edges, () => limit),
    members,
  )
}

/** The problems of these services. Calls to degraded services still work, so they are drawn only if there is room. */
export function problems(calls: Calls, members: readonly Vertex[]): Part {
  const impaired = touching(calls, members).filter((edge) => calls.lookOfEdge(edge) !== 'passing')
  const isCrowded = new Set(impaired.map(({ From }) => From)).size > rowsMax
  const edges = isCrowded ? impaired.filter(calls.fails) : impaired
  const ends = new Set(edges.flatMap(({ From, To }) => [From, To]))
  const unrelated = members.filter((vertex) => calls.hasProblem(vertex) && !ends.has(vertex.ID))
  const isMinor = (vertex: Vertex) => calls.lookOf(vertex) !== 'critical'
  const Members = unrelated.filter(isMinor).map(({ ID }) => ID)
  const kept =
    isCrowded && edges.length > 0 && Members.length > unrelatedMax
      ? [
          ...unrelated.filter((vertex) => !isMinor(vertex)),
          { ID: 'rest', Kind: 'rest', Count: Members.length, Members },
        ]
      : unrelated
  return fitted(partOf(calls, foldedToFit(calls, edges), kept))
}

const fitted = (part: Part): Part => ({ ...part, mustFit: part.vertices.length <= boxesMax })

/** These services, with a box for each of their groups. */
export function grouped(calls: Calls, members: readonly Vertex[], groups: readonly Group[]): Part {
  const boxes = boxesOf(groups, 'group', new Set(members.map(({ ID }) => ID)))
  const between = calls.edges.filter(({ From, To }) => boxes.has(From) && boxes.has(To))
  const edges = merged(calls, between, (edge, end) => boxes.get(edge[end])?.ID ?? '')
  return fitted({ ...partOf(calls, { edges, more: [] }, [...boxes.values()]), isGrouped: true })
}

/** Some services of a grouped graph, such as one team. Their neighbours are folded into boxes on both sides. */
export function among(
  calls: Calls,
  members: readonly Vertex[],
  groups: readonly Group[],
  selected?: string,
): Part {
  const inside = new Set(members.map(({ ID }) => ID))
  const all = touching(calls, members)
  const isKept = (edge: Edge) =>
    (inside.has(edge.From) && inside.has(edge.To)) ||
    calls.fails(edge) ||
    edge.From === selected ||
    edge.To === selected
  const kept = all.length > edgesUnfoldedMax && members.length > 1 ? all.filter(isKept) : all
  const boxesAt = (end: End) => {
    const ofSelected = kept
      .filter(({ From, To }) => From === selected || To === selected)
      .map((edge) => edge[end])
    const named = new Set([selected, ...(new Set(ofSelected).size <= callersMax.around ? ofSelected : [])])
    const outside = new Set(kept.map((edge) => edge[end]).filter((id) => !inside.has(id) && !named.has(id)))
    return neighbourBoxes(calls, groups, end, [...outside])
  }
  const boxes = { From: boxesAt('From'), To: boxesAt('To') }
  const edges = merged(calls, kept, (edge, end) => boxes[end].get(edge[end])?.ID ?? edge[end])
  const part = partOf(calls, { edges, more: [] }, [...members, ...boxes.From.values(), ...boxes.To.values()])
  return fitted({ ...part, omitsOuterCalls: kept.length < all.length })
}

/** By member. Unhealthy services keep their own box, and so do all if they are few. */
function neighbourBoxes(
  calls: Calls,
  groups: readonly Group[],
  end: End,
  ids: readonly string[],
): ReadonlyMap<string, Vertex> {
  if (ids.length <= callersMax.overview) return new Map()
  const Members = ids.filter((id) => !calls.isUnhealthy(calls.vertex(id)))
  const boxes = boxesOf(groups, end, new Set(Members))
  if (end === 'To' || new Set(boxes.values()).size <= callersMax.overview) return boxes
  const all = {
    ID: 'more ',
    Kind: 'more',
    Count: Members.length,
    Members,
    IsAll: Members.length === ids.length,
  }
  return new Map(Members.map((id) => [id, all]))
}

/** The boxes of these services, by member. A single service is drawn as itself. */
function boxesOf(
  groups: readonly Group[],
  role: string,
  ids: ReadonlySet<string>,
): ReadonlyMap<string, Vertex> {
  return new Map(
    groups.flatMap((group) => {
      const members = group.members.filter(({ ID }) => ids.has(ID))
      const Members = members.map(({ ID }) => ID)
      const box = { ID: `${role} ${group.key}`, Kind: 'group', Group: group, Count: Members.length, Members }
      return members.map((member) => [member.ID, members.length > 1 ? box : member] as const)
    }),
  )
}

/** One line for all calls between two boxes. */
function merged(calls: Calls, edges: readonly Edge[], boxAt: (edge: Edge, end: End) => string): Edge[] {
  const rank = (edge: Edge) =>
    2 * looks.indexOf(calls.lookOfEdge(edge)) + Number(certaintyOf(edge) !== 'known')
  const lines: Map<string, Edge> = new Map()
  for (const edge of edges.toSorted((a, b) => rank(b) - rank(a))) {
    const [From, To] = [boxAt(edge, 'From'), boxAt(edge, 'To')]
    if (From === edge.From && To === edge.To) lines.set(`${From}\n${To}`, edge)
    else if (From !== To) lines.set(`${From}\n${To}`, { ...edge, From, To, For: edge })
  }
  return [...lines.values()]
}

/** Unhealthy callers are always shown, and the others share the remaining rows. */
function foldedToFit(calls: Calls, edges: readonly Edge[]): Folded {
  const callers = new Set(edges.map(({ From }) => From))
  const isTroubled = ({ From }: Edge) => calls.isUnhealthy(calls.vertex(From))
  const share = Math.min(
    callersMax.overview,
    Math.floor(rowsMax / new Set(edges.map(({ To }) => To)).size) - 1,
  )
  return folded(calls, edges, (into) =>
    callers.size <= rowsMax ? Infinity : Math.max(share, into.filter(isTroubled).length),
  )
}

/** Folds the callers beyond the limit into one vertex. Callers with problems are kept first. */
function folded(calls: Calls, all: readonly Edge[], maxOf: (into: readonly Edge[]) => number): Folded {
  const more: Vertex[] = []
  const edges = [...Map.groupBy(all, ({ To }) => To)].flatMap(([to, into]) => {
    const max = maxOf(into)
    if (into.length <= max + 1) return into
    const sorted = calls.sorted(into, 'From')
    const ID = `more ${to}`
    more.push({ ID, Kind: 'more', Count: into.length - max, IsAll: max === 0 })
    return sorted.slice(0, max + 1).map((edge, at) => (at < max ? edge : { ...edge, From: ID }))
  })
  return { edges, more }
}

function partOf(calls: Calls, { edges, more }: Folded, kept: readonly Vertex[]): Part {
  const ends = edges.flatMap(({ From, To }) => [From, To]).filter(calls.has)
  const vertices = [...new Set([...kept, ...ends.map(calls.vertex)]), ...more]
  // Sort, so that the layout does not depend on the order of the calls.
  return {
    vertices: vertices.toSorted((a, b) => a.ID.localeCompare(b.ID)),
    edges: edges.toSorted((a, b) => a.From.localeCompare(b.From) || a.To.localeCompare(b.To)),
  }
}
