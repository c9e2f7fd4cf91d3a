/** Loads what the overview's verdict is based on. */
import { useMemo } from 'preact/hooks'
import { useNodes } from '../catalog/members.ts'
import { useServiceHealth } from '../catalog/service-health.tsx'
import { useCluster } from '../data/cluster.ts'
import { lostAt } from '../data/connection.ts'
import { hasFailed, useLive, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { callsOf } from '../graph/calls.ts'
import { useFailingCalls } from '../graph/graph-data.ts'
import type { Feed } from '../history/feed.ts'
import { useTimelines, type Timelines } from '../history/timelines.ts'
import { useEvidence } from '../incidents/evidence.ts'
import { isBlocked, useElsewhere } from '../namespaces/elsewhere.tsx'
import { isInDefault } from '../parts/addresses.ts'
import { isPartial, mayOmit } from '../parts/visibility.tsx'
import { sharedNamesDown } from '../peers/imports.ts'
import { peersIn, usePeerSummaries } from '../peers/summaries.ts'
import type { Facts } from './verdict.ts'
import type { AllConditions } from './warnings.tsx'

const notAlwaysWell = 'Strip matches "[cws]" or Status != passing'

export const useNodeTimelines = (): Timelines => useTimelines({ of: 'nodes', filter: notAlwaysWell }, 2_000)

function gapOf(sources: readonly Live<unknown>[]): Facts['gap'] {
  if (sources.some(hasFailed)) return 'failed'
  return sources.some(({ status }) => status === 'pending') ? 'pending' : undefined
}

/** Returns the same object until a response changes, or the reason why there are no facts. */
export function useFacts(
  conditions: AllConditions,
  ofNodes: Timelines,
  feed: Feed,
): Facts | 'loading' | 'unknown' | 'denied' {
  const cluster = useCluster()
  const leadersView = useLive(request('GET /v1/operator/raft/configuration', { query: { consistent: true } }))
  const members = useNodes(true)
  const health = useServiceHealth(members.failing, conditions.ofDatacenter)
  const graph = useFailingCalls()
  const elsewhere = useElsewhere()
  const peers = usePeerSummaries()
  const sharedDown = useMemo(() => sharedNamesDown(peersIn(peers)), [peers.value])
  const further = [graph, ...elsewhere.sources, ...(isBlocked(peers) ? [] : [peers])]
  const sources = [cluster, ...health.sources, ...members.sources]
  const current: Facts = {
    cluster: cluster.value,
    leadersView: leadersView.value,
    nodes: members.nodes,
    services: health.services,
    failing: members.failing,
    timelineOf: ofNodes.on,
    conditions: conditions.ofDatacenter,
    calls: graph.value && callsOf(graph.value),
    ...useEvidence(feed, health.services, ofNodes.all),
    sharedDown,
    otherNamespaces: elsewhere.others,
    isProduction: elsewhere.here.isProduction,
    hidden: elsewhere.here.hidden,
    isOutsideDefault: !isInDefault(),
    isOutdated: lostAt.value !== undefined || sources.some(hasFailed),
    gap: gapOf([...sources, leadersView, conditions.source, ofNodes.source, ...further]),
    lacksServices: isPartial(health.summaries),
    lacksNodes: isPartial(...members.sources.slice(0, 1)),
    isPartial:
      mayOmit(health.summaries, ...members.sources, conditions.source, ...further) ||
      elsewhere.others.some(({ ServicesHidden }) => ServicesHidden) ||
      conditions.source.status === 'denied',
  }
  const facts = useMemo(() => current, Object.values(current))
  if (health.summaries.status === 'denied') return 'denied'
  if (!(cluster.isLoaded || cluster.status === 'denied') || !members.isLoaded || !health.isLoaded)
    return facts.isOutdated ? 'unknown' : 'loading'
  // Only `default` always has nodes.
  return isInDefault() && members.nodes.length === 0 && mayOmit(...members.sources) ? 'denied' : facts
}
