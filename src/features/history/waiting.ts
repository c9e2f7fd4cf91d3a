/** Lets a blocking query sleep through the changes that it does not select, although the history has one index. */
import type { Query } from '../../state/index.ts'
import type { EntryLog } from './entry-log.ts'
import type { Entry } from './records.ts'

interface Waiting {
  /** The index that the client has, or 0. */
  readonly known: number
  readonly log: () => EntryLog
  readonly concerns: (entry: Entry) => boolean
}

/** A client that is further behind gets its answer immediately, so that no request holds up the server. */
const examinedMax = 10_000

/** The result keeps the client's index until an entry concerns the client, or may have. */
export function waitingFor<T>(query: Query<T>, { known, log, concerns }: Waiting): Query<T> {
  let quietUntil = known
  const isQuietUntil = (index: number): boolean => {
    if (index === quietUntil) return true
    const news = log().allSince(quietUntil)
    if (news?.at(-1)?.createIndex !== index || news.length > examinedMax || news.some(concerns)) return false
    quietUntil = index
    return true
  }
  return {
    key: query.key,
    topics: [],
    // The topic moves with every change in the cluster, so the server looks once for several.
    busyTopics: query.topics,
    run() {
      const answer = query.run()
      if (known === 0 || !isQuietUntil(answer.index)) return answer
      return {
        index: known,
        get value() {
          return answer.value
        },
      }
    },
  }
}
