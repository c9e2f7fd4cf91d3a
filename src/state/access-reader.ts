import type { AccessKind, AccessReader, AccessRecord } from './access.ts'
import type { StateReader } from './reader.ts'
import type { TableRef } from './schema/table.ts'
import { foldCase } from './topics.ts'

/** Records by the IDs that they link to, by the case-folded name of their auth method, or by the names in their identities. */
export type AccessGroup = 'policies' | 'roles' | 'authMethod' | 'services' | 'firstNode'

/** The feature `acl` declares these tables. The core finds them by name, because it checks the permissions of every request. */
export const accessTables: {
  readonly [K in AccessKind]: TableRef<AccessRecord<K>, 'name' | 'secret', AccessGroup>
} = {
  policies: { name: 'policy' },
  roles: { name: 'role' },
  tokens: { name: 'token' },
  authMethods: { name: 'auth method' },
  bindingRules: { name: 'binding rule' },
}

export function accessReader(state: Pick<StateReader, 'table'>): AccessReader {
  return {
    all: (kind) => state.table(accessTables[kind]).all(),
    one: (kind, id) => state.table(accessTables[kind]).get(id),
    named: (kind, name) =>
      state.table(accessTables[kind]).select(`name ${name}`, (rows) => rows.find('name', foldCase(name))),
    tokenBySecret: (secretHash) => state.table(accessTables.tokens).rows().find('secret', secretHash),
    removedAfter: (kind, index) => state.table(accessTables[kind] as TableRef).removedAfter(index),
    get bootstrappedAt() {
      return state.table(accessTables.tokens).rows().mark
    },
  }
}
