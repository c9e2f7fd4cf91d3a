/** Runs the reads whose routes have `isCopied`, for the feature that keeps client agents' caches up to date. */
import { apiRequest, type ApiReply } from '../../ports/request.ts'
import { omissionsHeader } from '../../ports/route.ts'
import type { Query } from '../../state/reader.ts'
import { callOf } from '../call.ts'
import type { Rights } from '../rights.ts'
import type { BoundRoute } from '../routing/route.ts'
import type { RouteTable } from '../routing/route-table.ts'

export interface CopiedRead {
  /** The response is the same for every caller. */
  readonly isPublic: boolean
  /**
   * Answers from the state of this server, without waiting for a change. Calls `onQuery` in the turn of the event loop in
   * which it reads. Rejects where the handler does.
   */
  run(onQuery: (query: Query<unknown>) => void): Promise<ApiReply>
}

/** `target` is a path with its query. Undefined unless its route may be copied. */
export type CopiedReads = (target: string, rights: Rights) => CopiedRead | undefined

export function copiedReads(routes: RouteTable, bound: readonly BoundRoute[]): CopiedReads {
  const answers = new Map(bound.filter(([route]) => route.isCopied).map(([route, answer]) => [route, answer]))
  return (target, rights) => {
    const asked = apiRequest('GET', target)
    const headers = { [omissionsHeader]: '1' }
    // The first value of a parameter counts, so the target cannot make the read wait.
    const request = routes.classify({ ...asked, query: `stale&max_stale&index&${asked.query}`, headers })
    const answer = answers.get(request.route)
    if (!answer) return undefined
    const fixed = rights.fixedFor(request)
    return {
      isPublic: request.route.permission === 'none',
      async run(onQuery) {
        await fixed.renew()
        return answer({ ...callOf(request, fixed), onQuery })
      },
    }
  }
}
