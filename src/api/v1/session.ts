/** Sessions, which hold the locks of the key/value store. */
import { withNamespace } from '../../consul-json/namespace.ts'
import type { ApiReply, ApiRequest } from '../../ports/request.ts'
import type { ClassifiedHandler } from '../../ports/route.ts'
import { formatDurationMs, parseDurationMs } from '../../base/duration.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import type { Query } from '../../state/reader.ts'
import type { SessionData, SessionRecord } from '../../state/records.ts'
import { checksOf } from '../../state/tables/session-table.ts'
import type { Call } from '../call.ts'
import { encodeJson, encodeRows } from '../../consul-json/encode.ts'
import { durationFault, readSession, type SessionBody } from '../../consul-json/session-body.ts'
import { sessionJson } from '../../consul-json/session.ts'
import { refuseForeign } from '../reading/read-options.ts'
import { read, write, type RegistryContext } from '../reading/registry-context.ts'
import { visibleSession, visibleSessions } from '../reading/visibility.ts'
import { jsonReply } from '../replies.ts'
import { nodeNameIn } from './catalog-rights.ts'
import type { Receipt } from '../../ports/stamp.ts'

/** The node of the agent that received the request. New sessions belong to it by default. */
const nodeHeader = 'x-proconsul-node'

export function askingNode({ headers }: ApiRequest): string {
  return decodeURIComponent(headers[nodeHeader] ?? '')
}

/** Adds the node of this agent to forwarded requests. */
export function fromNode(node: string, handler: ClassifiedHandler): ClassifiedHandler {
  return (request) => {
    if (!request.route.wantsNodeName) return handler(request)
    return handler({ ...request, headers: { ...request.headers, [nodeHeader]: encodeURIComponent(node) } })
  }
}

export function createSession(context: RegistryContext, call: Call): Promise<ApiReply> {
  return createPlacedSession(context, call, (asked) => asked)
}

/** `place` may choose another node and other checks. */
export async function createPlacedSession(
  context: RegistryContext,
  { request, rights }: Call,
  place: (asked: SessionData) => SessionData,
): Promise<ApiReply> {
  const { registry, settings } = context
  refuseForeign(request, registry.datacenter)
  const body = readSession(request.body)
  const id = registry.newId()
  const node = body.node ?? askingNode(request)
  if (node === '') throw refusal('Must provide Node')
  const placed = place({ ...body, id, node, behavior: 'release' })
  rights.require('session', 'write', nodeNameIn(registry.state, placed.node))
  const session: SessionData = { ...placed, behavior: behaviorOf(body) }
  refuseTtl(body.ttl, settings.sessionTtlMinMs)
  const added = registry.agentSync.addWaitingNode(session.node)
  if (added) await added
  const { index, result } = await registry.write({ type: 'create-session', session }, undefined, {
    guard: request.guard,
    recordId: id,
  })
  if ('refused' in result)
    throw refusal(`apply failed: ${result.refused}${sessionCheckAdvice(context, session)}`)
  return { ...jsonReply({ ID: id }), appliedIndex: index }
}

export function replayCreation(_context: unknown, _call: Call, { result, recordId }: Receipt): ApiReply {
  if ('refused' in result) throw refusal(`apply failed: ${result.refused}`)
  return jsonReply({ ID: recordId })
}

/** A snapshot may have brought such a check. Consul lets a session begin on a critical check of this type, and keeps the check passing while the session lasts. */
function sessionCheckAdvice({ registry }: RegistryContext, session: SessionData): string {
  const ids = new Set(checksOf(session))
  const checks = registry.state.nodeChecks(session.node).run().value
  const found = checks.find(
    ({ id, type, status }) => ids.has(id) && type === 'session' && status === 'critical',
  )
  return found
    ? `. Check '${found.id}' has the type "session", which is not supported: no session changes its status. Use a TTL check instead`
    : ''
}

export function destroySession(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { rest, request } = call
  refuseForeign(request, context.registry.datacenter)
  requireSession(context, call)
  return write(context, request, { type: 'end-sessions', ids: [idOf(rest)] })
}

/** Writes no log entry, because only the leader measures time. */
export async function renewSession(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { rest, request } = call
  refuseForeign(request, registry.datacenter)
  requireSession(context, call)
  const session = await registry.renewSession(idOf(rest))
  if (!session) throw failure('api.not-found', { reason: `Session id '${rest}' not found` })
  return jsonReply([shown(session, call)])
}

/** Throws `access.denied` if it is on a node whose sessions the caller may not change. */
function requireSession({ registry }: RegistryContext, { rest, rights }: Call): void {
  const session = registry.state.session(idOf(rest)).run().value
  if (session) rights.require('session', 'write', session.node)
}

export function readOneSession(context: RegistryContext, call: Call): Promise<ApiReply> {
  return read(context, call, {
    query: context.registry.state.session(idOf(call.rest)),
    form: '',
    visible: visibleSession,
    encode: (session) => encodeJson(session ? [shown(session, call)] : []),
  })
}

export function listSessions(context: RegistryContext, call: Call): Promise<ApiReply> {
  return readList(context, call, context.registry.state.sessions())
}

export function listNodeSessions(context: RegistryContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw failure('api.bad-request', { reason: 'Missing node name' })
  return readList(context, call, context.registry.state.nodeSessions(call.rest))
}

function readList(
  context: RegistryContext,
  call: Call,
  query: Query<readonly SessionRecord[]>,
): Promise<ApiReply> {
  const rowText = (session: SessionRecord): string => JSON.stringify(shown(session, call))
  return read(context, call, {
    query,
    form: '',
    visible: visibleSessions,
    encode: (sessions) => encodeRows(sessions, rowText),
  })
}

const shown = (session: SessionRecord, { request }: Call): object =>
  withNamespace(sessionJson(session), request.namespace)

/** Accepts any text. If it is not a UUID, there is no such session. */
function idOf(rest: string): string {
  if (rest === '') throw failure('api.bad-request', { reason: 'Missing session' })
  return rest.toLowerCase()
}

function behaviorOf({ behavior }: SessionBody): SessionData['behavior'] {
  if (behavior === '') return 'release'
  if (behavior === 'release' || behavior === 'delete') return behavior
  throw refusal(`Invalid Behavior setting '${behavior}'`)
}

export const ttlMsMax = 86_400_000

/** Patroni, for example, checks the beginning of this message and then requests a longer TTL. */
function refuseTtl(ttl: string, ttlMsMin: number): void {
  if (ttl === '') return
  const ttlMs = parseDurationMs(ttl)
  if (ttlMs === undefined) throw refusal(`Session TTL '${ttl}' invalid: ${durationFault(ttl)}`)
  if (ttlMs === 0 || (ttlMs >= ttlMsMin && ttlMs <= ttlMsMax)) return
  const range = `[${formatDurationMs(ttlMsMin)}=${formatDurationMs(ttlMsMax)}]`
  throw refusal(`Invalid Session TTL '${Math.round(ttlMs * 1e6)}', must be between ${range}`)
}

/** Consul returns status 500 for these errors, and clients rely on it. */
function refusal(reason: string): RegistryError {
  return failure('api.failed', { reason })
}
