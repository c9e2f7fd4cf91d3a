/** The replicated adoptions. Pure. */
import { field, record, stamps } from '../../records/record.ts'
import { text, time, type TypeOf } from '../../records/types.ts'
import { table, type Table } from '../../state/schema/table.ts'

export const adoption = record({
  /** The first eight characters of the other cluster's ID. */
  cluster: field('Cluster', text),
  setAt: field('SetAt', time),
  expiresAt: field('ExpiresAt', time),
  ...stamps,
})
export type Adoption = TypeOf<typeof adoption>

export const adoptionTable: Table<Adoption, never, never> = table<Adoption>({
  name: 'adoption',
  record: adoption,
  key: ({ cluster }) => cluster,
  command: 210,
  snapshotKind: 210,
  consul: 'none',
  lostAs: "adoptions of other clusters' agents",
  decodedAs: 'Adoption',
  check: ({ cluster }) => (cluster === '' ? 'an adoption needs a Cluster' : undefined),
  // An adoption is about this cluster, not its data. A drill with a backup must not take the original's new agents.
  afterRestore: ({ present }) => (present.length > 0 ? present : undefined),
})

export const tables = [adoptionTable]
