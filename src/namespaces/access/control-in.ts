import type { AccessControl } from '../../api/rights.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { authorizerIn, type Caller, type Callers } from '../../ports/access.ts'
import { withSyncRights } from './sync-rights.ts'

/** Access control for the parts of one namespace. Tokens are still resolved and cached once for all namespaces. */
export function controlIn(control: AccessControl, namespace: string): AccessControl {
  if (namespace === (control.namespace ?? defaultNamespace)) return control
  return { ...control, namespace, forRequest: withSyncRights, callers: callersIn(control.callers, namespace) }
}

function callersIn(callers: Callers, namespace: string): Callers {
  const known = new WeakMap<Caller, Caller>()
  const inside = (caller: Caller): Caller => {
    const found = known.get(caller)
    if (found) return found
    const made = { ...caller, authorizer: authorizerIn(caller.authorizer, namespace) }
    known.set(caller, made)
    return made
  }
  return {
    of(secret) {
      const found = callers.of(secret)
      return found instanceof Promise ? found.then(inside) : inside(found)
    },
    authorizerOf(accessorId) {
      const authorizer = callers.authorizerOf?.(accessorId)
      return authorizer && authorizerIn(authorizer, namespace)
    },
  }
}
