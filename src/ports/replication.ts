/** How a feature gets a table replicated from the primary datacenter. `src/follow/replication.ts` implements it. */
import type { ApiReply } from './request.ts'

export interface Replicator {
  /** Call this before the server leads. The status stays up to date. */
  add<Row>(table: ReplicatedTable<Row>): TableStatus
}

export interface ReplicatedTable<Row> {
  /** The table's name as it appears in Consul's metrics. */
  readonly name: 'acl-policies' | 'acl-roles' | 'acl-tokens' | 'config-entries'
  /** The path of the blocking endpoint that takes `?since=` and `?after=`. */
  readonly path: string
  /** Changes within this time are copied together. */
  readonly intervalMs: number
  /** Throws if the reply is a failure. */
  read(reply: ApiReply): Page<Row>
  keyOf(row: Row): string
  /** Without the indexes, which belong to another log. */
  contentOf(row: Row): string
  copyOf(key: string): Row | undefined
  copies(): readonly Row[]
  /** Whether the row refers to a row of another table that is not here yet. It then waits some seconds for that row. */
  isDangling?(row: Row): boolean
  /** Resolves with the reason if it has left out some rows. They are offered again with the next change. */
  write(
    difference: Readonly<Record<'added' | 'changed' | 'removed', readonly Row[]>>,
    page: Page<Row>,
  ): Promise<string | void>
}

export interface Page<Row> {
  /** The ID of the cluster that the index belongs to. */
  readonly cluster?: string
  /** The pages have all rows, so others must be deleted. */
  readonly isWhole: boolean
  /** There is no evidence that the table has ever had a row. */
  readonly isBlank?: true
  readonly rows: readonly Row[]
  /** The keys of deleted rows. */
  readonly removed: readonly string[]
  /** The value of `?after=` for the next page, if there is one. */
  readonly next?: string | number
}

export interface TableStatus {
  readonly isRunning: boolean
  /** An index of the primary datacenter. All changes up to it have been replicated. */
  readonly index: number
  readonly succeededAtMs: number | undefined
  /** The latest failure, even if it has since been resolved. */
  readonly failure: { readonly atMs: number; readonly message: string } | undefined
}

/** `write` would destroy data that was not replicated from the primary. The message lists the data, and explains how to confirm. */
export class NeedsConsent extends Error {}
