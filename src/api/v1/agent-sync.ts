/** The endpoints through which an agent fences its sync, and tells the leader what it has. */
import { badRequest, failure } from '../../base/failure.ts'
import { processHeader, readTargetsOf, ticketHeader } from '../../ports/agent-sync.ts'
import { apiRequest, isPartial, type ApiReply } from '../../ports/request.ts'
import { omissionsHeader } from '../../ports/route.ts'
import { decodeBody, flag, list, object, text } from '../../records/decode.ts'
import type { Call } from '../call.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'
import { nodeNameIn } from './catalog-rights.ts'

const lenient = { unknown: 'ignored' } as const
const readTicketRequest = object({ Node: text, ID: text, IsStart: flag, WantsReads: flag }, lenient)
const readInventory = object(
  { Node: text, ServiceIDs: list(text), CheckIDs: list(text), UnconfirmedIDs: list(text), HasLostData: flag },
  lenient,
)

/** The leader keeps both in memory. */
const identityLengthMax = 1_024
/** A larger node is read with requests of its own, which followers can answer. */
const entriesReadMax = 256

export async function issueTicket(context: RegistryContext, call: Call): Promise<ApiReply> {
  const processSecret = agentHeader(call, processHeader)
  const { Node: node, ID: nodeId, IsStart, WantsReads } = decodeBody(call.request.body, readTicketRequest)
  if (node === '' || node.length + nodeId.length > identityLengthMax)
    throw badRequest(`Node and ID must have 1 to ${identityLengthMax} characters together`)
  const issued = await context.registry.agentSync.issueTicket(
    { node, nodeId, processSecret, isStart: IsStart },
    mayWrite(context, call, node),
  )
  if (!issued)
    throw failure('access.refused', { reason: `gossip does not know this agent as ${JSON.stringify(node)}` })
  return jsonReply({
    Ticket: issued.ticket,
    Standing: issued.standing,
    IsReplaced: issued.isReplaced,
    Namespaces: issued.namespaces,
    Reads: WantsReads ? await readsOf(context, call, node) : undefined,
  })
}

/**
 * Answers the reads that follow a ticket, with the permissions that they would have had. They need no barrier,
 * because the ticket has just passed one. Undefined if either is refused: the agent then asks, and learns why.
 */
async function readsOf(
  { registry, dispatch }: RegistryContext,
  { request }: Call,
  node: string,
): Promise<{ Services: string; Checks: string; IsPartial: boolean } | undefined> {
  const { state } = registry
  const entries =
    (state.registeredNode(node).run().value?.services.length ?? 0) +
    state.registeredChecks(node).run().value.length
  if (entries > entriesReadMax) return undefined
  const headers = { ...request.headers, [omissionsHeader]: '1' }
  const read = (target: string): Promise<ApiReply> =>
    dispatch({ ...apiRequest('GET', `${target}&stale&max_stale`), namespace: request.namespace, headers })
  const [servicesTarget, checksTarget] = readTargetsOf(node)
  const [services, checks] = await Promise.all([read(servicesTarget), read(checksTarget)])
  if (services.status !== 200 || checks.status !== 200) return undefined
  return {
    Services: services.body.toString(),
    Checks: checks.body.toString(),
    IsPartial: isPartial(services) || isPartial(checks),
  }
}

export async function takeInventory(context: RegistryContext, call: Call): Promise<ApiReply> {
  const used = agentHeader(call, ticketHeader)
  const { Node: node, ...body } = decodeBody(call.request.body, readInventory)
  const inventory = {
    serviceIds: body.ServiceIDs,
    checkIds: body.CheckIDs,
    unconfirmedIds: body.UnconfirmedIDs,
    hasLostData: body.HasLostData,
  }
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
