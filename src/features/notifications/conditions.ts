/** The rows for the conditions that agents report to the leader: one for each code, namespace and peer, however many nodes have it. */
import { counted } from '../../base/counted.ts'
import { hasRightIn, type Authorizer } from '../../ports/access.ts'
import type { ConditionGroup } from '../../ports/conditions.ts'
import { healthOfNode, isCritical, noCheck, noLabels, recordOf } from './evidence.ts'
import { conditionPrefix, failureKey, peerCheckId, type Failure } from './records.ts'
import { listed } from './text.ts'
import type { StateReader } from '../../state/index.ts'
import type { Timeline } from '../history/records.ts'
import { historyTimelines } from '../history/tables.ts'
import { isSilenced } from './silences/table.ts'

/** As in the API. Without it, a row has only the code, a count and the visible nodes. `viewer` is undefined if ACLs are disabled. */
export const seesDetails = (viewer: Authorizer | undefined): boolean =>
  viewer?.allows('operator', 'read', '') ?? true

/** `operator:read` includes this, unless a rule for `peering` denies it. */
export const seesPeers = (viewer: Authorizer | undefined): boolean =>
  viewer?.allows('peering', 'read', '') ?? true

export const concernsPeers = ({ nodes }: ConditionGroup): boolean => nodes.some(({ peers }) => peers)

export interface ConditionRow {
  /** Its `instances` is the number of affected nodes, each counted once for every namespace. */
  readonly row: Failure
  readonly group: ConditionGroup
}

interface PlacedGroup extends ConditionGroup {
  readonly namespace?: string | undefined
}

/**
 * PagerDuty pages nobody for an alert that is open, so with one for each code, a full dev would mute a full prod.
 * What the parts of a report do not cover stays without a namespace: `default`, whatever did not fit, and the
 * namespaces that the token may not list.
 */
function byNamespace(group: ConditionGroup, viewer: Authorizer | undefined): readonly PlacedGroup[] {
  const isListed = (name: string): boolean => !viewer || seesDetails(viewer) || hasRightIn(viewer, name)
  const reports = group.nodes.flatMap((report): ConditionGroup['nodes'] => {
    const { node, isServer, namespaceCount = 1 } = report
    const parts = report.parts?.filter(({ namespace }) => isListed(namespace)) ?? []
    const restCount = namespaceCount - parts.length
    const rest = restCount > 0 ? [{ ...report, namespaceCount: restCount }] : []
    return [...rest, ...parts.map((part) => ({ ...part, node, isServer }))]
  })
  return Array.from(
    Map.groupBy(reports, (each) => each.namespace),
    ([namespace, nodes]) => ({ ...group, namespace, nodes }),
  )
}

const nowhere = { node: '', serviceId: '', serviceName: '', service: '' }

export function conditionRows(
  groups: readonly ConditionGroup[],
  viewer: Authorizer | undefined,
): readonly ConditionRow[] {
  const { true: ofPeers = [], false: others = [] } = Object.groupBy(
    groups,
    (each) => `${concernsPeers(each)}`,
  )
  return [...nodeRows(others, viewer), ...ofPeers.flatMap((group) => peerRows(group, viewer))]
}

/**
 * Whichever server leads reports these, and just after an election the former leader does too. A row therefore
 * neither names nor counts nodes. Otherwise an election would look like a condition that spreads, and page again.
 */
function peerRows(group: ConditionGroup, viewer: Authorizer | undefined): readonly ConditionRow[] {
  const { code, severity, nodes } = group
  if (severity !== 'action' || !seesPeers(viewer)) return []
  const rows = nodes
    .flatMap(({ peers = [] }) => peers)
    .map(({ peer, namespace, message }) => ({
      ...recordOf({
        ...nowhere,
        ...noLabels,
        ...healthOfNode,
        ...noCheck,
        checkId: peerCheckId(code, peer),
        checkName: `${code} for peer ${peer}`,
        instances: 1,
        ...(namespace && { namespace }),
      }),
      // The report has limited it already, and `recordOf` would cut off the remedy.
      output: seesDetails(viewer) ? message : 'details need operator:read',
    }))
  return [...new Map(rows.map((row) => [failureKey(row), { row, group }])).values()]
}

