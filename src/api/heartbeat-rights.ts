/**
 * An agent that restarts while no server runs cannot resolve any token. Its applications' heartbeats would be
 * rejected, and their healthy instances would fail and be deregistered. But the agent has saved the token with
 * which each check was registered, so that token may go on updating its check.
 */
import type { Authorizer, Caller } from '../ports/access.ts'
import type { ClassifiedRequest } from '../ports/route.ts'
import type { AgentContext } from './agent-context.ts'
import { nameInPath } from './name-in-path.ts'
import { tokenOf, type AccessControl } from './rights.ts'
import { permissionFor } from './v1/check-rights.ts'

export function withHeartbeatRights(control: AccessControl, context: AgentContext): AccessControl {
  const { local } = context
  const forRequest = (caller: Caller, request: ClassifiedRequest): Caller => {
    const mayUseSaved = caller.trustsSavedTokens && request.route.updatesCheck
    const own = (mayUseSaved ? local.checksForUpdate(nameInPath(request)) : [])
      .filter((check) => local.isTokenOf?.(check, tokenOf(request)))
      .map((check) => permissionFor(context, check, 'write'))
    if (own.length === 0) return control.forRequest?.(caller, request) ?? caller
    const authorizer: Authorizer = {
      id: 'saved token',
      allows: (resource, _, name) => own.some((each) => each.resource === resource && each.name === name),
      allowsAllBelow: () => false,
    }
    return { accessorId: caller.accessorId, authorizer }
  }
  return { ...control, forRequest }
}
