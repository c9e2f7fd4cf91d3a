/** Endpoints for auth methods, which let applications and users log in. Each datacenter has its own auth methods. */
import { readAuthMethodBody } from '../json/bodies.ts'
import { authMethodJson, authMethodStubJson } from '../json/records.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { formatDurationMs } from '../../../base/duration.ts'
import { badRequest, RegistryError } from '../../../base/failure.ts'
import { isObject } from '../../../records/types.ts'
import type { AuthMethodData, AuthMethodRecord } from '../../../state/access.ts'
import { newAuthMethod } from '../login/auth-methods.ts'
import { deletes, isPrimary, missing, orNotFound, refusal, save, type AclContext } from './context.ts'
import { ttlMsMax, ttlMsMin } from './token-data.ts'
import type { Call } from '../../../api/call.ts'
import { read } from '../../../api/reading/registry-context.ts'
import { visibleToAll, type Visibility } from '../../../api/reading/visibility.ts'

export function listAuthMethods(context: AclContext, call: Call): Promise<ApiReply> {
  return read(context, call, {
    query: context.registry.state.access.all('authMethods'),
    form: '',
    visible: visibleToAll,
    encode: (methods) => encodeRows(methods, (method) => JSON.stringify(authMethodStubJson(method))),
  })
}

/** Settings that would let a reader impersonate us to Kubernetes or the identity provider. Names are case-insensitive. */
const secretSettings = new Set(['serviceaccountjwt', 'oidcclientsecret', 'pemkey'])

const hidden = '<hidden>'

function withoutSecrets<T>(settings: T): T {
  if (Array.isArray(settings)) return settings.map(withoutSecrets) as T
  if (!isObject(settings)) return settings
  const shown = Object.entries(settings).map(([name, value]) => [
    name,
    value && secretSettings.has(name.toLowerCase()) ? hidden : withoutSecrets(value),
  ])
  return Object.fromEntries(shown) as T
}

const visibleMethod: Visibility<AuthMethodRecord | undefined> = {
  isOpenTo: (authorizer) => authorizer.allows('acl', 'write', ''),
  lacksRows: () => false,
  partFor: (method) => method && { ...method, config: withoutSecrets(method.config) },
}

export async function readAuthMethod(context: AclContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw missing('auth method name')
  const reply = await read(context, call, {
    query: context.registry.state.access.one('authMethods', call.rest),
    form: '',
    visible: visibleMethod,
    encode: (method) => method && encodeJson(authMethodJson(method)),
  })
  return orNotFound(reply, 'auth method')
}

export async function writeAuthMethod(context: AclContext, { request, rest }: Call): Promise<ApiReply> {
  const body = readAuthMethodBody(request.body)
  const path = request.route.pattern.endsWith('/') ? rest : ''
  if (path !== '' && body.name !== '' && body.name !== path) {
    throw badRequest('AuthMethod Name in URL and payload do not match')
  }
  const name = path || body.name
  if (name === '') throw refusal('Invalid Auth Method: no Name is set')
  if (!/^[\w-]{1,128}$/.test(name)) {
    throw refusal("Invalid Auth Method: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
  }
  const existing = context.registry.state.access.one('authMethods', name).run().value
  const type = body.type || (existing?.type ?? '')
  if (existing && existing.type !== type) throw refusal('the Type field of an Auth Method is immutable')
  refuseHiddenSecrets(body.config)
  const data: AuthMethodData = {
    name: existing?.name ?? name,
    type,
    displayName: body.displayName,
    description: body.description,
    maxTokenTtlMs: checkedTtl(body.maxTokenTtlMs),
    tokenLocality: localityOf(context, body.tokenLocality),
    config: body.config,
    ...(type === 'oidc' && { salt: context.registry.newId() }),
  }
  await check(context, data)
  return save(context, request, { kind: 'authMethods', id: name, data }, authMethodJson)
}

/** Writing back a copy that was read without `acl:write`, and so has redacted secrets, would break all logins. */
function refuseHiddenSecrets(settings: unknown): void {
  if (!isObject(settings)) return
  for (const [name, value] of Object.entries(settings)) {
    if (value === hidden && secretSettings.has(name.toLowerCase()))
      throw refusal(
        `Invalid Auth Method: ${name} is "${hidden}"; provide the actual secret, which a token with acl:write can read`,
      )
    refuseHiddenSecrets(value)
  }
}

async function check(context: AclContext, data: AuthMethodData): Promise<void> {
  const prefix = 'Invalid Auth Method: '
  try {
    await (await newAuthMethod(data, context)).check()
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    throw refusal(error.message.startsWith(prefix) ? error.message : prefix + error.message)
  }
}

function checkedTtl(ttlMs: number): number {
  if (ttlMs === 0 || (ttlMs >= ttlMsMin && ttlMs <= ttlMsMax)) return ttlMs
  const [bound, limitMs] = ttlMs > ttlMsMax ? ['more', ttlMsMax] : ['less', ttlMsMin]
  throw refusal(`MaxTokenTTL ${formatDurationMs(ttlMs)} cannot be ${bound} than ${formatDurationMs(limitMs)}`)
}

function localityOf(context: AclContext, locality: string): AuthMethodData['tokenLocality'] {
  if (locality !== '' && locality !== 'local' && locality !== 'global') {
    throw refusal("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'")
  }
  if (locality === 'global' && !isPrimary(context)) {
    throw refusal("Invalid Auth Method: TokenLocality 'global' can only be used in the primary datacenter")
  }
  return locality
}

export const deleteAuthMethod = deletes('authMethods', { noun: 'auth method', id: 'auth method name' })
