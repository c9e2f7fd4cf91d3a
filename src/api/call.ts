import type { ClassifiedRequest } from '../ports/route.ts'
import type { Query } from '../state/reader.ts'
import { nameInPath } from './name-in-path.ts'
import { QueryString } from './query-string.ts'
import { allRights, type Rights } from './rights.ts'

/** A request as handlers see it. */
export interface Call {
  readonly request: ClassifiedRequest
  readonly query: QueryString
  /** The decoded part of the path after the route's pattern: a key, a name or an ID. */
  readonly rest: string
  readonly rights: Rights
  /** Called with the query from which `read` builds its response. */
  readonly onQuery?: (query: Query<unknown>) => void
}

const noQuery = new QueryString('')

export function callOf(request: ClassifiedRequest, rights: Rights = allRights): Call {
  return {
    request,
    query: request.query === '' ? noQuery : new QueryString(request.query),
    rest: nameInPath(request),
    rights,
  }
}

/** The queue owner to which this call's work is attributed, for fair scheduling. */
export const ownerOf = ({ rights, request }: Call): string =>
  `${rights.accessorId} ${request.caller?.remoteAddress}`
