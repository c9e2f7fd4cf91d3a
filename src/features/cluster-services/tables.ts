/**
 * The cluster service tables and their log commands. The catalog holds the services and check results. These tables
 * add the node that each ID lives on, and the check definitions, which may contain secrets.
 */
import { ruleLevels } from '../../state/rule-levels.ts'
import { askedId } from '../../agent/local/checks/own-check-ids.ts'
import { parseIpAsWritten } from '../../base/ip.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import { endpointOf } from '../../domain/expired-instances.ts'
import { field, optional, record, stamps } from '../../records/record.ts'
import { text, textOrNone, type TypeOf } from '../../records/types.ts'
import type { CommandResult, RegisterCommand } from '../../state/commands/command.ts'
import type { CheckData, CheckRecord, NodeData, ServiceData, ServiceRecord } from '../../state/records.ts'
import {
  table,
  type CommandDeclaration,
  type StateView,
  type StateWriter,
  type Table,
  type Unstamped,
} from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { registrationGrowth } from '../../state/usage/growth.ts'
import { expiredTable, type ExpiredRow, type ForgetCommand } from './expired-table.ts'

const instanceRow = record({
  id: field('ServiceID', text),
  node: field('Node', text),
  /** The address that last registered the instance, if it differs from the instance's host. */
  caller: optional(field('Caller', textOrNone)),
  ...stamps,
})
const checkRow = record({
  id: field('CheckID', text),
  serviceId: field('ServiceID', text),
  /** The check's action and rules, as JSON. */
  terms: field('Terms', text),
  ...stamps,
})

/** A host that no longer owns an ID, but may still use it. */
const formerRow = record({
  /** `service` or `check`. */
  kind: field('Kind', text),
  id: field('ID', text),
  host: field('Host', text),
  caller: field('Caller', text),
  service: field('ServiceName', text),
  ...stamps,
})

export type FormerRow = TypeOf<typeof formerRow>
export type Former = Unstamped<FormerRow>
export type InstanceRow = TypeOf<typeof instanceRow>
export type CheckRow = TypeOf<typeof checkRow>

/** An ID as applications know it, even if its check was renamed. */
export interface Subject {
  readonly kind: 'service' | 'check'
  readonly id: string
}

export const subjectOf = ({ kind, id }: Pick<Former, 'kind' | 'id'>): string => `${kind} ${id}`
export const formerKey = (former: Pick<Former, 'kind' | 'id' | 'host'>): string =>
  `${former.host} ${subjectOf(former)}`

export type View = Pick<StateView, 'rows'> & {
  readonly catalog: Pick<StateView['catalog'], 'nodeRecord' | 'service' | 'check'>
}

/** The metadata that marks the nodes of cluster services. */
export const nodeMarker = 'cluster-services'

export const isClusterNode = (node: NodeData | undefined): boolean => node?.meta?.[nodeMarker] === 'true'

/** A direct catalog registration may remove a node's marker. Its instances stay ours unless an agent now owns the node. */
function keepsInstances({ catalog }: View, node: string): boolean {
  return isClusterNode(catalog.nodeRecord(node)) || !catalog.check(node, 'serfHealth')
}

/** Some gateways connect by node name, so a node is named after its address unless an agent or operator already uses that name. */
export function nodeNamesOf(address: string): readonly [string, string] {
  // Resolvers reject a colon in the target of an SRV record.
  const label = address.replaceAll(':', '-')
  return [label, `${label}-services`]
}

export function clusterNode(name: string, address: string): NodeData {
  return { id: '', name, address, taggedAddresses: undefined, meta: { [nodeMarker]: 'true' } }
}

/** The catalog is authoritative: an operator may have removed the instance, or an agent may have taken over its node. */
export function instanceOf(state: View, id: string): ServiceRecord | undefined {
  const node = state.rows(instanceTable).get(id)?.node
  if (node === undefined || !keepsInstances(state, node)) return undefined
  return state.catalog.service(node, id)
}

/** The result of a check. Undefined if the catalog no longer has it. */
export function resultOf(state: View, row: CheckRow | undefined): CheckRecord | undefined {
  const instance = row && instanceOf(state, row.serviceId)
  const check = instance && state.catalog.check(instance.node, row.id)
  return check?.serviceId === row?.serviceId ? check : undefined
}

/** The owner of a service ID at the time of the leader's permission check. Node and name are empty for an unused ID. */
export interface Holder {
  readonly id: string
  readonly node: string
  readonly name: string
}

