/** Endpoints that report what a token may do, and which rule decides that. */
import { explain } from '../../../access/explain.ts'
import type { NamedPolicy } from '../../../access/policy.ts'
import { policiesOf, type GrantedPolicy } from '../../../access/token-policies.ts'
import { readAuthorizations, readExplanationBody } from '../json/bodies.ts'
import {
  namespaceOfRight,
  type Access,
  type NamespacedPermission,
  type Resource,
} from '../../../ports/access.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { defaultNamespace, namespaceFault } from '../../../domain/namespace.ts'
import type { TokenRecord } from '../../../state/access.ts'
import { askPrimary, knowsToken, type AclContext } from './context.ts'
import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { Rights } from '../../../api/rights.ts'
import { tokenOf } from '../../../api/rights.ts'
import { readGranted } from '../tokens/policy-compiler.ts'
import { tokenBySecret } from './tokens.ts'

const resources: readonly Resource[] = [
  'acl',
  'agent',
  'event',
  'intention',
  'key',
  'keyring',
  'mesh',
  'node',
  'operator',
  'peering',
  'query',
  'service',
  'session',
]
const questionsMax = 64

export interface AuthorizationRequest {
  readonly Resource: string
  readonly Access: string
  readonly Segment: string
  /** Empty for `default`. It need not exist yet. */
  readonly Namespace: string
}

/** Returns whether the caller has each of the requested permissions. */
export async function authorize(_: AclContext, { request, rights }: Call): Promise<ApiReply> {
  const questions = readAuthorizations(request.body)
  if (questions.length > questionsMax) {
    throw badRequest(`Refusing to process more than ${questionsMax} authorizations at once`)
  }
  return jsonReply(
    questions.map((asked) => ({
      Resource: asked.Resource,
      Segment: asked.Segment || undefined,
      Access: asked.Access,
      Namespace: asked.Namespace === defaultNamespace ? undefined : asked.Namespace || undefined,
      Allow: isAllowed(asked, rights),
    })),
  )
}

function isAllowed(asked: AuthorizationRequest, rights: Rights): boolean {
  const authorizer = rights.authorizerIn(checkedNamespace(asked.Namespace))
  if (asked.Resource === 'key' && asked.Access.toLowerCase() === 'write-prefix') {
    return authorizer?.allowsAllBelow('key', 'write', asked.Segment) ?? true
  }
  const { resource, access, name } = permissionOf(asked)
  return authorizer?.allows(resource, access, name) ?? true
}

function checkedNamespace(given: string): string {
  const namespace = given || defaultNamespace
  const fault = namespaceFault(namespace)
  if (fault) throw badRequest(fault)
  return namespace
}

/** Throws `api.bad-request` for a resource or access that does not exist. */
export function permissionOf({
  Resource: typed,
  Access: level,
  Segment: name,
  Namespace,
}: AuthorizationRequest): NamespacedPermission {
  const resource = resources.find((known) => known === typed)
  if (!resource) throw badRequest(`Invalid ACL resource requested: ${JSON.stringify(typed)}`)
  const known: readonly Access[] = resource === 'key' ? ['read', 'list', 'write'] : ['read', 'write']
  const access = known.find((each) => each === level.toLowerCase())
  if (!access) throw badRequest(`Invalid access level for ${resource} resource: ${level}`)
  return { resource, access, name, namespace: namespaceOfRight(resource, checkedNamespace(Namespace)) }
}

/** Returns the deciding rule. Callers need no permission to query their own token. */
export async function explainAccess(context: AclContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { request, query } = call
  const own = registry.state.access.tokenBySecret(registry.hashOf(tokenOf(request)))
  if (!knowsToken(context, own)) {
    const target = `${request.query}&datacenter=${encodeURIComponent(registry.datacenter)}`
    return askPrimary(context, { ...call, request: { ...request, query: target } })
  }
  const datacenter = query.first('datacenter') ?? registry.datacenter
  const { AccessorID, ...asked } = readExplanationBody(request.body)
  const permission = permissionOf(asked)
  const token =
    AccessorID === '' ? tokenBySecret(context, tokenOf(request)) : otherToken(context, call, AccessorID)
  const granted = policiesOf(token, { access: registry.state.access, datacenter })
  const policies = granted.map(readable)
  const unreadable = policies.find((policy) => 'fault' in policy)
  if (unreadable) return jsonReply({ Allow: false, Policy: unreadable.name, Rule: unreadable.fault })
  const { defaultPolicy } = context.acl
  const { allowed, decidedBy, displaced } = explain(
    permission,
    policies as readonly NamedPolicy[],
    defaultPolicy,
  )
  return jsonReply({ Allow: allowed, Policy: decidedBy?.policy, Rule: decidedBy?.rule, Displaced: displaced })
}

/** Policies from Consul may be unreadable. Their tokens have no permissions. */
function readable({
  id,
  name,
  rules,
}: GrantedPolicy): NamedPolicy | { readonly name: string; readonly fault: string } {
  try {
    return { name, ...readGranted({ id, rules }) }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    return { name, fault: `it cannot be read: ${error.message}` }
  }
}

function otherToken({ registry }: AclContext, { rights }: Call, accessorId: string): TokenRecord {
  rights.require('acl', 'read')
  const token = registry.state.access.one('tokens', accessorId).run().value
  if (token) return token
  throw failure('api.not-found', { reason: 'Requested token does not exist: ACL not found' })
}
