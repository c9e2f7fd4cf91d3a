/**
 * An agent's token has `node:write` in `default`, often from a node identity. The agent must still add its node to
 * each namespace that it joins, and remove dead instances there. So that right counts for the requests of its
 * sync. It must count for no others, or a token for the nodes of `default` could empty every catalog.
 */
import { nameInPath } from '../../api/name-in-path.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { authorizerIn, type Authorizer, type Caller } from '../../ports/access.ts'
import { syncHeader } from '../../ports/agent-sync.ts'
import type { ClassifiedRequest } from '../../ports/route.ts'

export function withSyncRights(caller: Caller, request: ClassifiedRequest): Caller {
  const { route, headers } = request
  if (!route.isUsedBySync || headers[syncHeader] === undefined) return caller
  const own = caller.authorizer
  const inDefault = authorizerIn(own, defaultNamespace)
  const ownsNode = (name: string): boolean => inDefault.allows('node', 'write', name)
  if (!route.isWrite && !ownsNode(nameInPath(request))) return caller
  const allowsWrite: Authorizer['allows'] = (resource, access, name) =>
    (resource === 'node' && ownsNode(name)) || own.allows(resource, access, name)
  // The catalog ignores the case of the name in the path, so the node that it finds is checked again. An entry
  // is shown only together with its node.
  const allowsRead: Authorizer['allows'] = (resource, _, name) =>
    resource === 'node' ? ownsNode(name) : resource === 'service'
  const allows = route.isWrite ? allowsWrite : allowsRead
  // With the token's own ID, an HTTP caller would get the cached answer.
  return { ...caller, authorizer: { id: `${own.id} for a sync`, allows, allowsAllBelow: () => false } }
}
