/** Applies the two ACL log commands. They are part of a released format, so the order of their steps must never change. */
import type {
  AccessData,
  AccessKind,
  BootstrapAccessCommand,
  ChangeAccessCommand,
  PolicyRecord,
  RoleRecord,
  TokenRecord,
} from '../../state/access.ts'
import { accessTables } from '../../state/access-reader.ts'
import type { CommandDeclaration, StateView, StateWriter, TableRef } from '../../state/schema/table.ts'
import type { Stamped } from '../../state/records.ts'
import { foldCase } from '../../state/topics.ts'

const kinds = ['policies', 'roles', 'tokens', 'authMethods', 'bindingRules'] as const
const tableOf = (kind: AccessKind): TableRef => accessTables[kind]

export const changeAccess: CommandDeclaration<ChangeAccessCommand> = {
  type: 'change-access',
  number: 60,
  apply({ set, remove, inSecondary = false }, state, index) {
    for (const kind of ['policies', 'roles', 'tokens'] as const) {
      const refused = conflictOf(state, kind, { set: set[kind] ?? [], remove: remove[kind] ?? [] })
      if (refused !== undefined) return { refused }
    }
    for (const kind of kinds) removeAll(state, kind, { ids: remove[kind] ?? [], index, inSecondary })
    for (const kind of kinds) for (const data of set[kind] ?? []) state.rows(tableOf(kind)).put(data, index)
    return { done: true }
  },
  growth: ({ set, remove }, state) =>
    kinds.reduce(
      (sum, kind) => sum + state.rows(tableOf(kind)).growth(set[kind] ?? [], remove[kind] ?? []),
      0,
    ),
}

export const bootstrapAccess: CommandDeclaration<BootstrapAccessCommand> = {
  type: 'bootstrap-access',
  number: 61,
  apply({ token, resetIndex }, state, index) {
    const tokens = state.rows(accessTables.tokens)
    if (resetIndex !== tokens.mark) return { done: false }
    const refused = conflictOf(state, 'tokens', { set: [token], remove: [] })
    if (refused !== undefined) return { refused }
    tokens.mark = index
    tokens.put(token, index)
    return { done: true }
  },
  growth: ({ token }, state) => state.rows(accessTables.tokens).growth([token], []),
}

type Named = 'policies' | 'roles' | 'tokens'

/** Records that the same command changes or removes may release their names. */
function conflictOf(
  state: StateView,
  kind: Named,
  { set, remove }: { readonly set: readonly AccessData[Named][]; readonly remove: readonly string[] },
): string | undefined {
  const rows = state.rows(tableOf(kind))
  const changing = new Set([...remove.map(foldCase), ...set.map((data) => rows.keyOf(data))])
  const taken = set.find((data) => {
    const holder =
      'name' in data ? rows.find('name', foldCase(data.name)) : rows.find('secret', data.secretHash)
    return holder !== undefined && !changing.has(rows.keyOf(holder))
  })
  if (!taken) return undefined
  if (!('name' in taken)) return 'another token has this SecretID'
  const what = kind === 'policies' ? 'Policy' : 'Role'
  return `Invalid ${what}: A ${what} with Name ${JSON.stringify(taken.name)} already exists`
}

interface Removal {
  readonly ids: readonly string[]
  readonly index: number
  readonly inSecondary: boolean
}

/** Also removes the links to each record, or the records that were created through it. */
function removeAll(state: StateWriter, kind: AccessKind, removal: Removal): void {
  const { ids, index, inSecondary } = removal
  for (const id of ids) {
    const removed = state.rows(tableOf(kind)).delete(id, index)
    if (removed && kind === 'authMethods') removeMadeWith(state, id, removal)
    if (removed && !inSecondary && (kind === 'policies' || kind === 'roles'))
      unlink(state, kind, (removed as PolicyRecord | RoleRecord).id, index)
  }
}

/** Removes a policy or role from all records that link to it. */
function unlink(state: StateWriter, links: 'policies' | 'roles', id: string, index: number): void {
  for (const kind of ['roles', 'tokens'] as const) {
    const rows = state.rows<Partial<Pick<TokenRecord, typeof links>> & Stamped, string, string>(
      accessTables[kind],
    )
    for (const record of rows.where(links, id))
      rows.put({ ...record, [links]: record[links]?.filter((each) => each !== id) }, index)
  }
}

function removeMadeWith(state: StateWriter, name: string, { index, inSecondary }: Removal): void {
  const method = foldCase(name)
  const [rules, tokens] = [state.rows(accessTables.bindingRules), state.rows(accessTables.tokens)]
  for (const { id } of rules.where('authMethod', method)) rules.delete(id, index)
  for (const { accessorId, isLocal } of tokens.where('authMethod', method))
    if (isLocal || !inSecondary) tokens.delete(accessorId, index)
}
