import { loadTables } from '../../src/features/feature.ts'
import { features } from '../../src/features/features.ts'
import { StateStore, type Table } from '../../src/state/index.ts'

export const allTables = await loadTables(features)

/** An empty state with the tables of all features, as a server has it, and with `more`. */
export function newStore(...more: readonly Table[]): StateStore {
  return new StateStore([...allTables, ...more])
}
