/** Creates, lists, changes and deletes namespaces. */
import type { Call } from '../../api/call.ts'
import { isForced } from '../../api/query-string.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { waitFor } from '../../api/reading/wait-for.ts'
import { emptyReply, errorReply, jsonReply } from '../../api/replies.ts'
import type { Rights } from '../../api/rights.ts'
import { badRequest, failure } from '../../base/failure.ts'
import { compareText } from '../../base/order.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { warningsHeaders } from '../../domain/warnings-header.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type { Namespaces } from '../../ports/namespaces.ts'
import { refusalOf } from '../../ports/denials.ts'
import type { ApiReply } from '../../ports/request.ts'
import { observerHeader } from '../../ports/route.ts'
import type { Receipt } from '../../ports/stamp.ts'
import {
  conflictRefusal,
  hasOwnStore,
  isProductionIn,
  namespaceTable,
  productionRefusal,
  type NamespaceRecord,
  type PutNamespaceCommand,
} from '../../state/namespaces/table.ts'
import { namespaceJson, putCommandOf, type NamespaceJson, type PeerJson } from './json.ts'
import { requireValidName } from './rules.ts'
import { warningsFor } from './warnings.ts'

export interface NamespaceContext extends RegistryContext {
  readonly namespaces: Namespaces
  readonly members: () => readonly PoolMember[]
  /** The namespaces that take a service from this one, each with its name for that peering. */
  readonly takersOf: (name: string) => readonly { readonly namespace: string; readonly peer: string }[]
  readonly peersOf: (name: string) => readonly PeerJson[]
}

const builtIn: NamespaceRecord = {
  name: defaultNamespace,
  description: 'Builtin Default Namespace',
  meta: undefined,
  maxBytes: 0,
  echoesAcls: false,
  createIndex: 1,
  modifyIndex: 1,
}

function allRecords({ registry }: NamespaceContext): readonly NamespaceRecord[] {
  const stored = registry.state.table(namespaceTable).rows().all()
  return stored.every(hasOwnStore)
    ? [builtIn, ...stored].toSorted((a, b) => compareText(a.name, b.name))
    : stored
}

const recordOf = (context: NamespaceContext, name: string): NamespaceRecord | undefined =>
  allRecords(context).find((record) => record.name === name)

/** Undefined if the caller may not see it. The usage counts records that a right inside it may not cover. */
function shown(
  { namespaces, peersOf }: NamespaceContext,
  { rights, request, rest }: Call,
  record: NamespaceRecord,
): NamespaceJson | undefined {
  // Every page polls the list. Trial mode would count that as a use, and suggest `operator:read` for everybody.
  const isPollOnTrial = rights.authorizer?.isTrial === true && observerHeader in request.headers
  if (isPollOnTrial || rights.allows('operator', 'read'))
    return namespaceJson(record, namespaces.usageOf(record.name), rest === '' ? [] : peersOf(record.name))
  return rights.hasRightIn(record.name) ? namespaceJson(record) : undefined
}

export async function listNamespaces(context: NamespaceContext, call: Call): Promise<ApiReply> {
  const headers = await waitFor(context, call, context.registry.state.table(namespaceTable).all())
  const all = allRecords(context)
  const rows: readonly NamespaceJson[] = all.flatMap((record) => shown(context, call, record) ?? [])
  return jsonReply(
    rows,
    200,
    rows.length < all.length ? { ...headers, ...call.rights.omissionHeader } : headers,
  )
}

export async function readNamespace(context: NamespaceContext, call: Call): Promise<ApiReply> {
  const { rest: name, rights } = call
  requireValidName(name)
  const headers = await waitFor(context, call, context.registry.state.table(namespaceTable).get(name))
  if (!rights.hasRightIn(name)) rights.require('operator', 'read')
  const record = recordOf(context, name)
  return record ? jsonReply(shown(context, call, record), 200, headers) : notFoundReply(name, headers)
}

/** Here the namespace is the resource itself, and Consul's clients expect 404. */
function notFoundReply(name: string, headers: ApiReply['headers'] = {}): ApiReply {
  return errorReply(
    failure('api.not-found', { reason: failure('namespace.unknown', { name }).message }),
    headers,
  )
}

