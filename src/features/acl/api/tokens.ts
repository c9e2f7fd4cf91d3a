/** Endpoints for ACL tokens. Global tokens are written in the primary datacenter, local tokens in any datacenter. */
import { markDeleted } from '../../../access/initial-token.ts'
import { withHashes } from '../../../access/new-token.ts'
import { findToken } from '../../../access/token-policies.ts'
import { readTokenBody } from '../json/bodies.ts'
import { tokenJson } from '../json/records.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import { uuidFault } from '../../../consul-json/uuid.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { anonymousAccessorId, badRequest, failure } from '../../../base/failure.ts'
import type { TokenData, TokenRecord } from '../../../state/access.ts'
import { accessTables, type AccessGroup } from '../../../state/access-reader.ts'
import type { Query } from '../../../state/reader.ts'
import type { TableQueries } from '../../../state/schema/table-queries.ts'
import {
  askPrimary,
  cannotDelete,
  hasLocalTokens,
  isPrimary,
  knowsToken,
  missing,
  orNotFound,
  refusal,
  remove,
  save,
  type AclContext,
} from './context.ts'
import { keepingManager } from './last-manager.ts'
import { nameOf, withNames } from './names.ts'
import { changedToken, isExpired, newToken } from './token-data.ts'
import { expandedToken } from './token-expanded.ts'
import { warningsForToken } from './displacement-warnings.ts'
import { withWarnings } from '../../../api/replies.ts'
import type { Call } from '../../../api/call.ts'
import type { QueryString } from '../../../api/query-string.ts'
import { read } from '../../../api/reading/registry-context.ts'
import type { Visibility } from '../../../api/reading/visibility.ts'
import { tokenOf } from '../../../api/rights.ts'
import type { Stamping } from '../../../ports/stamp.ts'

const hidden = '<hidden>'

/** Callers that may only read tokens must not see the secrets, or they could use them. */
const mayUseTokens = (authorizer: Authorizer): boolean => authorizer.allows('acl', 'write', '')

const withoutSecret = (token: TokenRecord): TokenRecord => ({ ...token, secretId: hidden })

const visibleToken: Visibility<TokenRecord | undefined> = {
  isOpenTo: mayUseTokens,
  lacksRows: () => false,
  partFor: (token) => token && withoutSecret(token),
}

const visibleTokens: Visibility<readonly TokenRecord[]> = {
  isOpenTo: mayUseTokens,
  lacksRows: () => false,
  partFor: (tokens) => tokens.map(withoutSecret),
}

export async function listTokens(context: AclContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { access } = registry.state
  const localToken = (): TokenRecord | undefined =>
    access
      .all('tokens')
      .run()
      .value.find(({ isLocal }) => isLocal)
  if (!isPrimary(context) && !knowsToken(context, localToken())) return askPrimary(context, call)
  const wanted = tokensWanted(registry.state.table(accessTables.tokens), call.query)
  const validNow = (tokens: readonly TokenRecord[]): TokenRecord[] => {
    const nowMs = registry.nowMs()
    return tokens.filter((token) => !isExpired(token, nowMs))
  }
  // Expired tokens stay in the state until the leader removes them.
  const { value: present } = wanted.run()
  const expired = present.length - validNow(present).length
  return read(context, call, {
    query: withNames(wanted, access),
    form: `${call.query.toString()} ${expired}`,
    visible: visibleTokens,
    encode: (tokens) =>
      encodeRows(validNow(tokens), (token) => JSON.stringify(tokenJson(token, nameOf(access)))),
  })
}

type Tokens = TableQueries<TokenRecord, never, AccessGroup>

/** By query parameter. `wanted` is in lower case. */
const filters: Readonly<Record<string, (tokens: Tokens, wanted: string) => Query<readonly TokenRecord[]>>> = {
  policy: (tokens, wanted) => tokens.where('policies', wanted),
  role: (tokens, wanted) => tokens.where('roles', wanted),
  authmethod: (tokens, wanted) => tokens.where('authMethod', wanted),
  servicename: (tokens, wanted) => tokens.where('services', wanted),
}

function tokensWanted(tokens: Tokens, query: QueryString): Query<readonly TokenRecord[]> {
  const [first, ...others] = Object.entries(filters).flatMap(([name, select]) => {
    const wanted = query.first(name)
    return wanted ? [select(tokens, wanted.toLowerCase())] : []
  })
  if (others.length === 0) return first ?? tokens.all()
  throw refusal('can only filter by one of policy, role, serviceName, or methodName at a time')
}

/** The secret is sufficient to read the token. */
export async function readOwnToken(context: AclContext, call: Call): Promise<ApiReply> {
  const secret = tokenOf(call.request)
  // Clients call this endpoint to find out whether they have a token.
  if (secret === '') throw failure('access.unknown-token')
  if (!hasLocalTokens(context)) return askPrimary(context, call)
  const { registry } = context
  const { access } = registry.state
  await registry.readBarrier('default')
  // A new token may not have been replicated yet.
  if (!isPrimary(context) && !access.tokenBySecret(registry.hashOf(secret))) {
    const reply = await askPrimary(context, call).catch(() => undefined)
    if (reply?.status === 200 && !(JSON.parse(reply.body.toString()) as { readonly Local: boolean }).Local)
      return reply
  }
  const token = tokenBySecret(context, secret)
  const isFull = call.query.has('expanded')
  return read(context, call, {
    query: withNames(access.one('tokens', token.accessorId), access),
    form: String(isFull),
    visible: { isOpenTo: () => true, partFor: (value) => value },
    encode: (found) =>
      found && encodeJson(isFull ? expandedToken(found, context) : tokenJson(found, nameOf(access))),
  })
}

