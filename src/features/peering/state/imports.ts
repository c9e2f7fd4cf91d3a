/** The instances that peers have exported to one namespace. They never enter the catalog. Pure. */
import { nodeFields } from '../../../records/node.ts'
import { field, record, stamps } from '../../../records/record.ts'
import { serviceFields } from '../../../records/service.ts'
import { choice, text, type TypeOf } from '../../../records/types.ts'
import type { RowReader } from '../../../state/schema/rows.ts'
import { table, type CommandDeclaration, type Table, type Unstamped } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'
import { hasImports, peeringTable, type Peering, type PeeringRef } from './peerings.ts'

const importedInstance = record({
  /** Our name for the peer. */
  peer: field('Peer', text),
  /** The exporter's. */
  datacenter: field('Datacenter', text),
  node: field('Node', record(nodeFields)),
  service: field('Service', record(serviceFields)),
  /** Of its one check, `ID:overall-check`. With `none`, it has no check. */
  status: field('Status', choice('critical', 'warning', 'passing', 'none')),
  ...stamps,
})

export type ImportedInstance = TypeOf<typeof importedInstance>
export type ImportData = Unstamped<ImportedInstance>

/** The rows of a service sort by node, then by ID, as in the catalog. No name contains the separator. */
export const importKey = ({ peer, node, service }: ImportData): string =>
  [peer, foldCase(service.name), foldCase(node.name), service.id].join('\0')

/** The names of a peer's services, in one spelling each. It visits one row of each service. */
export function serviceNamesAt(
  rows: Pick<RowReader<ImportedInstance, never, Group>, 'firstFrom'>,
  peer: string,
): string[] {
  const names: string[] = []
  let row = rows.firstFrom(`${peer}\0`)
  while (row?.peer === peer) {
    names.push(row.service.name)
    row = rows.firstFrom(`${peer}\0${foldCase(row.service.name)}\x01`)
  }
  return names
}

/** The value of the groups `service` and `node`. */
export const atPeer = (peer: string, name: string): string => foldCase(`${peer}/${name}`)

export interface ChangeImports extends PeeringRef {
  readonly type: 'change-imports'
  readonly put: readonly ImportData[]
  /** Changes of health alone, by key. They count as no growth, so that no quota can keep a failed instance healthy. */
  readonly statuses?: readonly (readonly [key: string, status: ImportData['status']])[]
  readonly removed: readonly string[]
  /** The change adds no instance beyond those that it removes, or that its service has lost lately. */
  readonly isReplacement: boolean
  /** The awaited services that are complete with this change. */
  readonly arrived: readonly string[]
}

/** Deletes rows that no reader sees anymore, in batches, so that the end of a large peering stalls no server. */
export interface SweepImports {
  readonly type: 'sweep-imports'
  readonly keys: readonly string[]
}

declare module '../../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly imports: ChangeImports | SweepImports
  }
}

const changeImports: CommandDeclaration<ChangeImports> = {
  type: 'change-imports',
  number: 201,
  growth: ({ put, removed }, state) => state.rows(importTable).growth(put, removed),
  mayUseReserve: ({ isReplacement }) => isReplacement,
  apply({ name, id, put, statuses = [], removed, arrived }, state, index) {
    const peerings = state.rows(peeringTable)
    const rows = state.rows(importTable)
    const owner = peerings.get(name)
    if (!hasImports(owner) || owner.id !== id) return { done: false }
    for (const row of put) rows.put(row, index)
    for (const [key, status] of statuses) {
      const row = rows.get(key)
      if (row) rows.put({ ...row, status }, index)
    }
    for (const key of removed) rows.delete(key, index)
    if (arrived.length > 0) {
      const complete = new Set(arrived)
      peerings.put({ ...owner, awaited: owner.awaited.filter((each) => !complete.has(each)) }, index)
    }
    return { done: true }
  },
}

const sweepImports: CommandDeclaration<SweepImports> = {
  type: 'sweep-imports',
  number: 202,
  growth: () => 0,
  apply({ keys }, state, index) {
    const peerings = state.rows(peeringTable)
    const rows = state.rows(importTable)
    for (const key of keys) {
      const row = rows.get(key)
      if (row && !hasImports(peerings.get(row.peer))) rows.delete(key, index)
    }
    return { done: true }
  },
}

type Group = 'peer' | 'service' | 'node'

export const importTable: Table<ImportedInstance, never, Group> = table<ImportedInstance, never, Group>({
  name: 'imported instance',
  record: importedInstance,
  key: importKey,
  groups: {
    peer: ({ peer }) => peer,
    service: ({ peer, service }) => atPeer(peer, service.name),
    node: ({ peer, node }) => atPeer(peer, node.name),
  },
  command: [changeImports, sweepImports],
  snapshotKind: 201,
  consul: 'none',
  isDerived: true,
  decodedAs: 'ImportedInstance',
  afterRestore({ saved, present, presentIn }) {
    if (saved.length + present.length === 0) return undefined
    const existing = new Set(presentIn<Peering>(peeringTable).map(({ name }) => name))
    const isOfExisting = ({ peer }: ImportedInstance): boolean => existing.has(peer)
    return [...present.filter(isOfExisting), ...saved.filter((row) => !isOfExisting(row))]
  },
})
