/** Returns the permissions of a token to client agents and to the servers of other datacenters. */
import { isBuiltIn } from '../../../access/built-in.ts'
import { awaitsCopies, findToken, policiesOf } from '../../../access/token-policies.ts'
import { anonymousAccessorId, failure } from '../../../base/failure.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { askPrimary, isPrimary, knowsToken, type AclContext } from '../api/context.ts'
import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import { tokenOf } from '../../../api/rights.ts'

/** The policies of the caller's own token that are valid in `?datacenter=`. */
export async function readTokenRights(context: AclContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { request, query } = call
  if (request.scope.consistency === 'consistent') await registry.readBarrier('default')
  const { access } = registry.state
  const secret = tokenOf(request)
  const hashOf = (text: string): string => registry.hashOf(text)
  const stored = findToken(access, secret, { hashOf, nowMs: registry.nowMs() })
  // Even without replication, there may still be stale replicas.
  const token = knowsToken(context, stored) ? stored : undefined
  // The token is valid but not stored here, so the primary datacenter must have it.
  if (!token && !isPrimary(context)) return askPrimary(context, call)
  if (token && !isPrimary(context) && awaitsCopies(token, access, registry.nowMs())) {
    const reply = await askPrimary(context, call).catch(() => undefined)
    if (reply?.status === 200) return reply
  }
  const datacenter = query.first('datacenter') ?? registry.datacenter
  if (token ? token.isLocal && datacenter !== registry.datacenter : secret !== '') {
    throw failure('access.unknown-token')
  }
  const policies = token ? policiesOf(token, { access, datacenter }) : []
  const roles = token?.roles.map((id) => access.one('roles', id).run().value) ?? []
  const sources = [token, ...roles, ...policies.map(({ record }) => record)]
  return jsonReply({
    AccessorID: token?.accessorId ?? anonymousAccessorId,
    Description: token?.person ?? token?.description,
    ExpiresAtMs: token?.expiresAtMs,
    ModifyIndex: sources.reduce((newest, source) => Math.max(newest, source?.modifyIndex ?? 0), 0),
    Policies: policies.map(({ id, name, rules }) => ({
      ID: isBuiltIn(id) ? id : undefined,
      Name: name,
      Rules: rules,
    })),
  })
}
