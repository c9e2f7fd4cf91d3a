/**
 * `/v1/catalog/register` and `/v1/catalog/deregister`. They have three kinds of callers:
 *
 * - HTTP clients, usually for nodes without an agent.
 * - The sync of our agents. Its writes carry a *ticket*, by which the leader rejects those that come too
 *   late.
 * - Consul agents. They register again whatever differs from their own records, even an empty list from null,
 *   so their requests are *exact*: the catalog also stores the records as they were sent.
 */
import type { ApiReply, ApiRequest } from '../../ports/request.ts'
import { badRequest, failure, type RegistryError } from '../../base/failure.ts'
import { exactHeader } from '../../ports/route.ts'
import type { DeregisterCommand, RegisterCommand } from '../../state/commands/command.ts'
import type { StateReader } from '../../state/reader.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { CheckData, Labels } from '../../state/records.ts'
import type { Call } from '../call.ts'
import type { QueryString } from '../query-string.ts'
import { jsonReply } from '../replies.ts'
import { registrationAsSent } from '../reading/exact-records.ts'
import { checkBodyFields, checkOf, parseStatus } from '../../consul-json/check.ts'
import {
  decodeBody,
  each,
  flag,
  ignored,
  list,
  object,
  onlyDefault,
  optional,
  text,
  unsupported,
} from '../../records/decode.ts'
import { refuseBadPorts } from '../../consul-json/named-ports.ts'
import { refuseBadProxy } from '../../consul-json/proxy-rules.ts'
import { serviceFields } from '../../records/service.ts'
import type { Type } from '../../records/types.ts'
import { nodeFields, nodeOf } from '../../consul-json/node.ts'
import { refuseAnyAddress, serviceBodyFields, serviceOf } from '../../consul-json/service.ts'
import { uuidFault } from '../../consul-json/uuid.ts'
import { endingOf } from './ending.ts'
import { notingChanges, type NodeEntry } from './foreign-changes.ts'
import { askingNode } from './session.ts'
import { write, type RegistryContext } from '../reading/registry-context.ts'
import { permittedResults, requireDeregistration, requireRegistration } from './catalog-rights.ts'
import { keepTagsHeader, ticketHeader } from '../../ports/agent-sync.ts'
import { withStoredTags } from '../../state/catalog/ownership.ts'

const ownFields = {
  ...each(ignored, 'CreateIndex', 'ModifyIndex'),
  PeerName: unsupported,
  ...each(onlyDefault, 'Namespace', 'Partition'),
}

const readCheck = object(checkBodyFields)

const catalogServiceFields = {
  ...ownFields,
  ...serviceBodyFields,
  ...each(ignored, 'ContentHash', 'Datacenter'),
}

const { Meta: NodeMeta, ...place } = nodeFields

const registrationFields = {
  ...ownFields,
  ...place,
  NodeMeta,
  Datacenter: text,
  SkipNodeUpdate: flag,
  Locality: ignored,
  Service: optional(object(catalogServiceFields)),
  Check: optional(readCheck),
  Checks: list(readCheck),
}

const readRegistration = object(registrationFields)

/** Agents may be newer and send fields that we do not know, and they serve their proxies themselves. */
const lenient = { unknown: 'ignored' } as const
const asGiven =
  <T>({ fromJson }: Type<T>) =>
  (value: unknown) =>
    fromJson(value)
const meshFields = { Proxy: asGiven(serviceFields.proxy.type), Connect: asGiven(serviceFields.connect.type) }
const readAgentCheck = object(checkBodyFields, lenient)
const readAgentRegistration = object(
  {
    ...registrationFields,
    Service: optional(object({ ...catalogServiceFields, ...meshFields }, lenient)),
    Check: optional(readAgentCheck),
    Checks: list(readAgentCheck),
  },
  lenient,
)

/** Reads a registration by a Consul agent. `asSent` has what our records cannot hold. */
function readExactRegistration(bytes: Buffer): Registration {
  return decodeBody(bytes, (value, at) => ({
    ...readAgentRegistration(value, at),
    asSent: registrationAsSent(value),
  }))
}

const readDeregistration = object({
  ...each(text, 'Datacenter', 'Node', 'ServiceID', 'CheckID'),
  Address: ignored,
  PeerName: unsupported,
  ...each(onlyDefault, 'Namespace', 'Partition'),
})

type Registration = ReturnType<typeof readRegistration> & {
  readonly asSent?: ReturnType<typeof registrationAsSent>
}
type CheckBody = ReturnType<typeof readCheck>