export async function putNamespace(context: NamespaceContext, call: Call): Promise<ApiReply> {
  const command = withCondition(call, putCommandOf(call.request.body, call.rest))
  const recordId = command.data.name
  const { index, result } = await context.registry.write(command, undefined, {
    guard: call.request.guard,
    recordId,
  })
  return replayPut(context, call, { position: index, result, recordId })
}

function withCondition({ query }: Call, command: PutNamespaceCommand): PutNamespaceCommand {
  const text = query.first('cas')
  if (text === undefined) return command
  if (!/^\d{1,15}$/.test(text))
    throw badRequest(`invalid cas ${JSON.stringify(text.slice(0, 40))}; use the ModifyIndex, or 0 to create`)
  return { ...command, cas: Number(text) }
}

export async function replayPut(
  context: NamespaceContext,
  call: Call,
  { position, result, recordId: name }: Receipt,
): Promise<ApiReply> {
  if ('refused' in result)
    throw failure(result.refused === conflictRefusal(name) ? 'namespace.changed' : 'api.bad-request', {
      reason: result.refused,
    })
  const record = result.done ? recordOf(context, name) : undefined
  if (!record) return notFoundReply(name)
  const headers = warningsHeaders(hasOwnStore(record) ? await warningsFor(context, call, record) : [])
  return { ...jsonReply(namespaceJson(record), 200, headers), appliedIndex: position }
}

export async function deleteNamespace(context: NamespaceContext, call: Call): Promise<ApiReply> {
  const { rest: name, query, request } = call
  requireValidName(name)
  if (name === defaultNamespace)
    throw badRequest('The namespace default cannot be deleted; delete its keys and services instead')
  if (context.defaultPolicy === 'allow') refuseIfRestrictedIn(name, call.rights)
  await refuseIfProductionTakesFrom(context, name)
  const command = { type: 'delete-namespace', name, force: isForced(query) } as const
  const { index, result } = await context.registry.write(command, undefined, request)
  return replayDeletion(context, call, { position: index, result })
}

/**
 * The default policy `allow` gives `operator:write` to every token that has no rule for it. A token that may only read
 * the keys of a namespace could then delete them all at once.
 */
function refuseIfRestrictedIn(namespace: string, rights: Rights): void {
  const [authorizer, token] = [rights.authorizerIn(namespace), rights.accessorId]
  if (!authorizer || token === undefined) return
  for (const resource of ['key', 'service', 'session'] as const)
    if (!authorizer.allowsAllBelow(resource, 'write', ''))
      throw refusalOf(token, { resource, access: 'write', name: '', isBelow: true, namespace })
}

/**
 * The deletion would empty production's shared names. The leader decides this before it writes, so the rule holds at
 * every format level, and no entry of an old log changes its result.
 */
async function refuseIfProductionTakesFrom(
  { registry, takersOf }: NamespaceContext,
  name: string,
): Promise<void> {
  // A new leader may not have applied the last share yet.
  await registry.readBarrier('consistent')
  const taker = takersOf(name).find(({ namespace }) => isProductionIn(registry.state, namespace))
  if (!taker) return
  const { namespace, peer } = taker
  const listing = `'proconsul peering read -namespace=${namespace} -name=${peer}' lists them`
  const remedy = `first remove each with 'proconsul services share -remove -name=SERVICE -from=${name} -to=${namespace}', or delete that peering`
  throw failure('namespace.production', {
    reason: `Namespace "${name}" cannot be deleted, because the production namespace "${namespace}" takes services from it. ${listing}; ${remedy}`,
  })
}

export function replayDeletion(
  _context: unknown,
  { rest: name }: Call,
  { position, result }: Omit<Receipt, 'recordId'>,
): ApiReply {
  if (!('refused' in result)) return { ...emptyReply, appliedIndex: position }
  // A retry may arrive after the mark has changed, so only the result tells why the entry was refused.
  const code = result.refused === productionRefusal(name) ? 'namespace.production' : 'namespace.not-empty'
  throw failure(code, { reason: result.refused })
}

export const confirmExistence = (): ApiReply => emptyReply
