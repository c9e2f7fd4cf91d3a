/** A table whose records change with most log entries stores them in a custom structure, which is cheaper than `Rows`. */
import type { Stamped } from '../records.ts'

export interface CustomStore {
  /** The estimated memory. */
  readonly bytes: number
  /** The records as of this call. Equal states give the same order. */
  copy(): readonly Stamped[]
  /** Restores a record into a new store, in the order of `copy`. */
  load(record: Stamped): void
}

/** A store calls this for each change. It moves the index of the table, and adds `digest` to the hash of the state. */
export type ReportChange = (index: number, digest: number) => void

/** Finds the store of a table by its name. */
export interface StoreRef<Store extends CustomStore> {
  readonly name: string
  readonly store: (report: ReportChange) => Store
}
