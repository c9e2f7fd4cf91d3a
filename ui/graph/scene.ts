/** Turns the user's filters and selection into a picture. Pure. */
import type { Calls } from './calls.ts'
import { type Vertex } from './calls.ts'
import type { Group } from './groups.ts'
import { among, around, boxesMax, grouped, problems, withNeighbours, type Part } from './selection.ts'

/** More services are unreadable, so they are folded into groups. */
const verticesReadableMax = 40

export const isLarge = ({ vertices }: Calls): boolean => vertices.length > verticesReadableMax

export interface SceneOptions {
  /** What passes the search and the status filter. */
  readonly matches: readonly Vertex[]
  readonly onlyProblems: boolean
  /** Empty if the graph is not grouped. */
  readonly groups: readonly Group[]
  readonly openKey: string
  readonly selected?: Vertex | undefined
  readonly focus?: Vertex | undefined
}

export interface Scene {
  readonly part: Part
  /** For the list, which folds nothing. */
  readonly listed: readonly Vertex[]
  /** The open one. */
  readonly group?: Group | undefined
}

export function sceneOf(calls: Calls, options: SceneOptions): Scene {
  const { matches, onlyProblems, groups, openKey, selected, focus } = options
  if (focus) {
    const part = around(calls, focus.ID)
    return { part, listed: part.vertices.filter(({ ID }) => calls.has(ID)) }
  }
  const group = groups.find(({ key }) => key === openKey)
  const inGroup = new Set(group?.members ?? matches)
  const members = matches.filter((vertex) => inGroup.has(vertex))
  const listed = onlyProblems ? members.filter(calls.isInvolved) : members
  const isCrowded = !onlyProblems && (members.length > boxesMax || members.length === calls.vertices.length)
  if (groups.length === 0) return { listed, part: (onlyProblems ? problems : withNeighbours)(calls, members) }
  if (group || !isCrowded) {
    const part = onlyProblems ? problems(calls, members) : among(calls, members, groups, selected?.ID)
    if (group || !onlyProblems || part.mustFit) return { listed, part, group }
  }
  const own = selected && listed.includes(selected) && groups.find((each) => each.members.includes(selected))
  return own
    ? sceneOf(calls, { ...options, openKey: own.key })
    : { listed, part: grouped(calls, listed, groups) }
}