export function register(context: RegistryContext, { request, query, rights }: Call): Promise<ApiReply> {
  const isExact = request.headers[exactHeader] !== undefined
  const { state } = context.registry
  const body: Registration = isExact
    ? readExactRegistration(request.body)
    : decodeBody(request.body, readRegistration)
  refuseBadNode(body)
  const { ID, Node, Address, TaggedAddresses } = body
  const Meta = body.NodeMeta ?? (body.SkipNodeUpdate ? undefined : monitoredMeta(state, body))
  const node = nodeOf({ ID, Node, Address, TaggedAddresses, Meta })
  refuseOtherDatacenter(context, body.Datacenter)
  const { Service: service, Check: single, Checks: several } = body
  if (service && service.Service === '')
    throw refusal('Must provide service name (Service.Service) when service ID is provided')
  if (service) refuseAnyAddress(service, 'api.failed')
  // A Consul agent has accepted the service already. Rejecting its ports or proxy here would only keep a
  // running service out of the catalog.
  if (service && !isExact) refuseBadPorts(service, 'api.failed')
  const sent = service && serviceOf(service)
  if (sent && !isExact) refuseBadProxy(sent)
  const registration: RegisterCommand = {
    type: 'register',
    node,
    skipNodeUpdate: body.SkipNodeUpdate,
    service: sent,
    checks: (single ? [...several, single] : several).map((check) => checkOfNode(check, node.name)),
  }
  const command = withAsSent(registration, body)
  // A service's token can expire while it runs, and its health would then stand still. With `?results`, its
  // agent may update just the results, with write permission on the node.
  const results = query.has('results') && permittedResults(rights, state, command)
  if (!results) requireRegistration(rights, state, command)
  return writeOnNode(
    context,
    request,
    asSynced(results ? { ...command, checks: results } : command, request, state),
  )
}

/**
 * In Consul, a registration without `NodeMeta` removes the node's metadata. But that is what tells the servers, or
 * consul-esm, to run the checks of an external node. Adding a second service would freeze the health of the first.
 * The pairs that mark such a node are a setting, so a check with a target counts as a sign too.
 */
function monitoredMeta(state: StateReader, { Node, Check, Checks }: Registration): Labels | undefined {
  const meta = state.catalog.nodeRecord(Node)?.meta
  if (!meta || state.catalog.check(Node, serfHealth)) return undefined
  if (meta['external-node'] === 'true') return meta
  const given = (Check ? [...Checks, Check] : Checks).map((check) => checkOfNode(check, Node))
  return [...given, ...state.registeredChecks(Node).run().value].some(hasTarget) ? meta : undefined
}

const hasTarget = ({ definition }: CheckData): boolean =>
  ['HTTP', 'TCP', 'UDP', 'GRPC', 'H2PING'].some((kind) => definition[kind])

/**
 * Adds what an agent's sync asks for. `byAgent` marks the entries as owned by that agent.
 *
 * With `EnableTagOverride`, a tool may have changed the tags since the agent last read them, so the agent
 * asks to keep those of the catalog. `keep-tags` does that when the log entry is applied. Without a ticket,
 * they can only be copied from the catalog now. If a tool's write is then in the log but not yet applied,
 * this command follows it and puts the old tags back.
 */
function asSynced(command: RegisterCommand, { headers }: ApiRequest, state: StateReader): RegisterCommand {
  const keepsTags = headers[keepTagsHeader] !== undefined
  const isFromSync = headers[ticketHeader] !== undefined
  if (isFromSync && command.type === 'register')
    return { ...command, byAgent: keepsTags ? 'keep-tags' : 'set-tags' }
  return keepsTags ? withStoredTags(command, state.catalog) : command
}

function writeOnNode(
  context: RegistryContext,
  request: ApiRequest,
  command: RegisterCommand | DeregisterCommand,
): Promise<ApiReply> {
  const ticket = request.headers[ticketHeader]
  if (ticket !== undefined) {
    const node = typeof command.node === 'string' ? command.node : command.node.name
    // Checked at the moment of the proposal, because the ticket can become void while the write waits.
    const fence = (): void => context.registry.agentSync.requireTicket(node, ticket)
    return write(context, { guard: request.guard, fence }, command)
  }
  // If an HTTP client changes or removes an existing entry of an agent's node, that agent is told, so that it
  // corrects the entry. Its own sync must not trigger that. Only client requests name the agent that received
  // them.
  const isFromClient = askingNode(request) !== ''
  if (!isFromClient) return write(context, request, command)
  return notingChanges(context.registry, entriesOf(command), () => write(context, request, command))
}

