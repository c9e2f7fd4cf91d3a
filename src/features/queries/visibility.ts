/** Decides which prepared queries callers may see, and whether they also see the queries' tokens. */
import type { Visibility } from '../../api/reading/visibility.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { PreparedQueryRecord } from './record.ts'
import { hiddenToken } from './json.ts'

/** This only decides what is shown; it is not a permission that the caller needs. */
const managesTokens = (authorizer: Authorizer): boolean => authorizer.allowsAllBelow('acl', 'write', '')

export function withoutToken(query: PreparedQueryRecord, authorizer: Authorizer): PreparedQueryRecord {
  return query.token === '' || managesTokens(authorizer) ? query : { ...query, token: hiddenToken }
}

/** Unnamed queries are only for callers who know their IDs. */
export function hasName({ name, template }: Pick<PreparedQueryRecord, 'name' | 'template'>): boolean {
  return name !== '' || template.type !== ''
}

export const visibleQueries: Visibility<readonly PreparedQueryRecord[]> = {
  isOpenTo: managesTokens,
  lacksRows: (queries, part) => part.length < queries.filter(hasName).length,
  partFor(queries, authorizer) {
    const part = queries
      .filter((query) => hasName(query) && authorizer.allows('query', 'read', query.name))
      .map((query) => withoutToken(query, authorizer))
    return part.length === queries.length && part.every((query, at) => query === queries[at]) ? queries : part
  },
}

export const visibleQuery: Visibility<PreparedQueryRecord | undefined> = {
  isOpenTo: managesTokens,
  lacksRows: () => false,
  partFor: (query, authorizer) => query && withoutToken(query, authorizer),
}
