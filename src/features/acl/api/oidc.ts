/** The endpoints with which users log in through an identity provider. The flow's code loads with the first OIDC auth method. */
import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { socketHeader } from '../../../ports/route.ts'
import type { AuthMethodRecord, BindingRuleData } from '../../../state/access.ts'
import { readAuthUrlBody, readCallbackBody } from '../json/bodies.ts'
import { authMethodOf, whyOff } from '../login/auth-methods.ts'
import { allowsNothing, bindingsFor } from '../login/binding.ts'
import type { OidcAuth } from '../login/oidc/oidc.ts'
import { askPrimary, hasLocalTokens, isPrimary, refusal, type AclContext } from './context.ts'
import { noteOf, requireLocalTokens, rulesFor, saveLogin } from './login.ts'

/** One working day. Without an expiry, a user who has left the company would keep the token. */
const defaultTtlMs = 8 * 3_600_000
/** `Meta` is limited because it is carried in the provider's authorization URL. */
const noteBytesMax = 1_024

interface LoginChoice {
  readonly Name: string
  readonly DisplayName: string
  readonly Kind: 'no-icon'
  /** The datacenter in which to log in. */
  readonly Datacenter: string
  readonly TokenLocality: string
}

/** Lists the web UI's login buttons. A datacenter without OIDC methods lists the primary's methods whose tokens it accepts. */
export async function listOidcMethods(context: AclContext, call: Call): Promise<ApiReply> {
  const { state, datacenter } = context.registry
  await context.registry.readBarrier(call.request.scope.consistency ?? 'default')
  const own = (hasLocalTokens(context) ? state.access.all('authMethods').run().value : [])
    .filter((method) => method.type === 'oidc' && !whyOff(method))
    .map(({ name, displayName, tokenLocality }): LoginChoice => ({
      Name: name,
      DisplayName: displayName,
      Kind: 'no-icon',
      Datacenter: datacenter,
      TokenLocality: tokenLocality || 'local',
    }))
  if (own.length > 0 || isPrimary(context)) return jsonReply(own)
  const reply = await askPrimary(context, call)
  if (reply.status !== 200) return reply
  const others = JSON.parse(reply.body.toString()) as readonly LoginChoice[]
  return jsonReply(others.filter(({ TokenLocality }) => TokenLocality === 'global'))
}

export async function beginOidcLogin(context: AclContext, { request }: Call): Promise<ApiReply> {
  const { registry } = context
  const { AuthMethod, RedirectURI, ClientNonce, Meta } = readAuthUrlBody(request.body)
  const note = noteOf(Meta)
  const bytes = Buffer.byteLength(note)
  if (bytes > noteBytesMax)
    throw badRequest(`Meta has ${bytes} bytes, but at most ${noteBytesMax} are allowed`)
  const { method } = await oidcMethod(context, AuthMethod)
  const pending = {
    accessorId: registry.newId(),
    index: registry.state.applied,
    redirectUri: RedirectURI,
    note,
  }
  return jsonReply({
    AuthURL: await method.begin(pending, { clientNonce: ClientNonce, nowMs: registry.nowMs() }),
  })
}

export async function finishOidcLogin(context: AclContext, { request }: Call): Promise<ApiReply> {
  const { registry, log } = context
  const { access } = registry.state
  const body = readCallbackBody(request.body)
  const absent = (['State', 'Code'] as const).find((name) => body[name] === '')
  if (absent) throw badRequest(`Missing ${absent}`)
  const { record, method } = await oidcMethod(context, body.AuthMethod)
  const { accessorId, note, identity, person, summary } = await method.finish({
    state: body.State,
    code: body.Code,
    issuer: body.Iss,
    clientNonce: body.ClientNonce,
    nowMs: registry.nowMs(),
    address: request.headers[socketHeader] ?? '',
    cancellation: request.cancellation,
    tokens: access,
  })
  // A provider can take seconds to respond, and the auth method may have stopped trusting it in the meantime.
  if (access.one('authMethods', record.name).run().value !== record) {
    throw failure('access.refused', { reason: 'the auth method has changed during the login; log in again' })
  }
  const rules = rulesFor(context, record, method, identity)
  const bindings = bindingsFor(identity, rules, context)
  if (allowsNothing(bindings)) {
    const reason = `${whyNothing(rules, person)}. ${summary}`
    log.warn('rejected a user login', { method: record.name, reason })
    throw failure('access.refused', { reason })
  }
  const description = `token created via OIDC login${note}`
  const ttlMs = record.maxTokenTtlMs || defaultTtlMs
  const reply = await saveLogin(context, request, record, {
    accessorId,
    description,
    bindings,
    ttlMs,
    person,
  })
  log.info('a user logged in', { method: record.name, person, token: accessorId })
  return reply
}

function whyNothing(matching: readonly BindingRuleData[], person: string): string {
  if (matching.length === 0) return `no binding rule matches ${person}`
  const missing = matching.map(({ bindType, bindName }) => `${bindType} ${bindName}`).join(', ')
  return `the binding rules that match ${person} refer to objects that do not exist: ${missing}`
}

async function oidcMethod(
  context: AclContext,
  name: string,
): Promise<{ readonly record: AuthMethodRecord; readonly method: OidcAuth }> {
  const { registry } = context
  requireLocalTokens(context)
  // A new leader must see its predecessor's tokens, and a follower must see the current auth method.
  await registry.readBarrier('default')
  const record = registry.state.access.one('authMethods', name).run().value
  if (record?.type !== 'oidc') {
    const shown = JSON.stringify(name.slice(0, 128))
    throw badRequest(`the datacenter ${registry.datacenter} has no auth method ${shown} of type oidc`)
  }
  const off = whyOff(record)
  if (off) throw refusal(off)
  return { record, method: (await authMethodOf(record, context)) as OidcAuth }
}
