import { withNamespace } from '../../consul-json/namespace.ts'
import { compareKeys } from '../../base/order.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import { warningsHeaders } from '../../domain/warnings-header.ts'
import type { CheckData, CheckStatus } from '../../state/records.ts'
import type { AgentContext, OwnerContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import { checkFields } from '../filter/fields.ts'
import { filterInSteps } from '../../base/steps.ts'
import { filterOf } from '../filter/filter.ts'
import { agentCheckJson, parseStatus } from '../../consul-json/check.ts'
import { checkDefinition, readCheckBody } from '../../consul-json/check-body.ts'
import { decodeBody, object, text } from '../../records/decode.ts'
import { tokenOf, type Rights } from '../rights.ts'
import { withSyncError } from './agent-services.ts'
import { permissionFor, requireCheckRegistration, requireOwner } from './check-rights.ts'
import { emptyReply, jsonReply } from '../replies.ts'
import { forgetExpired, restoreByHeartbeat } from './expired-instances.ts'

const readUpdate = object({ Status: text, Output: text })

export async function list(context: AgentContext, { query, request, rights }: Call): Promise<ApiReply> {
  const { self, local } = context
  const { keep } = filterOf(query, checkFields)
  const services = local.services()
  const { rows, headers } = rights.shown([...local.checks()], ([, check]) =>
    permissionFor(context, check, 'read'),
  )
  const checks = rows.toSorted(compareKeys)
  const denials = local.denials()
  const shown = checks.map(([id, check]) => {
    const own = withNamespace(
      agentCheckJson(check, self.nodeName, services.get(check.serviceId)),
      request.namespace,
    )
    const json = { ...own, ExposedPort: local.table?.exposedPort(id) ?? 0 }
    return [id, withSyncError(json, denials.get(`check ${id}`))] as const
  })
  return jsonReply(Object.fromEntries(await filterInSteps(shown, ([, check]) => keep(check))), 200, headers)
}

/**
 * Returns the IDs of the checks that share this ID and that the caller may update, so that a service cannot block the
 * reports of another by taking the same ID. Throws `access.denied` or `api.not-found` if there are none.
 */
function writableChecks(context: OwnerContext, id: string, rights: Rights): readonly string[] {
  const checks = context.local.checksForUpdate(id)
  const [first] = checks
  if (!first) throw unknownCheck(id)
  const writable = checks.filter((check) => {
    const { resource, access, name } = permissionFor(context, check, 'write')
    return rights.allows(resource, access, name)
  })
  if (writable.length === 0) requireOwner(context, rights, first)
  return writable.map((check) => check.id)
}

export async function register(context: OwnerContext, { request, rights }: Call): Promise<ApiReply> {
  const { local } = context
  const body = decodeBody(request.body, readCheckBody)
  if (body.Name === '') throw failure('api.bad-request', { reason: 'Missing check name' })
  const definition = checkDefinition(body, 'Bad check status')
  requireCheckRegistration(context, rights, definition)
  await local.registerCheck(definition, tokenOf(request))
  return emptyReply
}

export async function deregister(context: OwnerContext, call: Call): Promise<ApiReply> {
  const { local } = context
  const { rest: id, rights } = call
  const check = local.checks().get(id) ?? firstSharer(context, id)
  if (!check) {
    await forgetExpired(context, call, 'check')
    throw unknownCheck(id)
  }
  requireOwner(context, rights, check)
  const sharers = check.id === id && check.serviceId !== '' ? writableChecks(context, id, rights) : []
  const others = sharers.filter((each) => local.checks().get(each)?.serviceId !== check.serviceId)
  // The request may come from any of these instances, and one that loses its check counts as healthy.
  if (others.length > 0) {
    const names = [`${id}@${check.serviceId}`, ...others].join(', ')
    const warning = `several instances share the check ID ${id}, so no check was removed; deregister the instance, or one of ${names}`
    return { ...emptyReply, headers: { ...emptyReply.headers, ...warningsHeaders([warning]) } }
  }
  if (await local.deregisterCheck(check.id)) return emptyReply
  throw unknownCheck(id)
}

/** The check that has kept a shared ID can be named like those that were renamed: `ID@SERVICE`. */
function firstSharer({ local }: OwnerContext, name: string): CheckData | undefined {
  const at = name.lastIndexOf('@')
  const check = at > 0 ? local.checks().get(name.slice(0, at)) : undefined
  return check?.serviceId && check.serviceId === name.slice(at + 1) ? check : undefined
}

const withoutProbe: ReadonlySet<string> = new Set(['ttl', 'alias', 'maintenance'])

/** Responds with the check and, in `Result`, the outcome of this run. They differ while the check waits for more results. */
export async function run(context: OwnerContext, { rest: id, rights }: Call): Promise<ApiReply> {
  const { self, local } = context
  const before = local.checks().get(id)
  if (!before) throw unknownCheck(id)
  requireOwner(context, rights, before)
  const name = JSON.stringify(id)
  if (withoutProbe.has(before.type)) {
    const reason = `Check ${name} has the type ${before.type} and has no probe; only checks with an Interval can be run`
    throw failure('api.bad-request', { reason })
  }
  const result = await local.runCheck(id)
  const check = local.checks().get(id)
  if (!check) throw unknownCheck(id)
  if (!result)
    throw failure('api.busy', { reason: `Check ${name} was replaced or stopped before it had a result` })
  // Another service may have taken the ID in the meantime.
  requireOwner(context, rights, check)
  const json = agentCheckJson(check, self.nodeName, local.services().get(check.serviceId))
  return jsonReply({ ...json, Result: { Status: result.status, Output: result.output } })
}

export function pass(context: OwnerContext, call: Call): Promise<ApiReply> {
  return setStatus(context, call, { status: 'passing', output: call.query.first('note') })
}

export function warn(context: OwnerContext, call: Call): Promise<ApiReply> {
  return setStatus(context, call, { status: 'warning', output: call.query.first('note') })
}

export function fail(context: OwnerContext, call: Call): Promise<ApiReply> {
  return setStatus(context, call, { status: 'critical', output: call.query.first('note') })
}

export function update(context: OwnerContext, call: Call): Promise<ApiReply> {
  const { Status, Output } = decodeBody(call.request.body, readUpdate)
  const status = parseStatus(Status)
  if (!status) throw failure('api.bad-request', { reason: `Invalid check status: '${Status}'` })
  return setStatus(context, call, { status, output: Output })
}

interface Update {
  readonly status: CheckStatus
  readonly output: string | undefined
}

async function setStatus(
  context: OwnerContext,
  call: Call,
  { status, output = '' }: Update,
): Promise<ApiReply> {
  const { local } = context
  const { rest: id } = call
  const restored = status === 'passing' ? restoreByHeartbeat(context, call) : undefined
  // An agent has its instances back at once, and keeps trying to save them. The cluster has to write first.
  const saved = restored?.catch(() => {})
  if (restored && !local.checksForUpdate(id).some(({ type }) => type === 'ttl')) await restored
  const only = call.rights.authorizer && writableChecks(context, id, call.rights)
  const outcome = local.updateCheck(id, status, output, only)
  if (outcome === 'unknown') throw unknownCheck(id)
  if (outcome === 'not-ttl') {
    throw failure('api.failed', { reason: `CheckID ${JSON.stringify(id)} does not have associated TTL` })
  }
  // An application that renews its login sends an expiring token. An operator's token must not end up in a registration.
  if (call.rights.expiresAtMs !== undefined && !call.rights.allows('acl', 'write'))
    for (const check of only?.flatMap((each) => local.checks().get(each) ?? []) ?? [])
      local.offerToken?.(check, tokenOf(call.request))
  // Clients with many checks must be able to renew them in time even if the cluster does not respond.
  if (outcome === 'updated') await Promise.all([saved, local.settled()])
  return emptyReply
}

function unknownCheck(id: string): Error {
  const hint = 'Ensure that the check ID is passed, not the check name.'
  return failure('api.not-found', { reason: `Unknown check ID ${JSON.stringify(id)}. ${hint}` })
}
