/** Builds a query from other queries, whose results determine which further queries it needs. */
import type { Query, Topic } from '../../../state/reader.ts'

/** Registers a dependency on a query, and returns a getter for its result. */
export type Use = <T>(query: Query<T>) => () => T

/**
 * `plan` should be cheap and leave the work to the function that it returns, because most callers only need the index. The
 * index never decreases, because a dependency is only removed by a newer change to a remaining dependency.
 */
export function derivedQuery<T>(key: string, plan: (use: Use) => () => T): Query<T> {
  const planned = (): { index: number; topics: Topic[]; compute: () => T } => {
    const topics: Topic[] = []
    let index = 1
    const compute = plan((query) => {
      const answer = query.run()
      index = Math.max(index, answer.index)
      for (const topic of query.topics) topics.push(topic)
      return () => answer.value
    })
    return { index, topics, compute }
  }
  return {
    key,
    get topics() {
      return planned().topics
    },
    run() {
      const { index, compute } = planned()
      let result: { readonly value: T } | undefined
      return {
        index,
        get value() {
          return (result ??= { value: compute() }).value
        },
      }
    },
  }
}
