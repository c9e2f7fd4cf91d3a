/** The conditions of agents: one group for each code, however many nodes have it. Pure. */

/**
 * @import { ConditionRow } from '../answers.d.ts'
 *
 * @typedef {object} ConditionGroup
 * @property {string} code
 * @property {'action' | 'notice'} severity
 * @property {readonly string[]} nodes the affected nodes, as far as the agent names them
 * @property {number} count of all affected nodes
 * @property {readonly string[]} servers those of `nodes` that are servers
 * @property {readonly { node: string | undefined, text: string }[]} messages without `node`, it is about several
 */

/** Every server reports this condition about other nodes. */
const outdated = 'health-outdated'
/** With these conditions, the catalog no longer reflects a node's checks. */
const freezing = new Set([outdated, 'catalog-refuses'])

/** @param {ConditionGroup} group */
export const needsAction = ({ severity }) => severity === 'action'

/** A failing watch does not indicate a problem with its server. @param {ConditionGroup} group */
export const isOfNotifications = ({ code }) => code.startsWith('notifications-')

/** @param {ConditionGroup} group */
export const freezesHealth = ({ code }) => freezing.has(code)

/** Whether the condition affects the services on its nodes. @param {ConditionGroup} group */
export const isOfInstances = ({ code }) => freezing.has(code) || /^(?:docker|proxy|mesh-leaf)-/.test(code)

/** @param {{ Nodes?: readonly string[] | null | undefined }} subject a service or node @param {ReadonlySet<string>} nodes */
export const isOnAny = ({ Nodes }, nodes) => (Nodes ?? []).some((node) => nodes.has(node))

/** The nodes whose health may be out of date. @param {readonly ConditionGroup[]} groups */
export const outdatedNodes = (groups) => new Set(groups.filter(freezesHealth).flatMap(({ nodes }) => nodes))

/**
 * A new leader has not heard from all client agents yet, so a code that is missing from an incomplete response has not cleared.
 *
 * @param {readonly ConditionRow[]} rows @param {readonly ConditionRow[]} earlier @returns {readonly ConditionRow[]}
 */
export function withEarlierOfClients(rows, earlier) {
  const codes = new Set(rows.filter(({ Role }) => Role === 'client').map(({ Code }) => Code))
  return [...rows, ...earlier.filter(({ Role, Code }) => Role === 'client' && !codes.has(Code))]
}

/** Groups that need action come first. @param {readonly ConditionRow[]} rows @returns {readonly ConditionGroup[]} */
export function groupConditions(rows) {
  const groups = [...Map.groupBy(rows, ({ Code }) => Code)].map(([code, alike]) => groupOf(code, alike))
  return groups.sort((a, b) => a.severity.localeCompare(b.severity) || a.code.localeCompare(b.code))
}

/** @param {string} code @param {readonly ConditionRow[]} rows @returns {ConditionGroup} */
function groupOf(code, rows) {
  const severity = rows[0]?.Severity ?? 'action'
  if (code === outdated) {
    const nodes = [...new Set(rows.flatMap(({ Affected = [] }) => Affected))]
    // Only the leader knows about rejected tokens.
    const [fullest] = rows.toSorted((a, b) => b.Message.length - a.Message.length)
    const messages = [{ node: undefined, text: fullest?.Message ?? '' }]
    return { code, severity, nodes, count: nodes.length, servers: [], messages }
  }
  const nodes = [...new Set(rows.flatMap(({ Node, Nodes = [Node] }) => Nodes))]
  const unnamed = rows.reduce((sum, { Node, Nodes = [Node], Count = 1 }) => sum + Count - Nodes.length, 0)
  const servers = rows.filter(({ Role }) => Role !== 'client').map(({ Node }) => Node)
  const messages = rows.map(({ Node, Message }) => ({ node: Node, text: Message }))
  return { code, severity, nodes, count: nodes.length + unnamed, servers, messages }
}

/**
 * The groups that affect these nodes.
 * @param {readonly ConditionGroup[]} groups
 * @param {readonly string[]} names
 * @returns {readonly ConditionGroup[]}
 */
export function concerning(groups, names) {
  const wanted = new Set(names.map((name) => name.toLowerCase()))
  const isWanted = (/** @type {string} */ name) => wanted.has(name.toLowerCase())
  return groups.flatMap((group) => {
    const nodes = group.nodes.filter(isWanted)
    const messages = group.messages.filter(({ node }) => node === undefined || isWanted(node))
    return nodes.length === 0 ? [] : { ...group, nodes, count: nodes.length, messages }
  })
}
