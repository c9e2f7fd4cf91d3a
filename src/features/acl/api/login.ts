/** Creates and deletes the tokens of programs that log in with an auth method. */
import { withHashes } from '../../../access/new-token.ts'
import { readLoginBody } from '../json/bodies.ts'
import { tokenJson } from '../json/records.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import type { TokenData } from '../../../state/access.ts'
import { authMethodOf } from '../login/auth-methods.ts'
import { allowsNothing, bindingsFor, matchingRules } from '../login/binding.ts'
import { askPrimary, change, hasLocalTokens, isPrimary, refusal, save, type AclContext } from './context.ts'
import { nameOf } from './names.ts'
import type { Call } from '../../../api/call.ts'
import { doneReply } from '../../../api/replies.ts'
import { tokenOf } from '../../../api/rights.ts'
import { tokenBySecret } from './tokens.ts'

/** A JWT contains JSON, which is parsed before its signature is verified. */
const bearerTokenMax = 131_072

export async function login(context: AclContext, { request }: Call): Promise<ApiReply> {
  requireLocalTokens(context)
  const { AuthMethod, BearerToken, Meta } = readLoginBody(request.body)
  if (BearerToken.length > bearerTokenMax) {
    throw badRequest(
      `BearerToken has ${BearerToken.length} characters, but at most ${bearerTokenMax} are allowed`,
    )
  }
  const { access } = context.registry.state
  const note = Meta && Object.keys(Meta).length > 0 ? `: ${JSON.stringify(Meta)}` : ''
  const data = await tokenFor(context, AuthMethod, { bearerToken: BearerToken.trim(), note })
  return save(context, { kind: 'tokens', id: data.accessorId, data }, (token) =>
    tokenJson(token, nameOf(access)),
  )
}

interface Login {
  readonly bearerToken: string
  /** For the description of the token. */
  readonly note: string
}

async function tokenFor(
  context: AclContext,
  methodName: string,
  { bearerToken, note }: Login,
): Promise<TokenData> {
  const { registry } = context
  const { access } = registry.state
  const current = access.one('authMethods', methodName)
  const record = current.run().value
  if (!record) throw failure('access.unknown-token')
  const method = await authMethodOf(record, context)
  const identity = await method.login(bearerToken)
  // An issuer can take seconds to answer, and the method may no longer trust it by then.
  if (current.run().value !== record) return tokenFor(context, methodName, { bearerToken, note })
  const rules = access
    .all('bindingRules')
    .run()
    .value.filter(({ authMethod }) => authMethod === record.name)
  const bindings = bindingsFor(identity, matchingRules(identity, rules, method, context), registry)
  if (allowsNothing(bindings)) throw failure('access.refused', { reason: 'no binding rule matches' })
  const createdAtMs = registry.nowMs()
  const { maxTokenTtlMs, tokenLocality } = record
  const token = {
    accessorId: registry.newId(),
    secretId: registry.newId(),
    description: `token created via login${note}`,
    ...bindings,
    isLocal: tokenLocality !== 'global',
    authMethod: record.name,
    expiresAtMs: maxTokenTtlMs === 0 ? undefined : createdAtMs + maxTokenTtlMs,
    createdAtMs,
  }
  return withHashes(token, registry)
}

export async function logout(context: AclContext, call: Call): Promise<ApiReply> {
  requireLocalTokens(context)
  const secret = tokenOf(call.request)
  if (secret === '') throw failure('api.disabled', { reason: 'Supplied token does not exist' })
  const token = tokenBySecret(context, secret)
  if (token.authMethod === '') {
    throw failure('access.refused', { reason: "token wasn't created via login" })
  }
  if (!token.isLocal && !isPrimary(context)) return askPrimary(context, call)
  return doneReply(true, await change(context, { set: {}, remove: { tokens: [token.accessorId] } }))
}

function requireLocalTokens(context: AclContext): void {
  if (!hasLocalTokens(context)) throw refusal('Token replication is required for auth methods to function')
}
