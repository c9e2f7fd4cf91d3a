/** Explains failures by their host or zone. Pure. */
import type { Cause } from '../catalog/causes.ts'
import type { ClusterNode } from '../catalog/cluster-nodes.ts'
import type { Listed } from '../catalog/listed.ts'
import { isOutage, worstState } from '../parts/vocabulary.ts'
import { explain, failureOf, isTimely, rootOf, type Subject, type Suspect } from './suspect.ts'

/** Keys of node metadata. The SDK uses the first. */
const zoneKeys = ['zone', 'availability_zone', 'availability-zone', 'az']
/** Fewer could be a coincidence. */
const countMin = { nodes: 2, services: 3 }

const zoneOf = ({ meta }: ClusterNode): string => zoneKeys.map((key) => meta[key]).find(Boolean) ?? ''

/** Where a service fails. */
const hostsOf = (failure: Cause | undefined): string[] =>
  failure?.kind !== 'service'
    ? []
    : failure.timeline?.Gone
      ? [failure.timeline.Gone.Node]
      : failure.checks.map(({ Node }) => Node)

const soleOf = <T>(values: readonly T[]): T | undefined =>
  new Set(values).size === 1 ? values[0] : undefined

type Place = Omit<Extract<Subject, { of: string }>, 'count'>

/** Blames a place if at least half of what is there failed at about the same time. */
function blame(name: string, place: Place, candidates: readonly Suspect[]): Suspect[] {
  const times = candidates.flatMap(({ since }) => since ?? []).sort((a, b) => a - b)
  const victims = candidates.filter((each) => isTimely({ since: times[(times.length - 1) >> 1] }, each))
  if (name === '' || victims.length < Math.max(countMin[place.of], place.total / 2)) return []
  const since = Math.min(...victims.map((each) => each.since ?? Infinity))
  const suspect: Suspect = {
    key: `${place.kind} ${place.of} ${name}`,
    name,
    subject: { ...place, count: victims.length },
    state: victims.some(({ state }) => isOutage(state))
      ? 'critical'
      : worstState(victims.map(({ state }) => state)),
    since: Number.isFinite(since) ? since : undefined,
    callers: new Set(),
  }
  for (const victim of victims) victim.explainedBy = suspect
  return [suspect]
}

/** Explains lost nodes by their zone, and services that fail only on lost nodes by those. Returns the zones. */
export function explainByLostNodes(suspects: readonly Suspect[], nodes: readonly ClusterNode[]): Suspect[] {
  const lost = new Map(
    suspects
      .filter((each) => failureOf(each)?.kind === 'node' && isOutage(each.state))
      .map((each) => [each.name, each]),
  )
  const zones = [...Map.groupBy(nodes, zoneOf)].filter(([zone]) => zone !== '')
  // The only zone explains nothing.
  const blamed = (zones.length > 1 ? zones : []).flatMap(([zone, members]) =>
    blame(
      zone,
      { kind: 'zone', of: 'nodes', total: members.length },
      members.flatMap(({ name }) => lost.get(name) ?? []),
    ),
  )
  for (const suspect of suspects) {
    const cause = soleOf(
      hostsOf(failureOf(suspect))
        .map((name) => lost.get(name))
        .map((node) => node && rootOf(node)),
    )
    if (cause) explain(suspect, cause)
  }
  return blamed
}

/** Explains the remaining services by a zone or host that they share, although its own checks pass. Returns those places. */
export function explainBySharedPlace(
  suspects: readonly Suspect[],
  nodes: readonly ClusterNode[],
  services: readonly Listed[],
): Suspect[] {
  const zones = new Map(nodes.map((node) => [node.name, zoneOf(node)]))
  const by = (kind: Place['kind'], placeOf: (host: string) => string): Suspect[] => {
    const open = Map.groupBy(
      suspects.filter(({ explainedBy }) => !explainedBy),
      (each) => soleOf(hostsOf(failureOf(each)).map(placeOf)) ?? '',
    )
    open.delete('')
    if (![...open.values()].some(({ length }) => length >= countMin.services)) return []
    const present = Map.groupBy(
      services.flatMap(({ Nodes }) => [...new Set(Nodes?.map(placeOf))]),
      String,
    )
    present.delete('')
    return [...open].flatMap(([name, candidates]) => {
      const isOneHost = soleOf(candidates.flatMap((each) => hostsOf(failureOf(each)))) !== undefined
      if (present.size < 2 || (kind === 'zone' && isOneHost)) return []
      const total = Math.max(candidates.length, present.get(name)?.length ?? 0)
      return blame(name, { kind, of: 'services', total }, candidates)
    })
  }
  return [...by('zone', (host) => zones.get(host) ?? ''), ...by('host', String)]
}
