/** The permissions needed to change the catalog. All functions throw `access.denied`. */
import { failure } from '../../base/failure.ts'
import { isOwnMaintenance, reservedFor } from '../../domain/check-ids.ts'
import { proxyKind } from '../../records/proxy.ts'
import type { CheckData, NodeData, ServiceData } from '../../state/records.ts'
import type { StateReader } from '../../state/reader.ts'
import { sameContent } from '../../state/tables/same-content.ts'
import type { Rights } from '../rights.ts'

interface Registration {
  readonly node: NodeData
  readonly skipNodeUpdate: boolean
  readonly service: ServiceData | undefined
  readonly checks: readonly CheckData[]
}

/** A token for one service may register it on an existing node, if that does not change the node. */
export function requireRegistration(rights: Rights, state: StateReader, asked: Registration): void {
  if (!rights.authorizer) return
  const { node, skipNodeUpdate, service, checks } = asked
  const place = state.catalog.nodeRecord(node.name)
  if (!place || (!skipNodeUpdate && !isUnchanged(node, place))) requireNode(rights, state, node)
  const services = servicesOn(state, node.name, service ? [service] : [])
  if (service) requireService(rights, services, service)
  for (const check of checks) requireCheck(rights, state, { node: node.name, services, check })
}

/**
 * Returns the checks to store if the write only reports results or starts maintenance, on a node that the token may write (and could therefore
 * empty). This lets an agent keep a service's health current after the registration's token has expired.
 */
export function permittedResults(
  rights: Rights,
  state: StateReader,
  asked: Registration,
): readonly CheckData[] | undefined {
  const { node, skipNodeUpdate, service, checks } = asked
  const results = checks.flatMap((check) => resultOf(state, node.name, check) ?? [])
  const areResults = skipNodeUpdate && !service && checks.length > 0 && results.length === checks.length
  return areResults && rights.allows('node', 'write', nodeNameIn(state, node.name)) ? results : undefined
}

/** An agent that may not read a check cannot repeat its stored fields, so only the status and the output are taken from the request. */
function resultOf({ catalog }: StateReader, node: string, sent: CheckData): CheckData | undefined {
  const { id, serviceId, status, output } = sent
  const before = catalog.check(node, id)
  if ((before ?? sent).type === 'maintenance' && status !== 'critical') return undefined
  if (!before) {
    const isPlain = sent.type === 'maintenance' && sameContent(sent.definition, {})
    return isOwnMaintenance(sent) && isPlain && catalog.service(node, serviceId) ? sent : undefined
  }
  const stored = Object.keys(sent).map((key) => [key, before[key as keyof CheckData]] as const)
  return before.serviceId === serviceId
    ? { ...sent, ...Object.fromEntries(stored), status, output }
    : undefined
}

function isUnchanged(
  { id, name, address, taggedAddresses, meta, asSent }: NodeData,
  node: NodeData,
): boolean {
  return (
    id === node.id &&
    name === node.name &&
    address === node.address &&
    sameContent(taggedAddresses ?? {}, node.taggedAddresses ?? {}) &&
    sameContent(meta ?? {}, node.meta ?? {}) &&
    // Only Consul agents can send it.
    (asSent === undefined || asSent === node.asSent)
  )
}

/** The catalog ignores the case of a node's name, but rules do not. They apply to the name in the catalog. */
export function nodeNameIn(state: StateReader, name: string): string {
  return state.catalog.nodeRecord(name)?.name ?? name
}

/** A node with the ID of another one replaces it. */
export function requireNode(
  rights: Rights,
  state: StateReader,
  { id, name }: Pick<NodeData, 'id' | 'name'>,
): void {
  rights.require('node', 'write', name)
  rights.require('node', 'write', nodeNameIn(state, name))
  const before = state.catalog.nodeById(id)
  if (before) rights.require('node', 'write', before.name)
}

type Service = Pick<ServiceData, 'id' | 'name' | 'kind' | 'proxy'>

/** Returns the services of a node that have this ID, before or after the write. */
type ServicesById = (id: string) => readonly Service[]

/** `added`: the services that the same write registers on the node. */
export function servicesOn(state: StateReader, node: string, added: readonly Service[]): ServicesById {
  return (id) => {
    const stored = state.catalog.service(node, id)
    return [...(stored ? [stored] : []), ...added.filter((service) => service.id === id)]
  }
}

/** An entry replaces the one with the same ID, whatever its name. */
export function requireService(rights: Rights, services: ServicesById, service: Service): void {
  requireOwnNames(rights, service)
  for (const other of services(service.id)) rights.require('service', 'write', other.name)
}

/** A proxy receives the connections to its destination, so it needs the permission of that service too. */
export function requireOwnNames(rights: Rights, { name, kind, proxy }: Service): void {
  rights.require('service', 'write', name)
  if (kind === proxyKind && proxy?.destinationServiceName)
    rights.require('service', 'write', proxy.destinationServiceName)
}

export interface CheckOnNode {
  readonly node: string
  readonly services: ServicesById
  readonly check: Pick<CheckData, 'id' | 'serviceId'>
}

/** As with services, a check replaces the one with the same ID. */
export function requireCheck(
  rights: Rights,
  state: StateReader,
  { node, services, check }: CheckOnNode,
): void {
  const before = state.catalog.check(node, check.id)
  for (const { id, serviceId } of before ? [before, check] : [check]) {
    const owners = services(serviceId)
    if (serviceId !== '' && owners.length === 0) {
      throw failure('api.failed', { reason: `Unknown service ID '${serviceId}' for check ID '${id}'` })
    }
    if (serviceId === '') rights.require('node', 'write', nodeNameIn(state, node))
    for (const { name } of owners) rights.require('service', 'write', name)
  }
  const reserved = reservedFor(check.id)
  if (reserved === undefined || before) return
  const owners = reserved === '' ? [] : services(reserved)
  if (owners.length === 0) rights.require('node', 'write', nodeNameIn(state, node))
  for (const { name } of owners) rights.require('service', 'write', name)
}

interface Deregistration {
  readonly node: string
  /** Empty, here and below, if it does not apply. */
  readonly serviceId: string
  readonly checkId: string
}

/**
 * Permission to write the node allows removing everything on it, so that an agent can remove services whose tokens were
 * deleted.
 */
export function requireDeregistration(rights: Rights, state: StateReader, asked: Deregistration): void {
  const { serviceId, checkId } = asked
  const node = nodeNameIn(state, asked.node)
  if (rights.allows('node', 'write', node)) return
  if (serviceId === '' && checkId === '') throw rights.refusal('node', 'write', node)
  if (serviceId !== '') {
    const service = state.catalog.service(node, serviceId)
    if (!service) throw failure('api.failed', { reason: `Unknown service ID '${serviceId}'` })
    return rights.require('service', 'write', service.name)
  }
  const check = state.catalog.check(node, checkId)
  if (!check) throw failure('api.failed', { reason: `Unknown check ID '${checkId}'` })
  requireCheck(rights, state, { node, services: servicesOn(state, node, []), check })
}
