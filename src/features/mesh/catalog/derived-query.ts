/** Builds a query from others, where their results decide which further ones it needs. */
import type { Query, Topic } from '../../../state/reader.ts'

/** Returns a function for the result of a query, on which the derived query then depends. */
export type Use = <T>(query: Query<T>) => () => T

/**
 * `plan` should be quick, and leave the work to the function that it returns: most callers only need the index. That index
 * never decreases, because whatever removes a dependency is a newer change of one that stays.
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
