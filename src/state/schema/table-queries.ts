import type { Answer, Query } from '../reader.ts'
import type { Stamped } from '../records.ts'
import { scopedQuery } from '../scoped-query.ts'
import type { Tables } from '../tables/tables.ts'
import type { CustomStore, StoreRef } from './custom-store.ts'
import { storedKey, type RowReader } from './rows.ts'
import type { Table } from './table.ts'
import { groupTopic, recordTopic, tableTopic } from './table-topics.ts'

/** The queries on one declared table. Each has the index of the last change to what it shows. */
export interface TableQueries<Row extends Stamped, Unique extends string, Group extends string> {
  /** Sorted by key. */
  all(): Query<readonly Row[]>
  get(key: string): Query<Row | undefined>
  /** Sorted by key. */
  where(group: Group, value: string): Query<readonly Row[]>
  /** A custom query, whose result changes with the whole table. `id` identifies it with its arguments, for caches. */
  select<T>(id: string, read: (rows: RowReader<Row, Unique, Group>) => T): Query<T>
  /** The current records, for reads that do not wait. A restore replaces them, so do not hold on to them. */
  rows(): RowReader<Row, Unique, Group>
  /** The keys of the records that were deleted after an index, or undefined if some may be missing. */
  removedAfter(index: number): readonly string[] | undefined
}

/** `tables` must return the current tables, because a restored snapshot replaces them. */
export function tableQueries(table: Table, tables: () => Tables): TableQueries<Stamped, string, string> {
  type Read<T> = (rows: RowReader<Stamped, string, string>) => T
  const whole = tableTopic(table)
  const rows = (): RowReader<Stamped, string, string> => tables().rows(table)
  const select = <T>(id: string, read: Read<T>): Query<T> => ({
    key: `${whole} ${id}`,
    topics: [whole],
    run: () => ({ index: tables().scopes.indexOf(whole), value: read(rows()) }),
  })
  const about = <T>(topic: string | undefined, id: string, read: Read<T>): Query<T> =>
    topic === undefined ? select(id, read) : scopedQuery(tables, topic, () => read(rows()))
  return {
    all: () => scopedQuery(tables, whole, () => rows().all()),
    get: (key) => about(recordTopic(table, storedKey(table, key)), `key ${key}`, (each) => each.get(key)),
    where: (group, value) =>
      about(groupTopic(table, group, value), `where ${group}=${value}`, (each) => each.where(group, value)),
    select: (id, read) => select(`select ${id}`, read),
    rows,
    removedAfter: (index) =>
      tables()
        .changes.removalsFrom(table.name)
        .after(index, () => true)
        ?.map(({ key }) => key),
  }
}

/** The queries on a table with a custom store. */
export interface StoreQueries<Store extends CustomStore> {
  /** A restore replaces the store, so do not hold on to it. */
  current(): Store
  /** Changes with the whole table. `read` runs when the value is first used, which must be before the next log entry. */
  query<T>(read: (store: Store) => T): Query<T>
}

export function storeQueries<Store extends CustomStore>(
  table: StoreRef<Store>,
  tables: () => Tables,
): StoreQueries<Store> {
  const topic = tableTopic(tables().schema.table(table.name))
  const current = (): Store => tables().store(table)
  const answer = <T>(read: (store: Store) => T): Answer<T> => {
    let value: T | undefined
    return {
      index: tables().scopes.indexOf(topic),
      get value() {
        return (value ??= read(current()))
      },
    }
  }
  return { current, query: (read) => ({ key: topic, topics: [topic], run: () => answer(read) }) }
}
