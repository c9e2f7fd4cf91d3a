/** The list of namespaces, which the store of `default` holds. Pure. */
import { defaultNamespace, namespacesMax } from '../../domain/namespace.ts'
import { field, internal, optional, record, stamps } from '../../records/record.ts'
import { count, flag, labels, text, type TypeOf } from '../../records/types.ts'
import type { StateReader } from '../index.ts'
import { table, type CommandDeclaration, type Table, type Unstamped } from '../schema/table.ts'

export const namespaceRecord = record({
  name: field('Name', text),
  description: field('Description', text),
  meta: field('Meta', labels),
  /** 0 means a share of the quota. */
  maxBytes: field('MaxBytes', count),
  /** Terraform crashes unless its empty `ACLs` come back, and the Go client expects none unless it sent them. */
  echoesAcls: internal(flag),
  isProduction: optional(field('Production', flag)),
  ...stamps,
})

export type NamespaceRecord = TypeOf<typeof namespaceRecord>

export interface PutNamespaceCommand {
  readonly type: 'put-namespace'
  readonly data: Omit<Unstamped<NamespaceRecord>, 'maxBytes' | 'isProduction'>
  /** Undefined keeps the limit, because Consul's clients do not know it. */
  readonly maxBytes: number | undefined
  /** Without it, the mark stays as it is. Entries below format level 9 never have this key. */
  readonly isProduction?: boolean
  /** If the namespace is missing, the result is `done: false`. */
  readonly mustExist: boolean
  /** The `modifyIndex` that it must have, or 0 if it must not exist. Entries below format level 11 never have this key. */
  readonly cas?: number
}

export interface DeleteNamespaceCommand {
  readonly type: 'delete-namespace'
  readonly name: string
  /** `Stores` checks this, because a command sees only one store. */
  readonly force: boolean
}

declare module '../commands/command.ts' {
  interface FeatureCommands {
    readonly namespaces: PutNamespaceCommand | DeleteNamespaceCommand
  }
}

const putNamespace: CommandDeclaration<PutNamespaceCommand> = {
  type: 'put-namespace',
  number: 195,
  growth: ({ data }, state) => state.rows(namespaceTable).growth([{ ...data, maxBytes: 0 }], []),
  apply({ data, maxBytes, isProduction, mustExist, cas }, state, index) {
    const rows = state.rows(namespaceTable)
    const old = rows.get(data.name)
    const isNew = !old && data.name !== defaultNamespace
    if (isNew && mustExist) return { done: false }
    if (!hasVersion(data.name, old, cas)) return { refused: conflictRefusal(data.name) }
    if (isNew && rows.all().filter(hasOwnStore).length >= namespacesMax) {
      const limit = `a datacenter has at most ${namespacesMax} namespaces besides default`
      return { refused: `Cannot create namespace "${data.name}": ${limit}; delete one first` }
    }
    // The state hash covers every key, so an unmarked record must lack this one, as in older logs.
    const mark = (isProduction ?? old?.isProduction) ? { isProduction: true } : {}
    rows.put({ ...data, maxBytes: maxBytes ?? old?.maxBytes ?? 0, ...mark }, index)
    return { done: true }
  },
}

const deleteNamespace: CommandDeclaration<DeleteNamespaceCommand> = {
  type: 'delete-namespace',
  number: 196,
  growth: () => 0,
  apply({ name }, state, index) {
    const rows = state.rows(namespaceTable)
    if (rows.get(name)) rows.delete(name, index)
    return { done: true }
  },
}

/** `default` has a record only after somebody has updated it. */
export const hasOwnStore = ({ name }: NamespaceRecord): boolean => name !== defaultNamespace

export const namespaceTable: Table<NamespaceRecord, never, never> = table<NamespaceRecord>({
  name: 'namespace',
  record: namespaceRecord,
  key: ({ name }) => name,
  command: [putNamespace, deleteNamespace],
  snapshotKind: 195,
  consul: 'none',
  decodedAs: 'Namespace',
})

export const isProductionIn = (root: StateReader, name: string): boolean =>
  root.table(namespaceTable).rows().get(name)?.isProduction ?? false

/** `default` has the index 1 until somebody updates it. */
const hasVersion = (name: string, stored: NamespaceRecord | undefined, cas: number | undefined): boolean =>
  cas === undefined || cas === (stored?.modifyIndex ?? Number(name === defaultNamespace))

export const conflictRefusal = (name: string): string =>
  `Namespace "${name}" was created or changed by somebody else; read it again, and pass its ModifyIndex in ?cas`

export const productionRefusal = (name: string): string =>
  `Namespace "${name}" is marked as production, and cannot be deleted; first remove the mark with 'proconsul namespace update -name=${name} -production=false'`

export const tables: readonly Table[] = [namespaceTable]