function nodeRows(
  groups: readonly ConditionGroup[],
  viewer: Authorizer | undefined,
): readonly ConditionRow[] {
  const placed = groups.flatMap((group) => byNamespace(group, viewer))
  return placed.flatMap(({ code, severity, namespace, nodes: all }) => {
    if (all.length === 0 || severity !== 'action') return []
    const about = (seesDetails(viewer) && detailsOf(code, all, viewer)) || outlineOf(code, all, viewer)
    const check = { ...noCheck, checkId: conditionPrefix + code, ...about }
    return [
      {
        group: { code, severity, nodes: all },
        row: recordOf({
          ...nowhere,
          ...noLabels,
          ...healthOfNode,
          ...check,
          ...(namespace && { namespace }),
        }),
      },
    ]
  })
}

type Reports = ConditionGroup['nodes']
type About = Pick<Failure, 'checkName' | 'output'> & { readonly instances: number }

const countOf = (reports: Reports): number =>
  reports.reduce((sum, { namespaceCount = 1 }) => sum + namespaceCount, 0)

/** Undefined if the token may read none of the nodes. */
function detailsOf(code: string, reports: Reports, viewer: Authorizer | undefined): About | undefined {
  const visible = reports.filter(
    ({ node, isServer }) => isServer || !viewer || viewer.allows('node', 'read', node),
  )
  const [first] = visible
  if (!first) return undefined
  if (code === 'health-outdated') return { checkName: code, ...fullestReport(visible) }
  const nodes = visible.map(({ node }) => node)
  const mayRead = first.isServer || !viewer || viewer.allows('agent', 'read', first.node)
  return {
    checkName: `${code} on ${nodes.length === 1 ? first.node : `${nodes.length} nodes`}`,
    output: `${listed(nodes)}: ${mayRead ? first.message : 'details need agent:read'}`,
    instances: countOf(visible),
  }
}

/** The trouble must page even if the token may read nothing about it. */
function outlineOf(code: string, reports: Reports, viewer: Authorizer | undefined): About {
  const remedy = 'details need operator:read and node:read'
  if (code === 'health-outdated') {
    const { instances } = fullestReport(reports)
    return { checkName: code, output: `${counted(instances, 'node')}; ${remedy}`, instances }
  }
  const nodes = reports.flatMap(({ node }) => (viewer?.allows('node', 'read', node) ? node : []))
  return {
    checkName: `${code} on ${(reports.length === 1 && nodes[0]) || counted(reports.length, 'node')}`,
    output: nodes.length > 0 ? `${listed(nodes)}: ${remedy}` : remedy,
    instances: countOf(reports),
  }
}

/** Whether silences or maintenance cover all of the group. A server's conditions concern the cluster, even during its maintenance. */
export function isPlanned(state: StateReader, { code, nodes }: ConditionGroup, nowMs: number): boolean {
  const isStoppedProxy = ({ node, serviceId, serviceName, status, checks }: Timeline): boolean => {
    const { kind, proxy } = state.catalog.service(node, serviceId) ?? {}
    const names = [serviceName, proxy?.destinationServiceName || serviceName]
    const isCovered =
      status === 'maintenance' || names.some((service) => isSilenced(state, { node: '', service }, nowMs))
    return Boolean(kind) && isCovered && checks.some(isCritical)
  }
  return nodes.every(({ node, isServer, affectedCount = 1 }) => {
    const timelines = state.store(historyTimelines).current().on(node)
    if (isSilenced(state, { node, service: '' }, nowMs)) return true
    if (!isServer && timelines?.get('')?.status === 'maintenance') return true
    return (
      code === 'proxy-disconnected' &&
      [...(timelines?.values() ?? [])].filter(isStoppedProxy).length >= affectedCount
    )
  })
}

/** Servers raise `health-outdated` about other nodes, which their messages name. Only the leader knows about rejected tokens. */
function fullestReport(reports: ConditionGroup['nodes']): { output: string; instances: number } {
  const [fullest] = reports
    .filter(({ isServer }) => isServer)
    .map(({ message, affectedCount = 0 }) => ({ output: message, instances: affectedCount }))
    .sort((a, b) => b.instances - a.instances || b.output.length - a.output.length)
  return fullest ?? { output: '', instances: 0 }
}

const nodeCountOf = ({ facts }: Failure): number => facts?.instances ?? 0

/** The number of nodes must grow by half, so a condition that creeps over 1,000 nodes causes only 16 messages. */
export function hasSpread(announced: Failure, current: Failure): boolean {
  const [before, now] = [nodeCountOf(announced), nodeCountOf(current)]
  return now > before && now >= 1.5 * before
}

/** Unless this is announced, one node that keeps a condition hides its return to all the others. */
export const hasReceded = (announced: Failure, current: Failure): boolean =>
  nodeCountOf(current) > 0 && 4 * nodeCountOf(current) <= nodeCountOf(announced)
