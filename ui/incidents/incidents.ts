/** Groups failures by their likely cause. Every failure is in exactly one incident. Pure. */
import { takesNoTraffic, type Cause } from '../catalog/causes.ts'
import type { ClusterNode } from '../catalog/cluster-nodes.ts'
import type { Listed } from '../catalog/listed.ts'
import type { Calls } from '../graph/calls.ts'
import type { Event } from '../history/events.ts'
import { isOutage } from '../parts/vocabulary.ts'
import { explainByCalls } from './by-calls.ts'
import { explainByDegradedUpstreams } from './by-degraded.ts'
import { explainByLostNodes, explainBySharedPlace } from './by-place.ts'
import { changesBefore, type ChangesBefore } from './changes.ts'
import { failureOf, rootOf, suspectOf, type Suspect } from './suspect.ts'

export interface Incident extends Pick<Suspect, 'key' | 'name' | 'subject' | 'state' | 'since'> {
  /** The other failures that the cause likely explains, worst first. */
  readonly victims: readonly Cause[]
  /** The services that fail, lose instances or have failing calls, except the cause. */
  readonly affected: readonly string[]
  /** Those of them that take no traffic. */
  readonly down: readonly string[]
  /** It is more than the failure of one service, or of one node with its instances. */
  readonly hasSpread: boolean
  readonly isOutage: boolean
  /** What changed just before. */
  readonly before: ChangesBefore
}

export interface IncidentFacts {
  readonly nodes: readonly ClusterNode[]
  readonly services: readonly Listed[]
  readonly calls?: Calls | undefined
  /** Newest first. */
  readonly events?: readonly Event[]
  /** Whether `events` has the changes before this time. Otherwise an innocent one would be blamed. */
  readonly coversBefore?: (time: number) => boolean
  /** If the servers may have evicted changes of keys: the time of the oldest that they keep. */
  readonly keysFrom?: number
}

/** Outages come first, and among them those that have spread furthest. Otherwise the failures keep their order. */
export function incidentsOf(failures: readonly Cause[], facts: IncidentFacts): Incident[] {
  const { nodes, services, calls, events = [] } = facts
  const own = failures.map(suspectOf)
  // From the strongest evidence to the weakest.
  const suspects = [
    ...own,
    ...explainByLostNodes(own, nodes),
    ...(calls?.edges.length ? explainByCalls(own, calls, services, events) : []),
    ...explainBySharedPlace(own, nodes, services),
  ]
  if (calls?.edges.length) explainByDegradedUpstreams(own, calls, events)
  const reach = ({ hasSpread, affected, victims, down }: Incident): number =>
    hasSpread ? affected.length + victims.length : down.length
  const isAnyServiceDown = failures.some((each) => (each.service ? takesNoTraffic(each) : each.down?.length))
  // A call may be denied on purpose. While its callers pass their checks, a service that is down matters more.
  const hurts = ({ subject: { kind }, victims }: Incident): boolean =>
    victims.length > 0 || (kind === 'intention' ? !isAnyServiceDown : kind !== 'upstream')
  return [...Map.groupBy(suspects, rootOf)]
    .map(([root, tree]) => incidentOf(root, tree, facts))
    .sort(
      (a, b) =>
        Number(b.isOutage) - Number(a.isOutage) || Number(hurts(b)) - Number(hurts(a)) || reach(b) - reach(a),
    )
}

/** The services that take no traffic, whether they are causes or victims. */
export function downIn(incidents: readonly Incident[]): string[] {
  const names = incidents.flatMap((incident) => {
    const own = failureOf(incident)
    return own?.service && takesNoTraffic(own) ? [own.name, ...incident.down] : incident.down
  })
  return [...new Set(names)]
}

function incidentOf(root: Suspect, tree: readonly Suspect[], facts: IncidentFacts): Incident {
  const { events = [], coversBefore = () => true, keysFrom = 0 } = facts
  const { key, name, subject, since } = root
  const failures = tree.flatMap((each) => failureOf(each) ?? [])
  const victims = failures.filter((each) => each !== failureOf(root))
  // It may have been scaled to zero on purpose.
  const isIdle = subject.kind === 'upstream' && subject.state === 'absent' && victims.length === 0
  const state = isIdle ? 'warning' : root.state
  const callers = tree.flatMap((each) => [...each.callers])
  const namesOf = (some: readonly Cause[], part: 'affected' | 'down'): string[] =>
    [...some.flatMap(({ service }) => service ?? []), ...failures.flatMap((each) => each[part] ?? [])].map(
      ({ Name }) => Name,
    )
  const down = new Set(namesOf(victims.filter(takesNoTraffic), 'down'))
  const affected = new Set([...down, ...namesOf(victims, 'affected'), ...callers])
  if (failureOf(root)?.service) affected.delete(name)
  return {
    key,
    name,
    subject,
    state,
    since,
    victims,
    affected: [...affected],
    down: [...down],
    hasSpread: victims.length > 0 || callers.length > 0,
    isOutage: isOutage(state) || failures.some(takesNoTraffic),
    // Only the incidents that are shown need it.
    get before() {
      if (subject.kind === 'intention') return { change: subject.change }
      if (since === undefined || !coversBefore(since)) return {}
      return { ...changesBefore(since, name, affected, events), ...(keysFrom > since && { keysFrom }) }
    },
  }
}
