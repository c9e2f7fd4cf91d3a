/** Turns a registration into a log command, or rejects it with a reason. Pure. */
import type { HeldCheck } from '../../agent/local/checks/held-check.ts'
import { askedId, withOwnIds } from '../../agent/local/checks/own-check-ids.ts'
import { serviceChecksMax } from '../../api/v1/agent-services.ts'
import { failure } from '../../base/failure.ts'
import { reservedFor } from '../../domain/check-ids.ts'
import type { AddressGuard } from '../../ports/local-services.ts'
import type { CheckRecord, NodeData, ServiceData, ServiceRecord } from '../../state/records.ts'
import { foldCase } from '../../state/topics.ts'
import { formerOwnerOf, formerSharersOf } from './claims.ts'
import { checkFault } from './guard.ts'
import { checkOf, checksAskedAs, formatTerms, registeredChecksOf } from './instances.ts'
import {
  checkTable,
  clusterNode,
  formerKey,
  formerTable,
  holderOf,
  instanceOf,
  instanceTable,
  isClusterNode,
  nodeNamesOf,
  type ChangeCommand,
  type Former,
  type RegisterChange,
  type View,
} from './tables.ts'

/** Each check takes a timer or a socket on a server. */
export const checksMax = 100_000

export interface RegistrationContext {
  /** The IP address of the instance's host. */
  readonly host: string
  /** Where the request came from; empty if that is unknown. */
  readonly caller: string
  readonly serviceId: string
  /** Undefined when checks are added to an existing instance. */
  readonly service: ServiceData | undefined
  readonly checks: readonly HeldCheck[]
  readonly replacesChecks: boolean
}

export interface Rules {
  readonly guard: AddressGuard
  /** Throws unless the caller may change services with this name. */
  readonly requireWrite: (service: string) => void
  /** How many checks the cluster may have after a registration of this service, beyond `checksMax`. */
  readonly checksMaxFor: (service: string, added: number) => number
  /** Whether a critical check is new and has not had time to pass yet. */
  readonly isStarting: (check: CheckRecord) => boolean
}

export function planRegistration(state: View, asked: RegistrationContext, rules: Rules): RegisterChange {
  const { guard, requireWrite } = rules
  const { serviceId, service } = asked
  for (const check of asked.checks) refuseBadCheck(check, guard)
  const before = instanceOf(state, serviceId)
  const node = nodeFor(state, asked.host, before)
  const stays = before?.node === node.name
  const rivals = rivalsOf(state, asked, node, rules)
  // A service that was written directly to the catalog may have the ID on this node.
  for (const { name } of [...rivals, ...[state.catalog.service(node.name, serviceId) ?? []].flat()])
    requireWrite(name)
  const deleted = new Set([...rivals.map(({ id }) => id), ...(before && !stays ? [serviceId] : [])])
  const checks = withOwnIds(asked.checks, takenIds(state, { node: node.name, serviceId, deleted }))
  const given = new Set(checks.map(({ data }) => data.id))
  const others = (stays ? registeredChecksOf(state, serviceId) : []).filter(({ id }) => !given.has(id))
  const name = (service ?? before)?.name ?? ''
  refuseTooMany(state, given, asked.replacesChecks ? 0 : others.length, (added) =>
    rules.checksMaxFor(name, added),
  )
  const caller = storedCaller(state, asked)
  const formers = [
    ...rivals.flatMap(({ id }) => formerOwnerOf(state, id)),
    ...formerSharersOf(state, asked.replacesChecks ? others : []),
  ]
  const ids = checks.map(({ data }) => ({ kind: 'check', id: askedId(data.id, serviceId) }))
  const renewed = new Set(
    [{ kind: 'service', id: serviceId }, ...ids].flatMap((subject) =>
      [asked.host, asked.caller].map((host) => formerKey({ ...subject, host })),
    ),
  )
  const forgotten = [...renewed].filter((key) => state.rows(formerTable).get(key))
  return {
    ...remembering(formers.filter((former) => !renewed.has(formerKey(former)))),
    ...(forgotten.length > 0 && { forgotten }),
    type: 'change-cluster-services',
    holders: [...new Set([serviceId, ...deleted])].map((id) => holderOf(state, id)),
    deletedServices: [...deleted],
    deletedChecks: asked.replacesChecks ? others.map(({ id }) => id) : [],
    registration: {
      node,
      serviceId,
      service,
      ...(caller && { caller }),
      checks: checks.map((check) => ({ data: check.data, terms: formatTerms(check) })),
    },
  }
}

