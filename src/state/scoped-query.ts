import type { Query, Topic } from './reader.ts'
import type { Tables } from './tables/tables.ts'

/** A query whose answer depends on one topic alone, and is cached until that topic changes. */
export function scopedQuery<T>(tables: () => Tables, topic: Topic, read: (tables: Tables) => T): Query<T> {
  return {
    key: topic,
    topics: [topic],
    isReady: () => tables().scopes.isReady(topic),
    run: () => tables().scopes.answer(topic, () => read(tables())),
  }
}
