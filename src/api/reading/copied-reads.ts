/** Runs the reads whose routes have `isCopied`, for the feature that keeps client agents' caches up to date. */
import { apiRequest } from '../../ports/request.ts'
import { omissionsHeader } from '../../ports/route.ts'
import { callOf } from '../call.ts'
import type { BoundRoute } from '../routing/route.ts'
import type { RouteTable } from '../routing/route-table.ts'
import type { CopiedReads } from './registry-context.ts'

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