export function holderOf(state: View, id: string): Holder {
  const { node = '', name = '' } = instanceOf(state, id) ?? {}
  return { id, node, name }
}

export interface Registration {
  readonly node: NodeData
  readonly serviceId: string
  /** Undefined if only checks are added. */
  readonly service: ServiceData | undefined
  readonly checks: readonly { readonly data: CheckData; readonly terms: string }[]
  readonly caller?: string
}

/** Deletes first, then registers. The result is `done: false` if an ID has changed hands in the meantime. */
export interface ChangeCommand {
  readonly type: 'change-cluster-services'
  readonly holders: readonly Holder[]
  readonly deletedServices: readonly string[]
  readonly deletedChecks: readonly string[]
  readonly registration: Registration | undefined
  /** `forgotten` holds the keys of former owners. */
  readonly formers?: readonly Former[]
  readonly forgotten?: readonly string[]
}

export type RegisterChange = ChangeCommand & { readonly registration: Registration }

/** Removes an instance and keeps its definition, unless its `versionOf` has changed. */
export interface ExpireCommand {
  readonly type: 'expire-cluster-service'
  readonly change: ChangeCommand
  readonly row: Unstamped<ExpiredRow>
  readonly version: string
}

/** Registers an expired instance again, if its row still has this index. */
export interface RestoreCommand {
  readonly type: 'restore-cluster-service'
  readonly change: RegisterChange
  readonly maintenance: CheckData | undefined
  readonly modifyIndex: number
}

/** Removes the listed rows if they are no longer in the catalog, and the listed nodes if they are empty. */
export interface TidyCommand {
  readonly type: 'tidy-cluster-services'
  readonly services: readonly string[]
  readonly checks: readonly string[]
  readonly nodes: readonly string[]
  readonly forgotten?: readonly string[]
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly clusterServices: ChangeCommand | TidyCommand | ExpireCommand | RestoreCommand | ForgetCommand
  }
}

const change: CommandDeclaration<ChangeCommand> = {
  type: 'change-cluster-services',
  number: 76,
  meter: 'catalog.register',
  apply(command, state, index) {
    if (isSuperseded(state, command)) return { done: false }
    const replaced = command.registration ? replacedBy(state, command.registration) : []
    for (const { id } of replaced) state.rows(expiredTable).delete(id, index)
    return applyChange(state, command, index)
  },
  registration: ({ registration }, state) => registration && catalogCommand(state, registration),
  growth({ registration }, state) {
    if (!registration) return 0
    return (
      registrationGrowth(state.catalog, catalogCommand(state, registration)) +
      state.rows(instanceTable).growth([instanceRowOf(registration)], []) +
      state.rows(checkTable).growth(checkRowsOf(registration), [])
    )
  },
}

const expire: CommandDeclaration<ExpireCommand> = {
  type: 'expire-cluster-service',
  number: 192,
  apply(command, state, index) {
    if (versionOf(state, command.row.id) !== command.version) return { done: false }
    state.rows(expiredTable).put(command.row, index)
    return applyChange(state, command.change, index)
  },
  growth: () => 0,
}

const restore: CommandDeclaration<RestoreCommand> = {
  type: 'restore-cluster-service',
  number: 193,
  meter: 'catalog.register',
  apply({ change: command, maintenance, modifyIndex }, state, index) {
    const [rows, { node, serviceId }] = [state.rows(expiredTable), command.registration]
    if (rows.get(serviceId)?.modifyIndex !== modifyIndex || isSuperseded(state, command))
      return { done: false }
    rows.delete(serviceId, index)
    applyChange(state, command, index)
    const checks = maintenance ? [maintenance] : []
    state.catalog.register(
      { type: 'register', node, skipNodeUpdate: true, service: undefined, checks },
      index,
    )
    return { done: true }
  },
  registration: (command, state) => catalogCommand(state, command.change.registration),
  growth: ({ change: command }, state) =>
    change.growth(command, state) + state.rows(expiredTable).growth([], [command.registration.serviceId]),
}

const tidy: CommandDeclaration<TidyCommand> = {
  type: 'tidy-cluster-services',
  number: 77,
  apply({ services, checks, nodes, forgotten = [] }, state, index) {
    const rows = state.rows(checkTable)
    for (const id of services) if (!instanceOf(state, id)) deleteService(state, id, index)
    for (const id of checks) if (!resultOf(state, rows.get(id))) deleteCheck(state, id, index)
    for (const node of nodes) deleteIfEmpty(state, node, index)
    for (const key of forgotten) state.rows(formerTable).delete(key, index)
    return { done: true }
  },
  growth: () => 0,
}

