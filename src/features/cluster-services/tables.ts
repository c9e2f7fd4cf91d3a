/**
 * The tables of cluster services, and their log commands. The catalog has the services and the results of their checks.
 * The tables add what it lacks: where an ID lives, and what a check does, which may be secret.
 */
import { askedId } from '../../agent/local/checks/own-check-ids.ts'
import { field, record, stamps } from '../../records/record.ts'
import { text, type TypeOf } from '../../records/types.ts'
import type { RegisterCommand } from '../../state/commands/command.ts'
import type { CheckData, CheckRecord, NodeData, ServiceData, ServiceRecord } from '../../state/records.ts'
import {
  table,
  type CommandDeclaration,
  type StateView,
  type StateWriter,
  type Table,
} from '../../state/schema/table.ts'
import { registrationGrowth } from '../../state/usage/growth.ts'

const instanceRow = record({ id: field('ServiceID', text), node: field('Node', text), ...stamps })
const checkRow = record({
  id: field('CheckID', text),
  serviceId: field('ServiceID', text),
  /** The action and the rules of the check, as JSON. */
  terms: field('Terms', text),
  ...stamps,
})

export type InstanceRow = TypeOf<typeof instanceRow>
export type CheckRow = TypeOf<typeof checkRow>

export type View = Pick<StateView, 'rows'> & {
  readonly catalog: Pick<StateView['catalog'], 'nodeRecord' | 'service' | 'check'>
}

/** The metadata that marks the nodes of cluster services. */
export const nodeMarker = 'cluster-services'

export const isClusterNode = (node: NodeData | undefined): boolean => node?.meta?.[nodeMarker] === 'true'

/** A direct registration in the catalog may remove the marker of a node. Its instances stay ours unless an agent owns it now. */
function keepsInstances({ catalog }: View, node: string): boolean {
  return isClusterNode(catalog.nodeRecord(node)) || !catalog.check(node, 'serfHealth')
}

/** The catalog decides whether an instance exists: an operator may have removed it there, or an agent taken its node. */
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

/** Who had a service ID when the leader checked the permissions. Node and name are empty for a free ID. */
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
}

/** Deletes first, then registers. The result is `done: false` if an ID has changed hands in the meantime. */
export interface ChangeCommand {
  readonly type: 'change-cluster-services'
  readonly holders: readonly Holder[]
  readonly deletedServices: readonly string[]
  readonly deletedChecks: readonly string[]
  readonly registration: Registration | undefined
}

/** Removes those of these rows that the catalog no longer has, and those of these nodes that are empty. */
export interface TidyCommand {
  readonly type: 'tidy-cluster-services'
  readonly services: readonly string[]
  readonly checks: readonly string[]
  readonly nodes: readonly string[]
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly clusterServices: ChangeCommand | TidyCommand
  }
}

export const level = 4

const change: CommandDeclaration<ChangeCommand> = {
  type: 'change-cluster-services',
  number: 76,
  level,
  meter: 'catalog.register',
  apply(command, state, index) {
    if (isOvertaken(state, command)) return { done: false }
    for (const id of command.deletedServices) deleteService(state, id, index)
    for (const id of command.deletedChecks) deleteCheck(state, id, index)
    if (command.registration) register(state, command.registration, index)
    return { done: true }
  },
  registration: ({ registration }, state) => registration && catalogCommand(state, registration),
  growth({ registration }, state) {
    if (!registration) return 0
    const { node, serviceId } = registration
    return (
      registrationGrowth(state.catalog, catalogCommand(state, registration)) +
      state.rows(instanceTable).growth([{ id: serviceId, node: node.name }], []) +
      state.rows(checkTable).growth(checkRowsOf(registration), [])
    )
  },
}

const tidy: CommandDeclaration<TidyCommand> = {
  type: 'tidy-cluster-services',
  number: 77,
  level,
  apply({ services, checks, nodes }, state, index) {
    const rows = state.rows(checkTable)
    for (const id of services) if (!instanceOf(state, id)) deleteService(state, id, index)
    for (const id of checks) if (!resultOf(state, rows.get(id))) deleteCheck(state, id, index)
    for (const node of nodes) deleteIfEmpty(state, node, index)
    return { done: true }
  },
  growth: () => 0,
}

export const instanceTable: Table<InstanceRow, never, never> = table({
  name: 'cluster service',
  record: instanceRow,
  key: ({ id }) => id,
  command: [change, tidy],
  snapshotKind: 76,
  level,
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
  level,
  consul: 'none',
  lostAs: 'check definitions of cluster services',
  decodedAs: 'ClusterCheck',
})

export const tables: readonly Table[] = [instanceTable, checkTable]

function isOvertaken(state: View, { holders, deletedChecks, registration }: ChangeCommand): boolean {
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

function register(state: StateWriter, registration: Registration, index: number): void {
  const { node, serviceId } = registration
  state.catalog.register(catalogCommand(state, registration), index)
  const [instances, checks] = [state.rows(instanceTable), state.rows(checkTable)]
  if (instances.get(serviceId)?.node !== node.name) instances.put({ id: serviceId, node: node.name }, index)
  for (const row of checkRowsOf(registration)) {
    const before = checks.get(row.id)
    if (before?.terms !== row.terms || before.serviceId !== serviceId) checks.put(row, index)
  }
}

function checkRowsOf({ serviceId, checks }: Registration): readonly Omit<CheckRow, keyof typeof stamps>[] {
  return checks.map(({ data, terms }) => ({ id: data.id, serviceId, terms }))
}

/** A check that exists keeps its status, and its output as long as it does the same. */
export function catalogCommand(state: View, { node, service, checks }: Registration): RegisterCommand {
  const kept = checks.map(({ data, terms }) => {
    const before = state.catalog.check(node.name, data.id)
    if (before?.serviceId !== data.serviceId) return data
    const isSame = state.rows(checkTable).get(data.id)?.terms === terms
    return { ...data, status: before.status, output: isSame ? before.output : '' }
  })
  return { type: 'register', node, skipNodeUpdate: true, service, checks: kept }
}
