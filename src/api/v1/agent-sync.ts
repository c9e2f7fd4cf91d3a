/** The endpoints through which an agent fences its sync, and tells the leader what it has. */
import { badRequest, failure } from '../../base/failure.ts'
import { processHeader, ticketHeader } from '../../ports/agent-sync.ts'
import type { ApiReply } from '../../ports/request.ts'
import { decodeBody, flag, list, object, text } from '../../records/decode.ts'
import type { Call } from '../call.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'
import { nodeNameIn } from './catalog-rights.ts'

const lenient = { unknown: 'ignored' } as const
const readTicketRequest = object({ Node: text, ID: text }, lenient)
const readInventory = object(
  { Node: text, ServiceIDs: list(text), CheckIDs: list(text), HasLostData: flag, IsFirst: flag },
  lenient,
)

/** The leader keeps both in memory. */
const identityLengthMax = 1_024

export async function issueTicket(context: RegistryContext, call: Call): Promise<ApiReply> {
  const processSecret = agentHeader(call, processHeader)
  const { Node: node, ID: nodeId } = decodeBody(call.request.body, readTicketRequest)
  if (node === '' || node.length + nodeId.length > identityLengthMax)
    throw badRequest(`Node and ID must have 1 to ${identityLengthMax} characters together`)
  const issued = await context.registry.agentSync.issueTicket(
    { node, nodeId, processSecret },
    mayWrite(context, call, node),
  )
  if (!issued)
    throw failure('access.refused', { reason: `gossip does not know this agent as ${JSON.stringify(node)}` })
  return jsonReply({
    Ticket: issued.ticket,
    Standing: issued.standing,
    IsReplaced: issued.isReplaced,
    Namespaces: issued.namespaces,
  })
}

export async function takeInventory(context: RegistryContext, call: Call): Promise<ApiReply> {
  const used = agentHeader(call, ticketHeader)
  const {
    Node: node,
    ServiceIDs,
    CheckIDs,
    HasLostData,
    IsFirst,
  } = decodeBody(call.request.body, readInventory)
  const inventory = { serviceIds: ServiceIDs, checkIds: CheckIDs, hasLostData: HasLostData, isFirst: IsFirst }
  const { ticket, hasRemoved } = await context.registry.agentSync.takeInventory(
    node,
    used,
    inventory,
    mayWrite(context, call, node),
  )
  return jsonReply({ Ticket: ticket, HasRemoved: hasRemoved })
}

function agentHeader({ request }: Call, name: string): string {
  const value = request.headers[name]
  if (value === undefined) throw failure('api.not-found', { reason: 'only agents use this path' })
  return value
}

function mayWrite({ registry }: RegistryContext, { rights }: Call, node: string): () => boolean {
  return () => rights.allows('node', 'write', nodeNameIn(registry.state, node))
}
