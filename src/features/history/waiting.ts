/** Lets a blocking query ignore changes that it does not select, although the history has a single index. */
import type { Query } from '../../state/index.ts'
import type { EntryLog } from './entry-log.ts'
import type { Entry } from './records.ts'

interface Waiting {
  /** The index that the client has, or 0. */
  readonly known: number
  readonly log: () => EntryLog
  readonly concerns: (entry: Entry) => boolean
}

/** A client that is further behind gets an immediate response, so that no request stalls the server. */
const examinedMax = 10_000

/** The result keeps the client's index until an entry is, or may have been, relevant to the client. */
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
    // This topic fires on every change in the cluster, so the server coalesces its wake-ups.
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