export const instanceTable: Table<InstanceRow, never, never> = table({
  name: 'cluster service',
  record: instanceRow,
  key: ({ id }) => id,
  command: [change, tidy, expire, restore],
  snapshotKind: 76,
  onNodeChange: makeWayForAgent,
  consul: 'none',
  lostAs: 'owners of cluster services',
  decodedAs: 'ClusterService',
})

export const checkTable: Table<CheckRow, never, 'service' | 'askedId'> = table({
  name: 'cluster check',
  record: checkRow,
  key: ({ id }) => id,
  groups: {
    service: ({ serviceId }) => serviceId,
    // Only for checks that were renamed because their ID was taken.
    askedId: ({ id, serviceId }) => [askedId(id, serviceId)].find((asked) => asked !== id),
  },
  command: [change, tidy],
  snapshotKind: 77,
  consul: 'none',
  lostAs: 'check definitions of cluster services',
  decodedAs: 'ClusterCheck',
})

export const formerTable: Table<FormerRow, never, 'subject'> = table({
  name: 'former owner of an ID',
  record: formerRow,
  key: formerKey,
  groups: { subject: subjectOf },
  command: [change, tidy],
  snapshotKind: 78,
  consul: 'none',
  isDerived: true,
  lostAs: 'former owners of cluster services',
  decodedAs: 'ClusterFormerOwner',
})

export const tables: readonly Table[] = [instanceTable, checkTable, formerTable, expiredTable]

export function expiredAs(state: View, { kind, id }: Subject): readonly ExpiredRow[] {
  const rows = state.rows(expiredTable)
  return kind === 'check' ? rows.where('check', id) : [rows.get(id) ?? []].flat()
}

/** The expired instances whose ID, endpoint or heartbeats a registration takes over. */
export function replacedBy(
  state: View,
  { node, serviceId, service, checks }: Registration,
): readonly ExpiredRow[] {
  const endpoint = service && endpointOf(service, node.address)
  return [
    ...expiredAs(state, { kind: 'service', id: serviceId }),
    ...(endpoint ? state.rows(expiredTable).where('endpoint', endpoint) : []),
    ...checks.flatMap(({ data }) =>
      data.type === 'ttl' ? expiredAs(state, { kind: 'check', id: askedId(data.id, serviceId) }) : [],
    ),
  ]
}

/** Changes with the definition of an instance, and with its maintenance. */
export function versionOf(state: View, id: string): string {
  const instance = instanceOf(state, id)
  const maintenance = instance && state.catalog.check(instance.node, maintenanceCheckId(id))
  return [instance, maintenance, ...state.rows(checkTable).where('service', id)]
    .map((each) => each?.modifyIndex)
    .join()
}

function applyChange(state: StateWriter, command: ChangeCommand, index: number): CommandResult {
  for (const id of command.deletedServices) deleteService(state, id, index)
  for (const id of command.deletedChecks) deleteCheck(state, id, index)
  if (command.registration) register(state, command.registration, index)
  for (const key of command.forgotten ?? []) state.rows(formerTable).delete(key, index)
  for (const former of command.formers ?? []) state.rows(formerTable).put(former, index)
  return { done: true }
}

function isSuperseded(state: View, { holders, deletedChecks, registration }: ChangeCommand): boolean {
  const ids = new Set(holders.map(({ id }) => id))
  const isForeign = (checkId: string): boolean => {
    const check = resultOf(state, state.rows(checkTable).get(checkId))
    return check !== undefined && !ids.has(check.serviceId)
  }
  const node = registration && state.catalog.nodeRecord(registration.node.name)
  const isThere = registration && instanceOf(state, registration.serviceId)?.node === registration.node.name
  return (
    (node !== undefined && !isClusterNode(node) && !isThere) ||
    holders.some(({ id, node: at, name }) => {
      const now = holderOf(state, id)
      return now.node !== at || now.name !== name
    }) ||
    [...deletedChecks, ...(registration?.checks.map(({ data }) => data.id) ?? [])].some(isForeign)
  )
}

function deleteService(state: StateWriter, id: string, index: number): void {
  const instance = instanceOf(state, id)
  const checks = state.rows(checkTable)
  for (const row of checks.where('service', id)) checks.delete(row.id, index)
  if (state.rows(instanceTable).get(id)) state.rows(instanceTable).delete(id, index)
  if (!instance) return
  state.catalog.deregister({ type: 'deregister', node: instance.node, serviceId: id, checkId: '' }, index)
  deleteIfEmpty(state, instance.node, index)
}