function storedCaller(
  state: View,
  { host, caller, serviceId, service }: RegistrationContext,
): string | undefined {
  if (!service) return state.rows(instanceTable).get(serviceId)?.caller
  return caller === host ? undefined : caller
}

function remembering(formers: readonly Former[]): Pick<ChangeCommand, 'formers'> {
  return formers.length > 0 ? { formers } : {}
}

/** Removes an instance although its application did not deregister it. */
export function planEviction(state: View, serviceId: string): ChangeCommand {
  return { ...planRemoval(state, serviceId), ...remembering(formerOwnerOf(state, serviceId)) }
}

/** Removes an instance with its checks, or only one check. */
export function planRemoval(state: View, serviceId: string, checkId?: string): ChangeCommand {
  const removed = registeredChecksOf(state, serviceId).filter(({ id }) => id === (checkId ?? id))
  return {
    ...remembering(formerSharersOf(state, removed)),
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

function nodeFor({ catalog }: View, address: string, before: ServiceRecord | undefined): NodeData {
  const isThere = before && catalog.nodeRecord(before.node)?.address === address
  const names = nodeNamesOf(address)
  const name =
    (isThere ? before.node : undefined) ??
    names.find((each) => isClusterNode(catalog.nodeRecord(each))) ??
    names.find((each) => !catalog.nodeRecord(each))
  if (name === undefined) {
    const reason = `the nodes ${names.join(' and ')} belong to others; register with the agent there, or remove one of them`
    throw failure('service.id-taken', { reason })
  }
  return clusterNode(name, address)
}

/** Returns the instances at other addresses whose IDs conflict with this one and must be evicted. Throws unless they have failed. */
function rivalsOf(
  state: View,
  { serviceId, service, checks }: RegistrationContext,
  node: NodeData,
  { isStarting }: Rules,
): readonly ServiceRecord[] {
  const before = instanceOf(state, serviceId)
  // An instance's hostname may resolve to a new IP address.
  const hasSameName = !!service?.address && foldCase(before?.address ?? '') === foldCase(service.address)
  const isSame = before?.node === node.name || hasSameName
  const claims =
    before && !isSame ? [{ what: `service ID ${JSON.stringify(serviceId)}`, holder: before }] : []
  for (const { data } of checks.filter(({ action }) => action?.kind === 'ttl')) {
    for (const other of checksAskedAs(state, data.id)) {
      const isCompetitor = other.type === 'ttl' && other.node !== node.name && other.serviceId !== serviceId
      const holder = isCompetitor ? instanceOf(state, other.serviceId) : undefined
      if (holder) claims.push({ what: `check ID ${JSON.stringify(data.id)}`, holder })
    }
  }
  for (const { what, holder } of claims) {
    const critical = registeredChecksOf(state, holder.id).filter(({ status }) => status === 'critical')
    if (!critical.every(isStarting)) continue
    const reason =
      `the ${what} belongs to an instance on ${holder.node}, which is ${critical.length > 0 ? 'still starting' : 'not critical'}; heartbeats and ` +
      'deregistrations name only the ID, so give each instance its own, or deregister the other first'
    throw failure('service.id-taken', { reason })
  }
  return claims.map(({ holder }) => holder)
}

interface CheckContext {
  readonly node: string
  readonly serviceId: string
  readonly deleted: ReadonlySet<string>
}

/** The checks whose IDs a new check must avoid: all cluster service checks, and any other check on its node. */
function takenIds(state: View, { node, serviceId, deleted }: CheckContext): Parameters<typeof withOwnIds>[1] {
  const get = (id: string): { readonly serviceId: string } | undefined => {
    const check = checkOf(state, id) ?? state.catalog.check(node, id)
    if (!check || deleted.has(check.serviceId)) return undefined
    return check.serviceId === serviceId ? check : { serviceId: `not ${serviceId}` }
  }
  return { get, has: (id) => get(id) !== undefined }
}

function refuseTooMany(
  state: View,
  given: ReadonlySet<string>,
  keptCount: number,
  limitFor: (added: number) => number,
): void {
  const rows = state.rows(checkTable)
  const added = [...given].filter((id) => !rows.get(id)).length
  if (added === 0) return
  if (given.size + keptCount > serviceChecksMax) {
    const reason = `the service would have ${given.size + keptCount} checks, but may have at most ${serviceChecksMax}`
    throw failure('api.bad-request', { reason })
  }
  if (rows.size + added > checksMax && rows.size + added > limitFor(added)) {
    const reason = `cluster services have ${rows.size} checks, and may have at most ${checksMax}; run agents on some of the hosts`
    throw failure('api.too-large', { reason })
  }
}
