/** Extracts the sender and the target ID from a request to the agent's routes. */
import type { Call } from '../../api/call.ts'
import { callerOf } from '../../api/caller-address.ts'
import { reservedFor } from '../../domain/check-ids.ts'
import { readCheckBody } from '../../consul-json/check-body.ts'
import type { AddressGuard } from '../../ports/local-services.ts'
import type { ApiRequest } from '../../ports/request.ts'
import { decodeBody } from '../../records/decode.ts'
import { callersClaims, claimsOn, type Target } from './claims.ts'
import { agentPrefix, ownerPrefix } from './routes.ts'
import type { Subject, View } from './tables.ts'

/** For an ID that is also registered locally on this server: whether the caller means the cluster service instead. */
export function isClustersCaller(
  { view, isOwn }: { readonly view: View; readonly isOwn: AddressGuard },
  subject: Subject,
  request: ApiRequest,
): boolean {
  const caller = callerOf(request)
  return callersClaims(claimsOn(view, subject), caller).length > 0 && !isOwn(caller)
}

/** Returns the ID that a write request refers to. Undefined for a service registration. */
export function targetOf({ request, rest: id }: Call): Target | undefined {
  const [kind, verb] = request.route.pattern.replace(ownerPrefix, '').replace(agentPrefix, '').split('/')
  if (kind === 'service') return verb === 'register' ? undefined : { kind, id, use: 'change' }
  if (verb === 'register')
    return { kind: 'service', id: decodeBody(request.body, readCheckBody).ServiceID, use: 'change' }
  const inMaintenance = reservedFor(id)
  if (inMaintenance !== undefined) return { kind: 'service', id: inMaintenance, use: 'change' }
  return { kind: 'check', id, use: verb === 'deregister' || verb === 'run' ? 'change' : 'heartbeat' }
}
