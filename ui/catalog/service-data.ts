/** What the page of a service loads, and the verdicts that follow from it. */
import type { Graph, Instance, Timeline } from '../../sdk/src/gen/api.ts'
import { useLive, useOptional, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { useGraph } from '../graph/graph-data.ts'
import { useTimelines } from '../history/timelines.ts'
import { isInDefault } from '../parts/addresses.ts'
import { mayOmit } from '../parts/visibility.tsx'
import { concerning, isOfInstances, outdatedNodes, type ConditionGroup } from './condition-groups.ts'
import { useConditions } from './condition-notices.tsx'
import { isSidecar, rateInstances, type RatedInstance } from './instance-verdicts.ts'
import { listedService, type Listed } from './listed.ts'
import { failingCallsByService } from './needed-calls.ts'
import { useHiddenParts } from './service-health.tsx'

export interface ServiceData {
  readonly name: string
  readonly instances: Live<Instance[]>
  /** Its sidecars and gateways. */
  readonly proxies: Live<Instance[]>
  readonly graph: Live<Graph>
  readonly conditions: readonly ConditionGroup[]
  /** The nodes whose health may be out of date. */
  readonly outdated: ReadonlySet<string>
  /** Includes the timeline, because only it shows that the service is gone. */
  readonly isLoaded: boolean
  /** As the list shows it. */
  readonly listed: Listed | undefined
  readonly rated: readonly RatedInstance[]
}

/** Keeps the URL short if every proxy has a name of its own. */
const proxyNamesMax = 20

/** The page shows the real status of protected instances, regardless of their metadata. */
const selectionOf = (service: string) =>
  ({ path: { service }, query: { 'protect-status': 'critical' } }) as const

export const useInstances = (name: string, isNeeded = true): Live<Instance[]> =>
  useLive(isNeeded && request('GET /v1/health/service/{service}', selectionOf(name)))

export function useServiceData(name: string): ServiceData {
  const selection = selectionOf(name)
  const instances = useInstances(name)
  const proxies = useOptional(isInDefault() && request('GET /v1/health/connect/{service}', selection), 3_000)
  const graph = useGraph({ service: name, 'caller-failures': true })
  const unseen = useHiddenParts(instances.isLoaded && mayOmit(instances, proxies))
  const hidden = unseen.parts.get(name)
  const found = instances.value ?? []
  const sidecars = proxies.value?.filter(isSidecar) ?? []
  const names = [...new Set(sidecars.map(({ Service }) => Service.Service))].slice(0, proxyNamesMax)
  const own = useHistory([name])
  const ofSidecars = useHistory(names, 2_000)
  const nodes = found.map(({ Node }) => Node.Node)
  const conditions = concerning(useConditions(), nodes).filter(isOfInstances)
  const outdated = outdatedNodes(conditions)
  const context = { outdated, failingCalls: graph.value && failingCallsByService(graph.value) }
  // Without its sidecars, a service that is down could look healthy for a moment.
  const hasProxies = !isInDefault() || proxies.isLoaded || proxies.error !== '' || proxies.isUnanswered
  const isLoaded = instances.isLoaded && hasProxies && own.isLoaded && ofSidecars.isLoaded && unseen.isLoaded
  return {
    name,
    instances,
    proxies,
    graph,
    conditions,
    outdated,
    isLoaded,
    listed: !isLoaded
      ? undefined
      : listedService(
          { name, instances: found, sidecars, timelines: [...own.services, ...ofSidecars.services], hidden },
          context,
        ),
    rated: rateInstances(found, {
      ...context,
      proxies: sidecars,
      withHiddenProxies: new Set(hidden === 'proxies' ? [name] : []),
      timelines: [...own.instances, ...ofSidecars.instances],
    }),
  }
}

/** The timelines of these services and of their instances. */
function useHistory(
  service: readonly string[],
  instancesIntervalMs?: number,
): { services: readonly Timeline[]; instances: readonly Timeline[]; isLoaded: boolean } {
  const isNeeded = service.length > 0
  const { all: services = [], isLoaded } = useTimelines(
    isNeeded && { of: 'services', service, gone: true },
    2_000,
  )
  const { all: instances = [] } = useTimelines(isNeeded && { of: 'instances', service }, instancesIntervalMs)
  return { services, instances, isLoaded: isLoaded || !isNeeded }
}
