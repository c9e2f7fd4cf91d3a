/** The parameter `search` of the lists of changes, and the header that says where such a list begins. */
import type { QueryString } from '../../api/query-string.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import { invalid } from './parameters.ts'

const termsMax = 200

export interface Search {
  /** Identifies the search in cache keys. Empty if there is none. */
  readonly form: string
  /** `texts` is called only if there is a search. */
  finds(texts: () => readonly (string | undefined)[]): boolean
}

/** Each word must occur in a row, in any case. Of the alternatives in `a|b`, one is enough. */
export function searchOf(query: QueryString): Search {
  const given = query.first('search') ?? ''
  const words = given
    .toLowerCase()
    .split(/\s/)
    .map((word) => word.split('|').filter(Boolean))
    .filter((terms) => terms.length > 0)
  if (words.flat().length > termsMax)
    throw invalid('search', `${given.slice(0, 40)}…`, `at most ${termsMax} words and alternatives`)
  return {
    form: words.map((terms) => terms.join('|')).join(' '),
    finds(texts) {
      if (words.length === 0) return true
      const text = texts().join(' ').toLowerCase()
      return words.every((terms) => terms.some((term) => text.includes(term)))
    },
  }
}

/** Without it, a search for an evicted change would look as if nothing had happened. `time` is in seconds. */
export const beginningHeader = (time: number | undefined): Readonly<Record<string, string>> | undefined =>
  time ? { 'X-Proconsul-History-From': timeOfSeconds(time) } : undefined
