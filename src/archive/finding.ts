/** What the operator of a Consul cluster must know before a migration. Features find these in their own records. */
import type { ServiceRecord, Stamped, TableRef } from '../state/index.ts'

/** `solve`: before the migration. `lost`: does not move. `different`: moves, and behaves differently. */
export type Importance = 'solve' | 'lost' | 'different'

export interface Finding {
  readonly importance: Importance
  readonly text: string
  /** The names of the records that the finding applies to. */
  readonly names: readonly string[]
}

/** `recordsOf` returns the records of a table in Consul's snapshot. `proxies` are its instances with a `Kind`. */
export type Findings = (
  recordsOf: <Row extends Stamped>(table: TableRef<Row>) => readonly Row[],
  proxies: readonly ServiceRecord[],
) => readonly Finding[]

/** One finding about all these names, or none if there are none. */
export function about(names: readonly string[], importance: Importance, text: string): readonly Finding[] {
  return names.length > 0 ? [{ importance, text, names }] : []
}

/** The name with the reason if `read` throws, otherwise nothing. */
export function refusalsOf(name: string, read: () => unknown): readonly string[] {
  try {
    read()
    return []
  } catch (error) {
    return [`${name}: ${(error as Error).message}`]
  }
}
