import type { Answer, ListQuery, Pages } from './reader.ts'
import type { KvTable } from './tables/kv-table.ts'
import * as topics from './topics.ts'

interface Reading<Row> {
  readonly key: string
  readonly run: (kv: KvTable) => Answer<readonly Row[]>
  readonly pages: (kv: KvTable) => Pages<Row> | undefined
}

/** A list of what is below a prefix. If the prefix has no keys, every change of any key counts. */
export function prefixQuery<Row>(
  table: () => KvTable,
  prefix: string,
  { key, run, pages }: Reading<Row>,
): ListQuery<Row> {
  return {
    key,
    topics: [topics.kvPrefixTopic(prefix)],
    get busyTopics() {
      return table().hasAny(prefix) ? undefined : [topics.keysTopic]
    },
    run() {
      const kv = table()
      const answer = run(kv)
      return kv.hasAny(prefix) ? answer : { index: Math.max(answer.index, kv.changedAt), value: [] }
    },
    prepare: () => table().prepare(prefix),
    pages: () => pages(table()),
  }
}