function entriesOf(command: RegisterCommand | DeregisterCommand): readonly NodeEntry[] {
  // A deregistration names its one entry itself.
  if (!('checks' in command)) return [command]
  const node = command.node.name
  const checks = command.checks.map(({ id }) => ({ node, checkId: id }))
  return command.service ? [{ node, serviceId: command.service.id }, ...checks] : checks
}

/** Attaches what a Consul agent needs to find its records unchanged. */
function withAsSent(command: RegisterCommand, { asSent }: Registration): RegisterCommand {
  if (!asSent) return command
  const { node, service, checks } = asSent
  // Our records hold everything that was sent, so the plain command will do.
  if ([node, service, ...checks].every((text) => text === undefined)) return command
  return {
    ...command,
    type: 'register-as-sent',
    node: withText(command.node, node),
    service: command.service && withText(command.service, service),
    checks: command.checks.map((check, at) => withText(check, checks[at])),
  }
}

function withText<T extends object>(record: T, asSent: string | undefined): T {
  return asSent === undefined ? record : { ...record, asSent }
}

export function deregister(context: RegistryContext, { request, query, rights }: Call): Promise<ApiReply> {
  const body = decodeBody(request.body, readDeregistration)
  if (body.Node === '') throw refusal('Must provide node')
  refuseOtherDatacenter(context, body.Datacenter)
  const what = { node: body.Node, serviceId: body.ServiceID, checkId: body.CheckID }
  requireDeregistration(rights, context.registry.state, what)
  const ending = endingOf(query, what.serviceId)
  if (isCreatedLater(context.registry.state, what, query)) return Promise.resolve(jsonReply(false))
  if (ending) return writeOnNode(context, request, { type: 'deregister-with-cause', ...what, ending })
  return writeOnNode(context, request, { type: 'deregister', ...what })
}

/**
 * A caller that repeats a removal must not remove a newer entry that has reused the ID. So it can pass
 * `?max-create-index`, which applies to one service or check, not to a whole node.
 */
function isCreatedLater(
  { catalog }: StateReader,
  { node, serviceId, checkId }: Omit<DeregisterCommand, 'type'>,
  query: QueryString,
): boolean {
  const indexMax = query.first('max-create-index')
  if (indexMax === undefined) return false
  if (!/^\d+$/.test(indexMax) || (serviceId === '' && checkId === ''))
    throw badRequest(
      `invalid max-create-index ${JSON.stringify(indexMax)}; give a whole number, and a ServiceID or CheckID`,
    )
  const entry = serviceId === '' ? catalog.check(node, checkId) : catalog.service(node, serviceId)
  return entry !== undefined && entry.createIndex > Number(indexMax)
}

function refuseBadNode({ ID, Node, Address, SkipNodeUpdate }: Registration): void {
  if (Node === '') throw refusal('Must provide node')
  if (Address === '' && !SkipNodeUpdate) throw refusal('Must provide address if SkipNodeUpdate is not set')
  const badId = ID === '' ? undefined : uuidFault(ID)
  if (badId) throw refusal(`Bad node ID: ${badId}`)
}

export function checkOfNode(check: Omit<CheckBody, 'ModifyIndex'>, node: string): CheckData {
  const id = check.CheckID || check.Name
  if (id === '') throw refusal(`Must provide a CheckID or Name for the check on node ${JSON.stringify(node)}`)
  // A check need not repeat its node. The catalog compares node names without case.
  if (check.Node !== '' && check.Node.toLowerCase() !== node.toLowerCase()) {
    throw refusal(`Node '${check.Node}' for check '${id}' doesn't match register request node '${node}'`)
  }
  if (check.Type === 'session') {
    const reason = `Check '${id}' has the type "session", which is not supported: no session would change its status. Use a TTL check instead`
    throw failure('api.bad-request', { reason })
  }
  // A check without a status starts as critical.
  if (check.Status !== '' && !parseStatus(check.Status)) {
    const status = JSON.stringify(check.Status)
    throw refusal(`Invalid check status ${status}: must be passing, warning or critical`)
  }
  return checkOf(check)
}

function refuseOtherDatacenter({ registry }: RegistryContext, datacenter: string): void {
  if (datacenter !== '' && datacenter !== registry.datacenter) throw failure('dc.unknown')
}

/** Consul returns status 500 for these errors, and clients rely on it. */
function refusal(reason: string): RegistryError {
  return failure('api.failed', { reason })
}
