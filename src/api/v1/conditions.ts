/** Only in Proconsul: what is wrong with the agents. For servers it works without a leader, when it is needed most. */
import { decodeReport, reporterOf } from '../../ports/condition-report.ts'
import { conditionTable, type ConditionKind, type Severity } from '../../domain/condition-table.ts'
import { failure } from '../../base/failure.ts'
import type { ConditionGroup, NodeCondition } from '../../ports/conditions.ts'
import { apiRequest, type ApiReply } from '../../ports/request.ts'
import type { Call } from '../call.ts'
import { refuseForeign } from '../reading/read-options.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { emptyReply, jsonReply } from '../replies.ts'
import { tokenHeaders, type Rights } from '../rights.ts'

/** One condition of one server, or of all client agents that have it. `Node` and `Message` are those of the first. */
interface Row {
  readonly Node: string
  readonly Code: string
  readonly Message: string
  readonly Severity: Severity
  readonly Role: 'server' | 'client'
  readonly Count: number
  readonly Nodes: readonly string[]
  readonly Affected?: readonly string[]
  readonly Peer?: string
  /** Only with `Peer`, and absent in `default`. */
  readonly Namespace?: string
}

/** A row, unless the token may see none of its nodes. */
interface Shown {
  readonly row?: Row
  readonly headers: ApiReply['headers']
}

const incomplete = 'X-Proconsul-Incomplete'
const namesMax = 100
/** The limit is high because the UI's service page needs all affected entries. */
const affectedMax = 5_000

/** Omits servers that do not respond. With `local`, rows about client agents need `clients` too. */
export async function listConditions(
  { registry }: RegistryContext,
  { request, query, rights }: Call,
): Promise<ApiReply> {
  refuseForeign(request, registry.datacenter)
  const groups = query.has('local') && !query.has('clients') ? [] : registry.reportedConditions.groups()
  const node = query.first('node')?.toLowerCase()
  const isWanted = (name: string): boolean => !node || name.toLowerCase() === node
  const own = [
    ...registry
      .conditions()
      .flatMap((condition) => (condition.peers ? ofPeers : ofServer)(condition, rights)),
    ...groups.map((group) =>
      ofClients({ ...group, nodes: group.nodes.filter((each) => isWanted(each.node)) }, rights),
    ),
  ]
  const only = node ? `&node=${encodeURIComponent(node)}` : ''
  const asked = {
    ...apiRequest('GET', `${request.path}?local&clients${only}`),
    headers: tokenHeaders(request),
  }
  const replies = query.has('local') ? [] : await registry.fromOtherServers(asked)
  const answers = replies.filter(({ status }) => status === 200)
  const others = answers.flatMap(({ body }) => JSON.parse(body.toString()) as Row[])
  const rows = [...own.flatMap(({ row }) => row ?? []), ...others]
    .filter(({ Nodes, Affected = [] }) => [...Nodes, ...Affected].some(isWanted))
    .toSorted((a, b) => a.Node.localeCompare(b.Node))
  const omits = ({ headers }: Pick<ApiReply, 'headers'>): boolean =>
    Object.keys(rights.omissionHeader).some((name) => name in headers)
  const isComplete =
    registry.reportedConditions.isComplete() || answers.some(({ headers }) => !headers[incomplete])
  return jsonReply(rows, 200, {
    ...([...own, ...answers].some(omits) && rights.omissionHeader),
    ...(!isComplete && { [incomplete]: 'true' }),
  })
}

function ofServer({ node, code, message, affected }: NodeCondition, rights: Rights): Required<Shown> {
  const { rows, headers } = rights.shown(affected ?? [], (name) => ({
    resource: 'node',
    access: 'read',
    name,
  }))
  const kinds: Readonly<Record<string, ConditionKind>> = conditionTable
  const row: Row = {
    Node: node,
    Code: code,
    Message: message,
    Severity: kinds[code]?.severity ?? 'action',
    Role: 'server',
    Count: 1,
    Nodes: [node],
  }
  return { row: affected ? { ...row, Affected: rows.slice(0, affectedMax) } : row, headers }
}

/** One row for each peering. A token that may not list peerings learns only the code. */
function ofPeers({ node, code, peers = [] }: NodeCondition, rights: Rights): readonly Shown[] {
  const { row } = ofServer({ node, code, message: `${code}; details need peering:read` }, rights)
  if (!rights.allows('peering', 'read')) return [{ row, headers: rights.omissionHeader }]
  return peers.map(({ peer, namespace, message }) => ({
    row: { ...row, Message: message, Peer: peer, ...(namespace && { Namespace: namespace }) },
    headers: {},
  }))
}

/** A message may name services and files, so it requires the same permission as on the agent itself. */
function ofClients({ code, severity, nodes }: ConditionGroup, rights: Rights): Shown {
  const clients = nodes.filter(({ isServer }) => !isServer)
  const { rows, headers } = rights.shown(clients, ({ node }) => ({
    resource: 'node',
    access: 'read',
    name: node,
  }))
  const [first] = rows
  if (!first) return { headers }
  const row: Row = {
    Node: first.node,
    Code: code,
    Message: rights.allows('agent', 'read', first.node) ? first.message : `${code}; details need agent:read`,
    Severity: severity,
    Role: 'client',
    Count: rows.length,
    Nodes: rows.slice(0, namesMax).map(({ node }) => node),
  }
  return { row, headers }
}

export function takeConditionReport({ registry }: RegistryContext, { request }: Call): ApiReply {
  const reporter = reporterOf(request)
  if (!reporter) throw failure('access.refused', { reason: 'only agents report conditions' })
  registry.reportedConditions.accept(reporter, decodeReport(request.body))
  return emptyReply
}
