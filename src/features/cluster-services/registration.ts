/** Turns a registration into a log command, or refuses it with the reason. Pure. */
import type { HeldCheck } from '../../agent/local/checks/held-check.ts'
import { withOwnIds } from '../../agent/local/checks/own-check-ids.ts'
import { serviceChecksMax } from '../../api/v1/agent-services.ts'
import { failure } from '../../base/failure.ts'
import { reservedFor } from '../../base/rules/check-ids.ts'
import type { AddressGuard } from '../../ports/local-services.ts'
import type { NodeData, ServiceData, ServiceRecord } from '../../state/records.ts'
import { foldCase } from '../../state/topics.ts'
import { checkFault } from './guard.ts'
import { checkOf, checksAskedAs, formatTerms, registeredChecksOf } from './instances.ts'
import {
  checkTable,
  holderOf,
  instanceOf,
  isClusterNode,
  nodeMarker,
  type ChangeCommand,
  type Registration,
  type View,
} from './tables.ts'

/** Each check takes a timer or a socket on a server. */
export const checksMax = 100_000

export interface Asked {
  /** The IP address of the instance's host. */
  readonly host: string
  readonly serviceId: string
  /** Undefined if checks are added to an instance that exists. */
  readonly service: ServiceData | undefined
  readonly checks: readonly HeldCheck[]
  readonly replacesChecks: boolean
}

export interface Rules {
  readonly guard: AddressGuard
  /** Throws unless the caller may change services with this name. */
  readonly requireWrite: (service: string) => void
}

export type RegisterChange = ChangeCommand & { readonly registration: Registration }

export function planRegistration(state: View, asked: Asked, { guard, requireWrite }: Rules): RegisterChange {
  const { serviceId, service } = asked
  for (const check of asked.checks) refuseBadCheck(check, guard)
  const before = instanceOf(state, serviceId)
  const node = nodeFor(state, asked.host, before)
  const stays = before?.node === node.name
  const rivals = rivalsOf(state, asked, node)
  // A service that was written directly to the catalog may have the ID on this node.
  for (const { name } of [...rivals, ...[state.catalog.service(node.name, serviceId) ?? []].flat()])
    requireWrite(name)
  const deleted = new Set([...rivals.map(({ id }) => id), ...(before && !stays ? [serviceId] : [])])
  const checks = withOwnIds(asked.checks, takenIds(state, { node: node.name, serviceId, deleted }))
  const given = new Set(checks.map(({ data }) => data.id))
  const others = (stays ? registeredChecksOf(state, serviceId) : []).filter(({ id }) => !given.has(id))
  refuseTooMany(state, given, asked.replacesChecks ? 0 : others.length)
  return {
    type: 'change-cluster-services',
    holders: [...new Set([serviceId, ...deleted])].map((id) => holderOf(state, id)),
    deletedServices: [...deleted],
    deletedChecks: asked.replacesChecks ? others.map(({ id }) => id) : [],
    registration: {
      node,
      serviceId,
      service,
      checks: checks.map((check) => ({ data: check.data, terms: formatTerms(check) })),
    },
  }
}

/** Removes an instance with its checks, or only one check. */
export function planRemoval(state: View, serviceId: string, checkId?: string): ChangeCommand {
  return {
    type: 'change-cluster-services',
    holders: [holderOf(state, serviceId)],
    deletedServices: checkId === undefined ? [serviceId] : [],
    deletedChecks: checkId === undefined ? [] : [checkId],
    registration: undefined,
  }
}

function refuseBadCheck({ data, action }: HeldCheck, guard: AddressGuard): void {
  const isReserved = reservedFor(data.id) !== undefined
  const fault = isReserved ? 'its ID is reserved; choose another' : action && checkFault(action, guard)
  if (fault)
    throw failure('api.bad-request', { reason: `Invalid check ${JSON.stringify(data.id)}: ${fault}` })
}

/** Some gateways connect to the name of a node, so it is the address, unless an agent or an operator uses that name. */
function nodeFor({ catalog }: View, address: string, before: ServiceRecord | undefined): NodeData {
  const isThere = before && catalog.nodeRecord(before.node)?.address === address
  // Resolvers reject a colon in the target of an SRV record.
  const label = address.replaceAll(':', '-')
  const names = [label, `${label}-services`]
  const name =
    (isThere ? before.node : undefined) ??
    names.find((each) => isClusterNode(catalog.nodeRecord(each))) ??
    names.find((each) => !catalog.nodeRecord(each))
  if (name === undefined) {
    const reason = `the nodes ${names.join(' and ')} belong to others; register with the agent there, or remove one of them`
    throw failure('service.id-taken', { reason })
  }
  return { id: '', name, address, taggedAddresses: undefined, meta: { [nodeMarker]: 'true' } }
}

/** The instances at other addresses that have an ID of this one, and must give way. Throws unless they are critical. */
function rivalsOf(
  state: View,
  { serviceId, service, checks }: Asked,
  node: NodeData,
): readonly ServiceRecord[] {
  const before = instanceOf(state, serviceId)
  // The host name of an instance may get another IP address.
  const hasSameName = !!service?.address && foldCase(before?.address ?? '') === foldCase(service.address)
  const isSame = before?.node === node.name || hasSameName
  const claims =
    before && !isSame ? [{ what: `service ID ${JSON.stringify(serviceId)}`, holder: before }] : []
  for (const { data } of checks.filter(({ action }) => action?.kind === 'ttl')) {
    for (const other of checksAskedAs(state, data.id)) {
      const isRival = other.type === 'ttl' && other.node !== node.name && other.serviceId !== serviceId
      const holder = isRival ? instanceOf(state, other.serviceId) : undefined
      if (holder) claims.push({ what: `check ID ${JSON.stringify(data.id)}`, holder })
    }
  }
  for (const { what, holder } of claims) {
    if (registeredChecksOf(state, holder.id).some(({ status }) => status === 'critical')) continue
    const reason =
      `the ${what} belongs to an instance on ${holder.node}, which is not critical; heartbeats and ` +
      'deregistrations name only the ID, so give each instance its own, or deregister the other first'
    throw failure('service.id-taken', { reason })
  }
  return claims.map(({ holder }) => holder)
}

interface Place {
  readonly node: string
  readonly serviceId: string
  readonly deleted: ReadonlySet<string>
}

/** The checks whose IDs a new one must avoid: all of the cluster, and whatever else is on its node. */
function takenIds(state: View, { node, serviceId, deleted }: Place): Parameters<typeof withOwnIds>[1] {
  const get = (id: string): { readonly serviceId: string } | undefined => {
    const check = checkOf(state, id) ?? state.catalog.check(node, id)
    if (!check || deleted.has(check.serviceId)) return undefined
    return check.serviceId === serviceId ? check : { serviceId: `not ${serviceId}` }
  }
  return { get, has: (id) => get(id) !== undefined }
}

function refuseTooMany(state: View, given: ReadonlySet<string>, keptCount: number): void {
  const rows = state.rows(checkTable)
  const added = [...given].filter((id) => !rows.get(id)).length
  if (added === 0) return
  if (given.size + keptCount > serviceChecksMax) {
    const reason = `the service would have ${given.size + keptCount} checks, but may have at most ${serviceChecksMax}`
    throw failure('api.bad-request', { reason })
  }
  if (rows.size + added > checksMax) {
    const reason = `cluster services have ${rows.size} checks, and may have at most ${checksMax}; run agents on some of the hosts`
    throw failure('api.too-large', { reason })
  }
}
