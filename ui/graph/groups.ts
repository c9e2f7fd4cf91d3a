/** Folds the services of a graph into groups, by their metadata or their names. Health does not affect the groups. Pure. */
import type { Calls } from './calls.ts'
import { type Vertex } from './calls.ts'

export interface Group {
  readonly key: string
  /** Empty for hosts, and with `lacks`. */
  readonly label: string
  /** The metadata key that its members do not have. */
  readonly lacks?: string
  readonly members: readonly Vertex[]
}

/** Groups by the first word of the names. No metadata key has a dot. */
export const byName = '.name'
/** The keys that usually say who owns a service, the most common first. */
const ownerKeys = ['team', 'owner', 'squad', 'group', 'domain', 'system', 'product', 'project', 'namespace']
const offeredMax = 50

/** More boxes do not fit a window. */
const groupsMax = 28
/** A service with no similarly named services keeps its own box if it has this many callers. */
const busyCallersMin = 5
/** Limits for the alphabetical ranges, which hold services that fit no group. */
const range = { sizeMin: 8, reserved: 2 }

const valueOf = ({ Meta = {} }: Vertex, key: string): string | undefined =>
  Object.hasOwn(Meta, key) ? Meta[key] : undefined

/** The metadata keys of the services, the most used first. */
export function groupingKeys({ vertices }: Calls): readonly string[] {
  const uses = Map.groupBy(
    vertices.flatMap(({ Meta = {} }) => Object.keys(Meta)),
    (key) => key,
  )
  return [...uses]
    .toSorted(([a, ofA], [b, ofB]) => ofB.length - ofA.length || a.localeCompare(b))
    .slice(0, offeredMax)
    .map(([key]) => key)
}

/** A key such as `team`, if at least half of the services have it and it divides them. */
export function defaultGrouping(calls: Calls): string {
  const services = calls.vertices.filter(({ Name }) => Name)
  const keys = groupingKeys(calls)
  const divides = (key: string): boolean => {
    const values = services.flatMap((service) => valueOf(service, key) ?? [])
    return 2 * values.length >= services.length && new Set(values).size > 1
  }
  return (
    ownerKeys
      .flatMap((word) => keys.filter((key) => key.toLowerCase().split(/[-_]/).includes(word)))
      .find(divides) ?? byName
  )
}

/** Every vertex belongs to exactly one group. `by` is a metadata key, or `byName`. */
export function groupsOf(calls: Calls, by: string): readonly Group[] {
  const sorted = calls.vertices.toSorted((a, b) => a.ID.localeCompare(b.ID))
  const services = sorted.filter(({ Name }) => Name)
  const hosts = { key: '..', label: '', members: sorted.filter(({ Name }) => !Name) }
  return [...(by === byName ? nameGroups(calls, services) : metaGroups(services, by)), hosts].filter(
    ({ members }) => members.length > 0,
  )
}

/** If there are too many values, neighbours in the alphabet share a box. */
function metaGroups(services: readonly Vertex[], by: string): Group[] {
  const byValue = Map.groupBy(services, (service) => valueOf(service, by) ?? '')
  const values = [...byValue.keys()].filter(Boolean).toSorted()
  const boxes = Map.groupBy(values, (_, at) => Math.floor((at * (groupsMax - 2)) / values.length))
  const groups = [...boxes.values()].map(([key = '', ...others]) => ({
    key,
    label: others.length > 1 ? `${key} … ${others.at(-1)}` : [key, ...others].join(', '),
    members: [key, ...others].flatMap((value) => byValue.get(value) ?? []),
  }))
  return [...groups, { key: '..none', label: '', lacks: by, members: byValue.get('') ?? [] }]
}

function nameGroups(calls: Calls, services: readonly Vertex[]): Group[] {
  const weightOf = ({ members }: Group) => members.reduce((sum, { ID }) => sum + 1 + calls.into(ID).length, 0)
  const named = byPrefix(services, 1, services.length / 2)
    .filter((group) => group.members.length > 1 || weightOf(group) > busyCallersMin)
    .sort((a, b) => weightOf(b) - weightOf(a))
    .slice(0, groupsMax - range.reserved - 1)
  const taken = new Set(named.flatMap(({ members }) => members))
  const rest = services.filter((service) => !taken.has(service))
  return [...named, ...ranges(rest, groupsMax - named.length - 1)]
}

/** A first word that most services share, such as the company name, distinguishes nothing, so the next word is used too. */
function byPrefix(services: readonly Vertex[], words: number, sizeMax: number): Group[] {
  const prefixOf = ({ Name = '' }: Vertex) =>
    Name.toLowerCase()
      .split(/(?=[-_.])/, words)
      .join('')
  return [...Map.groupBy(services, prefixOf)].flatMap(([key, members]) =>
    members.length > sizeMax && words < 4
      ? byPrefix(members, words + 1, sizeMax)
      : { key, label: key, members },
  )
}

/** @param services sorted */
function ranges(services: readonly Vertex[], countMax: number): Group[] {
  const count = Math.min(countMax, Math.ceil(services.length / range.sizeMin))
  const parts = Map.groupBy(services, (_, at) => Math.floor((at * count) / services.length))
  return [...parts].map(([at, members]) => ({
    key: `..${at + 1}`,
    label: `${members[0]?.Name} … ${members.at(-1)?.Name}`,
    members,
  }))
}
