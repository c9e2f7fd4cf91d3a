/** Login and logout: creates and deletes the tokens of applications that use an auth method. */
import { withHashes } from '../../../access/new-token.ts'
import { readLoginBody } from '../json/bodies.ts'
import { tokenJson } from '../json/records.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import type { AuthMethodRecord, BindingRuleData, TokenData } from '../../../state/access.ts'
import { accessTables } from '../../../state/access-reader.ts'
import { foldCase } from '../../../state/topics.ts'
import type { AuthMethod, VerifiedIdentity } from '../login/auth-method.ts'
import { authMethodOf } from '../login/auth-methods.ts'
import { allowsNothing, bindingsFor, matchingRules, type Bindings } from '../login/binding.ts'
import { askPrimary, hasLocalTokens, isPrimary, refusal, remove, save, type AclContext } from './context.ts'
import { nameOf } from './names.ts'
import type { Call } from '../../../api/call.ts'
import { tokenOf } from '../../../api/rights.ts'
import { tokenBySecret } from './tokens.ts'
import type { Stamping } from '../../../ports/stamp.ts'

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
  return logInWith(context, request, AuthMethod, { bearerToken: BearerToken.trim(), note: noteOf(Meta) })
}

/** The login's metadata, formatted for the token's description. */
export const noteOf = (meta: Readonly<Record<string, string>> = {}): string =>
  Object.keys(meta).length > 0 ? `: ${JSON.stringify(meta)}` : ''

interface Login {
  readonly bearerToken: string
  readonly note: string
}

async function logInWith(
  context: AclContext,
  request: Stamping,
  methodName: string,
  given: Login,
): Promise<ApiReply> {
  const { registry } = context
  const current = registry.state.access.one('authMethods', methodName)
  const record = current.run().value
  if (!record) throw failure('access.unknown-method', { name: methodName })
  const method = await authMethodOf(record, context)
  const identity = await method.login(given.bearerToken)
  // An issuer can take seconds to respond, and the auth method may have stopped trusting it in the meantime.
  if (current.run().value !== record) return logInWith(context, request, methodName, given)
  const bindings = bindingsFor(identity, rulesFor(context, record, method, identity), context)
  if (allowsNothing(bindings)) {
    const withheld = identity.withheld?.join(', ')
    const hint = withheld ? `; the issuer left out ${withheld}, as Entra ID does above 200 groups` : ''
    throw failure('access.refused', { reason: `no binding rule matches${hint}` })
  }
  const description = `token created via login${given.note}`
  return saveLogin(context, request, record, {
    accessorId: registry.newId(),
    description,
    bindings,
    ttlMs: record.maxTokenTtlMs,
  })
}

/** Returns the auth method's binding rules that match the identity. */
export function rulesFor(
  context: AclContext,
  { name }: AuthMethodRecord,
  method: AuthMethod,
  identity: VerifiedIdentity,
): readonly BindingRuleData[] {
  const own = context.registry.state
    .table(accessTables.bindingRules)
    .rows()
    .where('authMethod', foldCase(name))
  return matchingRules(
    identity,
    own.filter(({ authMethod }) => authMethod === name),
    method,
    context,
  )
}

interface Admission extends Pick<TokenData, 'accessorId' | 'description' | 'person'> {
  readonly bindings: Bindings
  /** 0 if the token does not expire. */
  readonly ttlMs: number
}

/** Creates the token and returns it as the response. */
export function saveLogin(
  context: AclContext,
  request: Stamping,
  method: AuthMethodRecord,
  { accessorId, description, person, bindings, ttlMs }: Admission,
): Promise<ApiReply> {
  const { registry } = context
  const createdAtMs = registry.nowMs()
  const token = {
    accessorId,
    secretId: registry.newId(),
    description,
    ...bindings,
    isLocal: method.tokenLocality !== 'global',
    authMethod: method.name,
    expiresAtMs: ttlMs === 0 ? undefined : createdAtMs + ttlMs,
    createdAtMs,
    ...(person !== undefined && { person }),
  }
  return save(
    context,
    request,
    { kind: 'tokens', id: accessorId, data: withHashes(token, registry), method },
    (saved) => tokenJson(saved, nameOf(registry.state.access)),
  )
}

export async function logout(context: AclContext, call: Call): Promise<ApiReply> {
  const secret = tokenOf(call.request)
  if (secret === '') throw failure('api.disabled', { reason: 'Supplied token does not exist' })
  const { registry } = context
  // Global tokens work in this datacenter even if they are not replicated.
  if (!isPrimary(context) && !registry.state.access.tokenBySecret(registry.hashOf(secret))?.isLocal)
    return askPrimary(context, call)
  const token = tokenBySecret(context, secret)
  if (token.authMethod === '') {
    throw failure('access.refused', { reason: "token wasn't created via login" })
  }
  return remove(context, call.request, 'tokens', token.accessorId)
}

export function requireLocalTokens(context: AclContext): void {
  if (hasLocalTokens(context)) return
  const remedy = `set acl.enable_token_replication, or log in at the datacenter ${context.acl.primaryDatacenter}`
  throw refusal(`Token replication is required for auth methods to function; ${remedy}`)
}
