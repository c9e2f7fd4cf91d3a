/** Writes to the catalog, for nodes without an agent. */
import { gates } from '../../base/format-level.ts'
import type { ApiReply, ApiRequest } from '../../ports/request.ts'
import { badRequest, failure, type RegistryError } from '../../base/failure.ts'
import { exactHeader } from '../../ports/route.ts'
import { levelOf } from '../../state/commands/core-commands.ts'
import type { DeregisterCommand, RegisterCommand } from '../../state/commands/command.ts'
import type { StateReader } from '../../state/reader.ts'
import type { CheckData, ServiceData } from '../../state/records.ts'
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
import { serviceFields, withoutLevel4Fields } from '../../records/service.ts'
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

/** Reads a registration by a Consul agent. */
function readExactRegistration(bytes: Buffer, formatLevel: number): Registration {
  return decodeBody(bytes, (value, at) => ({
    ...readAgentRegistration(value, at),
    asSent: registrationAsSent(value, formatLevel >= gates.serviceFields),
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
    ? readExactRegistration(request.body, state.formatLevel)
    : decodeBody(request.body, readRegistration)
  refuseBadNode(body)
  const { ID, Node, Address, TaggedAddresses, NodeMeta: Meta } = body
  const node = nodeOf({ ID, Node, Address, TaggedAddresses, Meta })
  refuseOtherDatacenter(context, body.Datacenter)
  const { Service: service, Check: single, Checks: several } = body
  if (service && service.Service === '')
    throw refusal('Must provide service name (Service.Service) when service ID is provided')
  if (service) refuseAnyAddress(service, 'api.failed')
  if (service && !isExact) refuseBadPorts(service, 'api.failed')
  const sent = service && serviceOf(service)
  if (sent && !isExact) refuseBadProxy(sent)
  const registration: RegisterCommand = {
    type: 'register',
    node,
    skipNodeUpdate: body.SkipNodeUpdate,
    service: sent && storable(sent, isExact, state.formatLevel),
    checks: (single ? [...several, single] : several).map((check) => checkOfNode(check, node.name)),
  }
  const command = withAsSent(registration, body, state.formatLevel)
  const asked = { ...command, service: sent }
  const results = query.has('results') && permittedResults(rights, state, asked)
  if (!results) requireRegistration(rights, state, asked)
  return writeOnNode(
    context,
    request,
    asSynced(results ? { ...command, checks: results } : command, request, state),
  )
}

/** Without ownership, tags are kept as they are now, and another write in flight may lose its tags. */
function asSynced(command: RegisterCommand, { headers }: ApiRequest, state: StateReader): RegisterCommand {
  const keepsTags = headers[keepTagsHeader] !== undefined
  if (
    headers[ticketHeader] !== undefined &&
    command.type === 'register' &&
    state.formatLevel >= gates.ownership
  )
    return { ...command, byAgent: keepsTags ? 'keep-tags' : 'set-tags' }
  return keepsTags ? withStoredTags(command, state.catalog) : command
}

/** Only client requests name the agent that received them; anti-entropy requests do not. */
function writeOnNode(
  context: RegistryContext,
  request: ApiRequest,
  command: RegisterCommand | DeregisterCommand,
): Promise<ApiReply> {
  const ticket = request.headers[ticketHeader]
  if (ticket !== undefined) {
    const node = typeof command.node === 'string' ? command.node : command.node.name
    const fence = (): void => context.registry.agentSync.requireTicket(node, ticket)
    return write(context, { guard: request.guard, fence }, command)
  }
  if (askingNode(request) === '') return write(context, request, command)
  return notingChanges(context.registry, entriesOf(command), () => write(context, request, command))
}

function entriesOf(command: RegisterCommand | DeregisterCommand): readonly NodeEntry[] {
  if (!('checks' in command)) return [command]
  const node = command.node.name
  const checks = command.checks.map(({ id }) => ({ node, checkId: id }))
  return command.service ? [{ node, serviceId: command.service.id }, ...checks] : checks
}

/**
 * A rejection would keep the service of a Consul agent out of the catalog, so it gets its default port, and no `proxy`, until the format
 * level rises. An agent with named ports repeats the registration, which writes nothing until then.
 */
function storable(service: ServiceData, isExact: boolean, formatLevel: number): ServiceData {
  return isExact && formatLevel < gates.serviceFields ? withoutLevel4Fields(service) : service
}

/** Until the cluster reaches the required format level, Consul agents keep re-registering whatever differs. */
function withAsSent(
  command: RegisterCommand,
  { asSent }: Registration,
  formatLevel: number,
): RegisterCommand {
  if (!asSent || formatLevel < levelOf('register-as-sent')) return command
  const { node, service, checks } = asSent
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
  // The instance must be deregistered even while older servers cannot record the cause.
  if (ending && context.registry.state.formatLevel >= levelOf('deregister-with-cause'))
    return writeOnNode(context, request, { type: 'deregister-with-cause', ...what, ending })
  return writeOnNode(context, request, { type: 'deregister', ...what })
}

/** A caller that repeats a removal must not remove an entry that has reused the ID. */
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
  if (check.Node !== '' && check.Node.toLowerCase() !== node.toLowerCase()) {
    throw refusal(`Node '${check.Node}' for check '${id}' doesn't match register request node '${node}'`)
  }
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
