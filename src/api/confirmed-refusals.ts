import { codeOf } from '../base/error-code.ts'
import type { Registry } from '../ports/registry.ts'
import type { ApiReply } from '../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../ports/route.ts'
import { allowsAge } from './reading/cached-read.ts'
import { noteDenial, type AccessControl } from './rights.ts'

const refusals = new Set<string | undefined>([
  'access.denied',
  'access.unknown-token',
  'access.not-bootstrapped',
])

/**
 * Permissions are checked before a read waits for the leader, and a follower applies a new token or policy a moment after its author
 * receives the response. A denied read is therefore retried if the state was behind, unless its caller accepts data of that age.
 * Only the final refusal is recorded.
 */
export function withConfirmedRefusals(
  next: ClassifiedHandler,
  registry: Pick<Registry, 'state' | 'contact' | 'readBarrier'>,
  access: AccessControl,
): ClassifiedHandler {
  const confirmed = async (
    request: ClassifiedRequest,
    reply: ApiReply,
    applied: number,
  ): Promise<ApiReply> => {
    const { route, scope } = request
    const contact = registry.contact()
    const acceptsState = scope.consistency === 'stale' && allowsAge(scope, contact)
    if (route.isWrite || acceptsState || !contact.knownLeader) return reply
    // Without a leader, the local state decides.
    await registry.readBarrier('default')?.catch(() => {})
    return registry.state.applied === applied ? reply : next(request)
  }
  return async (request) => {
    const { applied } = registry.state
    const first = await next(request)
    if (first.status !== 403 || !refusals.has(codeOf(first))) return first
    const { denial, ...reply } = await confirmed(request, first, applied)
    if (denial) noteDenial(access, request, denial)
    return reply
  }
}
