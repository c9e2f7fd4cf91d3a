/** The present records that outlast a user's restore; see `preservedInRestore`. Pure. */
import type { Stamped } from '../records.ts'
import { storedKey } from '../schema/rows.ts'
import type { Schema } from '../schema/schema.ts'
import type { Table } from '../schema/table.ts'
import type { Frame } from './frames.ts'

interface Present {
  recordsOf(table: Table): readonly Stamped[]
}

interface Preserved {
  readonly keys: ReadonlySet<string>
  /** Those that yield, and that no saved record has replaced so far. */
  yielding: readonly Stamped[]
}

const keyOf = (table: Table, record: Stamped): string => storedKey(table, table.key(record))

const collide = (table: Table, a: Stamped, b: Stamped): boolean =>
  keyOf(table, a) === keyOf(table, b) ||
  Object.values(table.unique ?? {}).some((valueOf) => valueOf(a) !== undefined && valueOf(a) === valueOf(b))

export class PreservedRecords {
  readonly #present: Present
  readonly #byTable = new Map<Table, Preserved>()

  constructor(schema: Schema, present: Present) {
    this.#present = present
    const all = schema.tables.flatMap((each) => each.preservedInRestore?.(present.recordsOf(each)) ?? [])
    for (const [table, named] of Map.groupBy(all, (each) => schema.table(each.table.name))) {
      const keysThat = (yields: boolean): Set<string> =>
        new Set(named.filter((each) => !!each.yields === yields).map(({ key }) => storedKey(table, key)))
      this.#byTable.set(table, { keys: keysThat(false), yielding: this.#recordsWith(table, keysThat(true)) })
    }
  }

  /** Call for each saved record. True if it must be left out. */
  displaces(table: Table, saved: Stamped): boolean {
    const preserved = this.#byTable.get(table)
    if (!preserved) return false
    preserved.yielding = preserved.yielding.filter((record) => !collide(table, record, saved))
    return preserved.keys.has(keyOf(table, saved))
  }

  *frames(): Generator<Frame> {
    for (const [table, { keys, yielding }] of this.#byTable)
      for (const record of [...this.#recordsWith(table, keys), ...yielding])
        yield [table.snapshotKind, record]
  }

  #recordsWith(table: Table, keys: ReadonlySet<string>): Stamped[] {
    return this.#present.recordsOf(table).filter((record) => keys.has(keyOf(table, record)))
  }
}
