/** The nodes of the datacenter shown, and their status. */
import { useMemo } from 'preact/hooks'
import type { Check } from '../../sdk/src/gen/api.ts'
import { useLive, type Live } from '../data/live.ts'
import { request } from '../data/request.ts'
import { isInDefault, otherDatacenter } from '../parts/addresses.ts'
import { clusterNodes, type ClusterNode } from './cluster-nodes.ts'

/** Most checks pass, so only the failing ones are fetched. */
export const failingChecks = request('GET /v1/health/state/{state}', {
  path: { state: 'any' },
  query: { filter: 'Status != passing', local: true },
})

export interface ClusterNodes {
  readonly nodes: readonly ClusterNode[]
  /** The failing checks of the whole catalog. */
  readonly failing: readonly Check[]
  readonly isLoaded: boolean
  readonly sources: readonly Live<unknown>[]
}

/**
 * Combines the nodes in the catalog with their status in gossip, which is faster and needs no leader. An agent only
 * receives the gossip of its own datacenter, and only `default` has a node for each member.
 *
 * @param isPolled whether the view needs the connection that would wait for changes of nodes
 */
export function useNodes(isPolled = false): ClusterNodes {
  const hasGossip = otherDatacenter() === '' && isInDefault()
  const nodes = useLive(request('GET /v1/catalog/nodes'), { isPolled, intervalMs: 2_000 })
  const failing = useLive(failingChecks)
  const gossip = useLive(hasGossip && request('GET /v1/agent/members'))
  return useMemo(
    () => ({
      nodes: clusterNodes(nodes.value ?? [], failing.value ?? [], gossip.value ?? []),
      failing: failing.value ?? [],
      isLoaded: nodes.isLoaded && failing.isLoaded && (!hasGossip || gossip.isLoaded),
      sources: [nodes, failing],
    }),
    [nodes, failing, gossip, hasGossip],
  )
}