function deleteCheck(state: StateWriter, id: string, index: number): void {
  const row = state.rows(checkTable).get(id)
  const node = resultOf(state, row)?.node
  if (row) state.rows(checkTable).delete(id, index)
  if (node) state.catalog.deregister({ type: 'deregister', node, serviceId: '', checkId: id }, index)
}

function deleteIfEmpty({ catalog }: StateWriter, node: string, index: number): void {
  const host = catalog.host(node)
  if (host?.serviceCount !== 0 || !isClusterNode(host.record)) return
  catalog.deregister({ type: 'deregister', node, serviceId: '', checkId: '' }, index)
}

/**
 * An agent with the name of a cluster node would remove that node's instances, as it does with everything it does not know. The
 * agent's node is registered first, so the instances move to the alternative name in that log entry.
 */
function makeWayForAgent(name: string, state: StateWriter, index: number): void {
  const [{ catalog }, rows] = [state, state.rows(instanceTable)]
  if (state.formatLevel < ruleLevels.clusterServiceClaims || rows.size === 0) return
  const address = name.toLowerCase().replaceAll('-', ':')
  const host = parseIpAsWritten(address) && catalog.host(name)
  if (!host || (host.record.id === '' && !host.check('serfHealth'))) return
  const node = clusterNode(nodeNamesOf(address)[1], address)
  if (!keepsInstances(state, node.name)) return
  for (const record of host.services()) {
    const row = rows.get(record.id)
    if (!row || foldCase(row.node) !== foldCase(name)) continue
    const service = serviceDataOf(record)
    const ids = [
      maintenanceCheckId(row.id),
      ...state
        .rows(checkTable)
        .where('service', row.id)
        .map(({ id }) => id),
    ]
    const checks = ids.flatMap((id) => catalog.check(name, id) ?? []).map(checkDataOf)
    catalog.register({ type: 'register', node, skipNodeUpdate: true, service, checks }, index)
    rows.put({ ...row, node: node.name }, index)
    catalog.deregister({ type: 'deregister', node: name, serviceId: row.id, checkId: '' }, index)
  }
}

/** Without an agent's mark, which would let its inventory remove the copy. */
export function serviceDataOf(record: ServiceRecord): ServiceData {
  const { node: _node, createIndex: _created, modifyIndex: _modified, isOwned: _owned, ...data } = record
  return data
}

export function checkDataOf(record: CheckRecord): CheckData {
  const {
    node: _node,
    modifyIndex: _modified,
    createIndex: _created,
    serviceName: _name,
    serviceTags: _tags,
    isOwned: _owned,
    ...data
  } = record
  return data
}

function register(state: StateWriter, registration: Registration, index: number): void {
  const { serviceId } = registration
  state.catalog.register(catalogCommand(state, registration), index)
  const [instances, checks] = [state.rows(instanceTable), state.rows(checkTable)]
  if (!hasInstanceRow(state, registration)) instances.put(instanceRowOf(registration), index)
  for (const row of checkRowsOf(registration)) {
    const before = checks.get(row.id)
    if (before?.terms !== row.terms || before.serviceId !== serviceId) checks.put(row, index)
  }
}

function instanceRowOf({ serviceId, node, caller }: Registration): Unstamped<InstanceRow> {
  return { id: serviceId, node: node.name, ...(caller && { caller }) }
}

export function hasInstanceRow(state: View, { serviceId, node, caller }: Registration): boolean {
  const row = state.rows(instanceTable).get(serviceId)
  return row?.node === node.name && row.caller === caller
}

function checkRowsOf({ serviceId, checks }: Registration): readonly Omit<CheckRow, keyof typeof stamps>[] {
  return checks.map(({ data, terms }) => ({ id: data.id, serviceId, terms }))
}

/** An existing check keeps its status, and also its output if its action is unchanged. */
export function catalogCommand(state: View, { node, service, checks }: Registration): RegisterCommand {
  const kept = checks.map(({ data, terms }) => {
    const before = state.catalog.check(node.name, data.id)
    if (before?.serviceId !== data.serviceId) return data
    const isSame = state.rows(checkTable).get(data.id)?.terms === terms
    return { ...data, status: before.status, output: isSame ? before.output : '' }
  })
  return { type: 'register', node, skipNodeUpdate: true, service, checks: kept }
}