/** Throws `access.unknown-token`, also for expired tokens. */
export function tokenBySecret({ registry }: AclContext, secret: string): TokenRecord {
  const hashOf = (text: string): string => registry.hashOf(text)
  const token = findToken(registry.state.access, secret, { hashOf, nowMs: registry.nowMs() })
  if (token) return token
  throw failure('access.unknown-token')
}

export async function readToken(context: AclContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw missing('token AccessorID')
  const { registry } = context
  const { access } = registry.state
  const one = withNames(access.one('tokens', call.rest), access)
  if (!knowsToken(context, one.run().value)) return askPrimary(context, call)
  const isValid = (token: TokenRecord | undefined): token is TokenRecord =>
    token !== undefined && !isExpired(token, registry.nowMs())
  const isFull = call.query.has('expanded')
  const reply = await read(context, call, {
    query: one,
    form: `${isFull} ${isValid(one.run().value)}`,
    visible: visibleToken,
    encode: (token) =>
      isValid(token)
        ? encodeJson(isFull ? expandedToken(token, context) : tokenJson(token, nameOf(access)))
        : undefined,
  })
  return orNotFound(reply, 'token')
}

export async function createToken(context: AclContext, call: Call): Promise<ApiReply> {
  const body = readTokenBody(call.request.body)
  if (!body.Local && !isPrimary(context)) return askPrimary(context, call)
  call.rights.require('acl', 'write')
  if (!hasLocalTokens(context)) throw refusal('Local tokens are disabled')
  return saveToken(context, call.request, newToken(body, context.registry))
}

/** `PUT /v1/acl/token/:id`, and `…/clone`. */
export async function writeToken(context: AclContext, call: Call): Promise<ApiReply> {
  const [, id = call.rest, verb] = /^(.*)(\/clone)$/s.exec(call.rest) ?? []
  const body = readTokenBody(call.request.body)
  if (verb === undefined && body.AccessorID !== '' && body.AccessorID !== id) {
    throw badRequest('Token Accessor ID in URL and payload do not match')
  }
  const { registry } = context
  const token = registry.state.access.one('tokens', id).run().value
  if (!isPrimary(context) && !token?.isLocal) return askPrimary(context, call)
  call.rights.require('acl', 'write')
  if (!token || isExpired(token, registry.nowMs())) {
    throw verb ? failure('access.unknown-token') : refusal(`Cannot find token ${JSON.stringify(id)}`)
  }
  if (verb) return saveToken(context, call.request, copyOf(context, token, body.Description))
  const data = changedToken(body, token, registry)
  return keepingManager(context, call.request, { kind: 'tokens', id, data }, () =>
    saveToken(context, call.request, data, token),
  )
}

function copyOf({ registry }: AclContext, token: TokenRecord, description: string): TokenData {
  if (token.authMethod !== '') throw refusal('Cannot clone a token created from an auth method')
  const { createIndex: _, modifyIndex: _modified, ...data } = token
  const fresh = {
    accessorId: registry.newId(),
    secretId: registry.newId(),
    createdAtMs: registry.nowMs(),
    description: description || token.description,
  }
  return withHashes({ ...data, ...fresh }, registry)
}

async function saveToken(
  context: AclContext,
  request: Stamping,
  data: TokenData,
  existing?: TokenRecord,
): Promise<ApiReply> {
  const { access } = context.registry.state
  const method = access.one('authMethods', data.authMethod).run().value
  const reply = await save(
    context,
    request,
    { kind: 'tokens', id: data.accessorId, data, existing, method },
    (token) => tokenJson(token, nameOf(access)),
  )
  return withWarnings(reply, await warningsForToken(context, data))
}

export async function deleteToken(context: AclContext, call: Call): Promise<ApiReply> {
  const { rest: id, request } = call
  if (id === '') throw missing('token AccessorID')
  if (uuidFault(id) !== undefined) throw refusal('Token ID is missing or an invalid UUID')
  if (id === anonymousAccessorId) throw refusal('Delete operation not permitted on the anonymous token')
  const token = context.registry.state.access.one('tokens', id).run().value
  if (!isPrimary(context) && !token?.isLocal) return askPrimary(context, call)
  call.rights.require('acl', 'write')
  if (!token) throw cannotDelete('token')
  if (token.secretId === tokenOf(request)) {
    throw refusal("Deletion of the request's authorization token is not permitted")
  }
  return keepingManager(context, request, { kind: 'tokens', id }, async () => {
    await markDeleted(context.registry, [token])
    return remove(context, request, 'tokens', token.accessorId)
  })
}
