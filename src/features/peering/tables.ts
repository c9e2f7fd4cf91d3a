import type { Table } from '../../state/schema/table.ts'
import { importTable } from './state/imports.ts'
import { peeringTable } from './state/peerings.ts'

export const tables: readonly Table[] = [peeringTable, importTable]
