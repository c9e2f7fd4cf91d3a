import type { Table } from '../../state/schema/table.ts'
import { reportSharing, sharedNames } from './reads/shared-names.ts'
import { importTable } from './state/imports.ts'
import { peeringTable } from './state/peerings.ts'

/** These hooks read both tables, so neither table's file can import them. */
const sharing = { sharedNames, onRecordChange: { [peeringTable.name]: reportSharing } }

export const tables: readonly Table[] = [peeringTable, { ...importTable, ...sharing }]
