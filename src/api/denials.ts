/** Decides which replies count as denials. */
import { RegistryError } from '../base/failure.ts'
import { denialIn, unknownTokenDenial, type Denial } from '../ports/denials.ts'
import type { ApiReply } from '../ports/request.ts'
import type { ClassifiedRequest } from '../ports/route.ts'

/** Agents ask about each token that they receive, and record its refusal themselves. */
export function denialOf(error: unknown, { route }: ClassifiedRequest): Denial | undefined {
  if (!(error instanceof RegistryError)) return undefined
  if (error.code !== 'access.unknown-token') return denialIn(error)
  return route.isAboutToken ? undefined : unknownTokenDenial
}

/** The length of `{"Node":null,"Services":null}`. All other empty results are `[]`, `{}` or no body. */
const noNodeBytes = 29

/** Whether a missing right may be why this read has found nothing. A stream of events shows nothing yet. */
export function isEmptyLookup(
  { route, scope }: ClassifiedRequest,
  { status, body, stream }: ApiReply,
): boolean {
  if (!route.looksUp || body.length > (route.looksUp === 'node' ? noNodeBytes : 2)) return false
  // What a peer shares has other rules.
  return (
    (status === 200 || status === 404) && (!stream || route.isEndless === true) && scope.peer === undefined
  )
}
