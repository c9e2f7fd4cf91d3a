/**
 * Why something fails: one cause for each node or service, however many services it affects. The overview and the lists
 * count the same way.
 */
import { countChecks, countsOf, statuses, worst } from '../parts/counts.js'

/**
 * @import { Check, ServiceSummary, Status } from '../answers.d.ts'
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
 * @property {Exclude<Status, 'passing'>} status
 * @property {boolean} isGone the node does not respond
 * @property {readonly Check[]} checks those that fail, worst first
 * @property {number} affected services on the node, or instances of the service
 */

export const alive = 1
export const left = 3
export const failed = 4

/** Without the checks of its services. @param {Resident} node @returns {Status} */
export const statusOf = ({ state, checks }) => (state === alive ? worst(countChecks(checks)) : 'critical')

/** @param {readonly Check[]} checks */
export const worstChecksFirst = (checks) =>
  checks.toSorted((a, b) => statuses.indexOf(a.Status) - statuses.indexOf(b.Status))

/**
 * @param {readonly Resident[]} nodes
 * @param {readonly ServiceSummary[]} services
 * @param {readonly Check[]} failing all checks that fail
 * @returns {readonly Cause[]} worst first
 */
export function causesOf(nodes, services, failing) {
  const sick = nodes.filter((node) => statusOf(node) !== 'passing')
  const gone = new Set(sick.filter(({ state }) => state !== alive).map(({ name }) => name))
  const affected = new Map(sick.map(({ name }) => [name, 0]))
  for (const node of services.flatMap(({ Nodes }) => Nodes ?? [])) {
    const count = affected.get(node)
    if (count !== undefined) affected.set(node, count + 1)
  }
  const ofNodes = sick.map((node) =>
    cause('node', node.name, {
      checks: node.checks,
      isGone: gone.has(node.name),
      affected: affected.get(node.name) ?? 0,
    }),
  )
  // Nobody runs the checks on a node that does not respond.
  const current = failing.filter(({ ServiceID, Node }) => ServiceID !== '' && !gone.has(Node))
  const ofServices = [...Map.groupBy(current, ({ ServiceName }) => ServiceName)].map(([name, checks]) => {
    const instances = new Set(checks.map(({ Node, ServiceID }) => `${Node} ${ServiceID}`))
    return cause('service', name, { checks, isGone: false, affected: instances.size })
  })
  const sizes = new Map(services.map(({ Name, InstanceCount }) => [Name, InstanceCount]))
  // A service that has lost its only instance is worse off than one that has lost two of many.
  const share = (/** @type {Cause} */ each) =>
    each.kind === 'node' ? 1 : each.affected / (sizes.get(each.name) ?? each.affected)
  return [...ofNodes, ...ofServices].toSorted(
    (a, b) =>
      statuses.indexOf(a.status) - statuses.indexOf(b.status) ||
      share(b) - share(a) ||
      b.affected - a.affected,
  )
}

/**
 * @param {Cause['kind']} kind
 * @param {string} name
 * @param {Pick<Cause, 'checks' | 'isGone' | 'affected'>} about
 * @returns {Cause}
 */
function cause(kind, name, { checks, isGone, affected }) {
  const status = isGone || worst(countChecks(checks)) === 'critical' ? 'critical' : 'warning'
  return { kind, name, status, isGone, checks: worstChecksFirst(checks), affected }
}

/**
 * Services whose own checks all pass, but not those of a node.
 *
 * @param {readonly ServiceSummary[]} services
 * @param {readonly Cause[]} causes
 */
export function failingOnlyByNode(services, causes) {
  const own = new Set(causes.filter(({ kind }) => kind === 'service').map(({ name }) => name))
  return services.filter((service) => worst(countsOf(service)) !== 'passing' && !own.has(service.Name)).length
}
