/** The conditions of agents: one group for each code, however many nodes have it. Pure. */
import type { Condition } from '../../sdk/src/gen/api.ts'

export interface ConditionGroup {
  readonly code: string
  readonly severity: Condition['Severity']
  /** The affected nodes, as far as the agent names them. */
  readonly nodes: readonly string[]
  /** Of all affected nodes. */
  readonly count: number
  /** Those of `nodes` that are servers. */
  readonly servers: readonly string[]
  /** The affected peerings, if the user may list them. */
  readonly peers?: readonly { name: string; namespace: string | undefined }[]
  /** A message without `node` is about several. */
  readonly messages: readonly { node: string | undefined; text: string }[]
}

/** Every server reports this condition about other nodes. */
const outdated = 'health-outdated'
/** With these conditions, the catalog no longer reflects a node's checks. */
const freezing = new Set([outdated, 'catalog-refuses'])

export const needsAction = ({ severity }: ConditionGroup): boolean => severity === 'action'

/** A failing watch does not indicate a problem with its server. */
export const isOfNotifications = ({ code }: ConditionGroup): boolean => code.startsWith('notifications-')

/** The leader reports these, but they say nothing about that server. */
export const isOfPeerings = ({ code }: Pick<ConditionGroup, 'code'>): boolean =>
  /^(?:peering-(?:down|incomplete)$|shared-name-)/.test(code)

export const freezesHealth = ({ code }: ConditionGroup): boolean => freezing.has(code)

/** Whether the condition affects the services on its nodes. */
export const isOfInstances = ({ code }: ConditionGroup): boolean =>
  freezing.has(code) || /^(?:docker|proxy|mesh-leaf)-/.test(code)

/** @param subject a service or node */
export const isOnAny = (
  { Nodes }: { Nodes?: readonly string[] | null | undefined },
  nodes: ReadonlySet<string>,
): boolean => (Nodes ?? []).some((node) => nodes.has(node))

/** The nodes whose health may be out of date. */
export const outdatedNodes = (groups: readonly ConditionGroup[]): ReadonlySet<string> =>
  new Set(groups.filter(freezesHealth).flatMap(({ nodes }) => nodes))

/** A new leader has not heard from all client agents yet, so a code that is missing from an incomplete response has not cleared. */
export function withEarlierOfClients(
  rows: readonly Condition[],
  earlier: readonly Condition[],
): readonly Condition[] {
  const codes = new Set(rows.filter(({ Role }) => Role === 'client').map(({ Code }) => Code))
  return [...rows, ...earlier.filter(({ Role, Code }) => Role === 'client' && !codes.has(Code))]
}

/** Groups that need action come first. */
export function groupConditions(rows: readonly Condition[]): readonly ConditionGroup[] {
  const groups = [...Map.groupBy(rows, ({ Code }) => Code)].map(([code, alike]) => groupOf(code, alike))
  return groups.sort((a, b) => a.severity.localeCompare(b.severity) || a.code.localeCompare(b.code))
}

function groupOf(code: string, rows: readonly Condition[]): ConditionGroup {
  const severity = rows[0]?.Severity ?? 'action'
  if (code === outdated) {
    const nodes = [...new Set(rows.flatMap(({ Affected = [] }) => Affected))]
    // Only the leader knows about rejected tokens.
    const [fullest] = rows.toSorted((a, b) => b.Message.length - a.Message.length)
    const messages = [{ node: undefined, text: fullest?.Message ?? '' }]
    return { code, severity, nodes, count: nodes.length, servers: [], messages }
  }
  if (isOfPeerings({ code })) {
    const peers = rows.flatMap(({ Peer: name, Namespace: namespace }) => (name ? { name, namespace } : []))
    const messages = rows.map(({ Message }) => ({ node: undefined, text: Message }))
    return { code, severity, nodes: [], count: 0, servers: [], peers, messages }
  }
  const nodes = [...new Set(rows.flatMap(({ Nodes }) => Nodes))]
  const unnamed = rows.reduce((sum, { Nodes, Count }) => sum + Count - Nodes.length, 0)
  const servers = rows.filter(({ Role }) => Role !== 'client').map(({ Node }) => Node)
  const messages = rows.map(({ Node, Message }) => ({ node: Node, text: Message }))
  return { code, severity, nodes, count: nodes.length + unnamed, servers, messages }
}

/** The groups that affect these nodes. */
export function concerning(
  groups: readonly ConditionGroup[],
  names: readonly string[],
): readonly ConditionGroup[] {
  const wanted = new Set(names.map((name) => name.toLowerCase()))
  const isWanted = (name: string) => wanted.has(name.toLowerCase())
  return groups.flatMap((group) => {
    const nodes = group.nodes.filter(isWanted)
    const messages = group.messages.filter(({ node }) => node === undefined || isWanted(node))
    return nodes.length === 0 ? [] : { ...group, nodes, count: nodes.length, messages }
  })
}
