/**
 * Why something fails: one cause for each node or service, however many services it affects. The overview and the lists
 * count the same way.
 */
import { isFailure, isMaintenance, isOutage, rankOf, stateOfChecks } from '../parts/vocabulary.ts'
import type { ClusterNode } from './cluster-nodes.ts'
import { shareDown, type Listed } from './listed.ts'
import type { Check, Timeline } from '../../sdk/src/gen/api.ts'
import type { State } from '../parts/vocabulary.ts'

export interface Cause {
  readonly kind: 'node' | 'service'
  readonly name: string
  readonly state: State
  readonly timeline: Timeline | undefined
  /** Those that fail, worst first. */
  readonly checks: readonly Check[]
  /** The node does not respond. */
  readonly isSilent?: boolean
  /** The services on the node. */
  readonly affected?: readonly Listed[]
  /** Those that are down only because of nodes. */
  readonly down?: readonly Listed[]
  readonly service?: Listed
}

export const alive = 1
export const left = 3
export const failed = 4

/** Without the checks of its services. */
export function stateOfNode({ state, checks }: ClusterNode, timeline?: Timeline): State {
  const own = stateOfChecks(checks, timeline)
  return state === alive || own === 'maintenance' ? own : 'critical'
}

export const takesNoTraffic = ({ state }: Cause): boolean => isOutage(state)

/** A check that has not run yet explains less than one with output. */
export const worstChecksFirst = (checks: readonly Check[]): Check[] =>
  checks.toSorted((a, b) => rankOf(a.Status) - rankOf(b.Status) || Number(!a.Output) - Number(!b.Output))

/** Omits maintenance checks, and checks that fail during maintenance. */
export function unexpected(failing: readonly Check[]): Check[] {
  const paused = new Set(failing.filter(isMaintenance).map(({ Node, ServiceID }) => `${Node} ${ServiceID}`))
  return failing.filter(
    ({ Node, ServiceID }) => !paused.has(`${Node} `) && !paused.has(`${Node} ${ServiceID}`),
  )
}

/**
 * @param failing all checks that do not pass
 * @returns worst first
 */
export function causesOf(
  nodes: readonly ClusterNode[],
  services: readonly Listed[],
  failing: readonly Check[],
  timelineOf: (node: string) => Timeline | undefined,
): readonly Cause[] {
  const sick = nodes.filter((node) => isFailure(stateOfNode(node, timelineOf(node.name))))
  const ofServices = ownFailures(services, sick, failing)
  const explained = new Set(ofServices.map(({ name }) => name))
  const byNode = Map.groupBy(
    sick.length === 0
      ? []
      : services.flatMap((service) => (service.Nodes ?? []).map((node) => ({ node, service }))),
    ({ node }) => node,
  )
  const ofNodes = sick.map((node): Cause => {
    const timeline = timelineOf(node.name)
    const affected = (byNode.get(node.name) ?? []).map(({ service }) => service)
    return {
      kind: 'node',
      name: node.name,
      state: stateOfNode(node, timeline),
      timeline,
      checks: worstChecksFirst(node.checks),
      isSilent: node.state !== alive,
      affected,
      down: affected.filter(({ Name, state }) => isOutage(state) && !explained.has(Name)),
    }
  })
  const sizeOf = ({ service, affected = [], down = [] }: Cause) =>
    service ? shareDown(service.decisive) : down.length * services.length + affected.length
  return [...ofNodes, ...ofServices].toSorted(
    (a, b) => rankOf(a.state) - rankOf(b.state) || sizeOf(b) - sizeOf(a),
  )
}

/** The services that fail for a reason other than their nodes. */
function ownFailures(
  services: readonly Listed[],
  sick: readonly ClusterNode[],
  failing: readonly Check[],
): readonly Cause[] {
  const sickNames = new Set(sick.map(({ name }) => name))
  const silent = new Set(sick.filter(({ state }) => state !== alive).map(({ name }) => name))
  // Nobody runs the checks on a node that does not respond.
  const current = unexpected(failing).filter(({ Node }) => !silent.has(Node))
  const byService = Map.groupBy(current, ({ ServiceName }) => ServiceName)
  return services.flatMap((service) => {
    const { Name: name, state, decisive, proxies } = service
    if (!isFailure(state)) return []
    // Proxies fail with their service, so their checks are used only if the service's own checks do not explain the failure.
    const checks = [decisive, service, ...proxies].map(({ Name }) => byService.get(Name)).find(Boolean) ?? []
    if (checks.length === 0 && decisive.Nodes?.some((node) => sickNames.has(node))) return []
    return {
      kind: 'service',
      name,
      state,
      timeline: decisive.timeline,
      checks: worstChecksFirst(checks),
      service,
    }
  })
}
