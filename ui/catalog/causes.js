/**
 * Why something fails: one cause for each node or service, however many services it affects. The overview and the lists
 * count the same way.
 */
import { isFailure, isMaintenance, isOutage, rankOf, stateOfChecks } from '../parts/vocabulary.ts'
import { shareDown } from './listed.js'

/**
 * @import { Check, Timeline } from '../answers.d.ts'
 * @import { State } from '../parts/vocabulary.ts'
 * @import { Listed } from './listed.js'
 *
 * @typedef {object} Resident a node, as known from the catalog and gossip
 * @property {string} id of its agent; empty if it has no agent
 * @property {string} name
 * @property {string} address
 * @property {Readonly<Record<string, string>>} meta
 * @property {Readonly<Record<string, string>>} tags of its agent in gossip
 * @property {number} state status number of serf
 * @property {readonly Check[]} checks failing checks of the node itself, except that of gossip
 *
 * @typedef {object} Cause
 * @property {'node' | 'service'} kind
 * @property {string} name
 * @property {State} state
 * @property {Timeline | undefined} timeline
 * @property {readonly Check[]} checks those that fail, worst first
 * @property {boolean} [isSilent] the node does not respond
 * @property {readonly Listed[]} [affected] the services on the node
 * @property {readonly Listed[]} [down] those that are down only because of nodes
 * @property {Listed} [service]
 */

export const alive = 1
export const left = 3
export const failed = 4

/** Without the checks of its services. @param {Resident} node @param {Timeline} [timeline] @returns {State} */
export function stateOfNode({ state, checks }, timeline) {
  const own = stateOfChecks(checks, timeline)
  return state === alive || own === 'maintenance' ? own : 'critical'
}

/** Includes a flapping service while it is down or has no instances. @param {Cause} cause */
export const takesNoTraffic = ({ kind, state, timeline }) =>
  isOutage(state) ||
  (kind === 'service' && state === 'flapping' && (timeline?.Status === 'critical' || timeline?.Status === ''))

/** A check that has not run yet explains less than one with output. @param {readonly Check[]} checks */
export const worstChecksFirst = (checks) =>
  checks.toSorted((a, b) => rankOf(a.Status) - rankOf(b.Status) || Number(!a.Output) - Number(!b.Output))

/** Omits maintenance checks, and checks that fail during maintenance. @param {readonly Check[]} failing */
export function unexpected(failing) {
  const paused = new Set(failing.filter(isMaintenance).map(({ Node, ServiceID }) => `${Node} ${ServiceID}`))
  return failing.filter(
    ({ Node, ServiceID }) => !paused.has(`${Node} `) && !paused.has(`${Node} ${ServiceID}`),
  )
}

/**
 * @param {readonly Resident[]} nodes
 * @param {readonly Listed[]} services
 * @param {readonly Check[]} failing all checks that do not pass
 * @param {(node: string) => Timeline | undefined} timelineOf
 * @returns {readonly Cause[]} worst first
 */
export function causesOf(nodes, services, failing, timelineOf) {
  const sick = nodes.filter((node) => isFailure(stateOfNode(node, timelineOf(node.name))))
  const ofServices = ownFailures(services, sick, failing)
  const explained = new Set(ofServices.map(({ name }) => name))
  const byNode = Map.groupBy(
    sick.length === 0
      ? []
      : services.flatMap((service) => (service.Nodes ?? []).map((node) => ({ node, service }))),
    ({ node }) => node,
  )
  const ofNodes = sick.map((node) => {
    const timeline = timelineOf(node.name)
    const affected = (byNode.get(node.name) ?? []).map(({ service }) => service)
    return /** @type {Cause} */ ({
      kind: 'node',
      name: node.name,
      state: stateOfNode(node, timeline),
      timeline,
      checks: worstChecksFirst(node.checks),
      isSilent: node.state !== alive,
      affected,
      down: affected.filter(({ Name, state }) => isOutage(state) && !explained.has(Name)),
    })
  })
  const sizeOf = (/** @type {Cause} */ { service, affected = [], down = [] }) =>
    service ? shareDown(service.decisive) : down.length * services.length + affected.length
  return [...ofNodes, ...ofServices].toSorted(
    (a, b) => rankOf(a.state) - rankOf(b.state) || sizeOf(b) - sizeOf(a),
  )
}

/**
 * The services that fail for a reason other than their nodes.
 *
 * @param {readonly Listed[]} services
 * @param {readonly Resident[]} sick
 * @param {readonly Check[]} failing
 * @returns {readonly Cause[]}
 */
function ownFailures(services, sick, failing) {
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
