/** Prepared queries: saved searches, which DNS names can refer to. */
import { unlessDefault } from '../../domain/namespace.ts'
import type { Authorizer, Permission } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import {
  failoverPeersOf,
  preparedQuery,
  withoutPeers,
  type PreparedQueryData,
  type PreparedQueryRecord,
  type Search,
} from './record.ts'
import { preparedQueries, preparedQueryFor, type SetPreparedQueryCommand } from './table.ts'
import type { Query, StateReader } from '../../state/reader.ts'
import type { Call } from '../../api/call.ts'
import { enclosed, encodeJson, encodeRows } from '../../consul-json/encode.ts'
import { meshRefusal, readPreparedQuery } from './json.ts'
import { lookupFault } from '../../consul-json/uuid.ts'
import { joined } from '../../api/reading/narrowing.ts'
import { healthy, wanted } from './choice.ts'
import { failsOverToDatacenters, targetsToSearch } from './failover.ts'
import { pollToken, tokenIndexOf, viewerOf, withTokenOf } from './own-token.ts'
import { instancesOf, run, type Found } from './run.ts'
import { checkTemplate, rendered } from './template.ts'
import { protectedHeader } from '../../api/reading/protected-instances.ts'
import { readOptions, refuseForeign, type ReadOptions } from '../../api/reading/read-options.ts'
import { freshness, read, waitForChange, type RegistryContext } from '../../api/reading/registry-context.ts'
import { visibleInstances } from '../../api/reading/visibility.ts'
import { hasName, visibleQueries, visibleQuery, withoutToken } from './visibility.ts'
import type { Rights } from '../../api/rights.ts'
import { emptyReply, encodedReply, errorReply, jsonReply, notAllowed } from '../../api/replies.ts'
import { runSteps } from '../../base/steps.ts'
import { parseFlag } from '../../formats/parse-flag.ts'
import { askingNode } from '../../api/v1/session.ts'
import type { Receipt } from '../../ports/stamp.ts'

export function listQueries(context: RegistryContext, call: Call): Promise<ApiReply> {
  return read(context, call, {
    query: context.registry.state.table(preparedQueries).all(),
    form: '',
    visible: visibleQueries,
    encode: (queries) => encodeRows(queries, (query) => JSON.stringify(preparedQuery.toJson(query))),
  })
}

export async function createQuery(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { request, rights } = call
  refuseForeign(request, context.registry.datacenter)
  const body = readPreparedQuery(request.body)
  if (body.id !== '') throw refusal('ID must be empty when creating a new prepared query')
  requireWrite(rights, body.query)
  const id = context.registry.newId()
  return set(context, call, { id, isNew: true, query: body.query })
}

const nothing = Buffer.from('null')

export async function updateQuery(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { request, rest, rights } = call
  if (parts(rest).verb !== undefined) return notAllowed(request.method, ['GET'])
  refuseForeign(request, context.registry.datacenter)
  const id = idOf(rest, 'Prepared Query lookup failed: ')
  const body = readPreparedQuery(request.body.length === 0 ? nothing : request.body)
  requireWrite(rights, body.query)
  requireWrite(rights, context.registry.state.table(preparedQueries).get(id).run().value)
  return set(context, call, { id, isNew: false, query: body.query })
}

export async function deleteQuery(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { request, rest, rights } = call
  if (parts(rest).verb !== undefined) return notAllowed(request.method, ['GET'])
  refuseForeign(request, context.registry.datacenter)
  const id = idOf(rest, 'Prepared Query lookup failed: ')
  requireWrite(rights, context.registry.state.table(preparedQueries).get(id).run().value)
  return set(context, call, { id, isNew: false, query: undefined })
}

/** Queries without a name can be changed by everyone who knows their ID. */
function requireWrite(rights: Rights, query: PreparedQueryData | undefined): void {
  if (query && hasName(query)) rights.require('query', 'write', query.name)
}

async function set(
  context: RegistryContext,
  call: Call,
  command: Omit<SetPreparedQueryCommand, 'type'>,
): Promise<ApiReply> {
  if (command.query) checkTemplate(command.query)
  const type = 'set-prepared-query'
  const stamping = { guard: call.request.guard, recordId: command.id }
  const { index, result } = await context.registry.write({ type, ...command }, undefined, stamping)
  return replayQuery(context, call, { position: index, result, recordId: command.id })
}

export function replayQuery(
  { registry }: RegistryContext,
  { request }: Call,
  { position, result, recordId }: Receipt,
): ApiReply {
  const isNew = request.method === 'POST'
  if ('refused' in result) {
    // Consul looks up the query before the write, and reports all other errors when it applies the write.
    const isUnknown = !isNew && !registry.state.table(preparedQueries).get(recordId).run().value
    throw refusal(isUnknown ? result.refused : `raft apply failed: ${result.refused}`)
  }
  return { ...(isNew ? jsonReply({ ID: recordId }) : emptyReply), appliedIndex: position }
}

/** A query by its ID, or the result of `/execute` and `/explain` for a name. */
export function readQuery(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { name, verb } = parts(call.rest)
  if (verb === 'execute') return execute(context, call, name)
  return verb === 'explain' ? explain(context, call, name) : readById(context, call)
}

async function readById(context: RegistryContext, call: Call): Promise<ApiReply> {
  const reply = await read(context, call, {
    query: context.registry.state.table(preparedQueries).get(idOf(call.rest)),
    form: '',
    visible: visibleQuery,
    permission: ({ value: query }) => (query && hasName(query) ? readOf(query, call.rights) : undefined),
    encode: (query) => query && encodeJson([preparedQuery.toJson(query)]),
  })
  return reply.status === 404 ? errorReply(unknownQuery()) : reply
}

/** Callers who may write tokens see all queries, with or without a name. */
function readOf(query: PreparedQueryRecord, rights: Rights): Permission {
  return hasName(query) && !rights.allows('acl', 'write')
    ? { resource: 'query', access: 'read', name: query.name }
    : { resource: 'acl', access: 'write', name: '' }
}

/** Waits until this server's data, including the caller's permissions, is current. */
async function catchUp(
  { registry }: RegistryContext,
  { rights }: Call,
  { mode }: Pick<ReadOptions, 'mode'>,
): Promise<void> {
  await registry.readBarrier(mode)
  if (rights.areOutdated) await rights.renew()
}

async function execute(context: RegistryContext, call: Call, name: string): Promise<ApiReply> {
  const { registry } = context
  const options = readOptions(call, context, true)
  const limit = limitOf(call)
  refuseForeign(call.request, registry.datacenter)
  const isConnect = wantsConnect(call)
  await catchUp(context, call, options)
  const query = queryFor(registry.state, name)
  const near = nearOf(context, call, query)
  const runner = await withTokenOf(query, call)
  const search = searchOf(query, isConnect)
  const found = await run(context, search, { ...runner, near, limit, mode: options.mode })
  const headers = { ...headersOf(context, options), ...(found.isPartial && runner.rights.omissionHeader) }
  return foundReply(found, query, { request: call.request, headers, meta: metaOf(context, options) })
}

/** The mesh reaches no peers. A sidecar still gets the other instances of a query that only fails over to one. */
function searchOf({ search }: PreparedQueryRecord, isConnect = false): Search {
  if (!isConnect && !search.connect) return search
  if (search.peer !== undefined) throw meshRefusal()
  return { ...withoutPeers(search), connect: true }
}

function wantsConnect({ query }: Call): boolean {
  const text = query.first('connect') || 'false'
  const isWanted = parseFlag(text)
  if (isWanted !== undefined) return isWanted
  throw failure('api.failed', {
    reason: `Invalid value for ?connect: ${JSON.stringify(text)}; use true or false`,
  })
}

async function explain(context: RegistryContext, call: Call, name: string): Promise<ApiReply> {
  const { registry } = context
  const { rights } = call
  const options = readOptions(call, context)
  limitOf(call)
  refuseForeign(call.request, registry.datacenter)
  await catchUp(context, call, options)
  const query = queryFor(registry.state, name)
  const { resource, access, name: needed } = readOf(query, rights)
  rights.require(resource, access, needed)
  const shown = rights.authorizer ? withoutToken(query, rights.authorizer) : query
  const body = { Query: preparedQuery.toJson(shown), ...metaOf(context, options) }
  return jsonReply(body, 200, headersOf(context, options))
}

/** Changes in other datacenters are not reported to us. */
const pollIntervalMs = 1_000
/** We are also not notified when a failover datacenter joins. */
const slowPollIntervalMs = 10_000

/** The same as `/execute`, but supports blocking queries. For agents that serve DNS. */
export async function followQuery(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const { state } = registry
  const options = readOptions(call, context)
  await catchUp(context, call, options)
  const viewer = await viewerOf(context, call)
  const before = sourceOf(context, call.rest, viewer)
  await runSteps(before.prepare?.() ?? [])
  const { index, value: waitMsMax } = before.run()
  const known = Math.max(index, tokenIndexOf(context, call))
  if (options.index > 0 && known <= options.index) {
    // A server that is behind the caller does not know yet whether the query fails over, and catching up wakes nobody.
    const waitMs = Math.min(options.waitMs, known < options.index ? pollIntervalMs : waitMsMax)
    const cancellation = pollToken(context, call, viewer)
    const waiting = { ...call, request: { ...call.request, cancellation } }
    try {
      await waitForChange(context, waiting, before, { ...options, waitMs, present: known })
    } finally {
      cancellation.cancel()
    }
    await call.rights.renew()
  }
  const latest = Math.max(sourceOf(context, call.rest).run().index, tokenIndexOf(context, call))
  const headers = { ...freshness(registry, latest), ...options.headers }
  if (!preparedQueryFor(state, call.rest).run().value) return errorReply(unknownQuery(), headers)
  const query = queryFor(state, call.rest)
  const near = nearOf(context, call, query)
  const runner = await withTokenOf(query, call)
  const found = await run(context, searchOf(query), {
    ...runner,
    near,
    limit: 0,
    mode: options.mode,
    isForDns: true,
  })
  return foundReply(found, query, {
    request: call.request,
    headers,
    meta: {
      // DNS builds the targets of SRV records from it, so it must not be empty for a peer.
      Datacenter: found.datacenter,
      IsFallback:
        (found.isProtected && found.failovers > 0 && found.datacenter === registry.datacenter) || undefined,
      IsOrdered: found.isOrdered,
      IsForCaller: query.search.near === '_ip',
    },
  })
}

/** Everything in the state that the result for a name depends on. Its value is the interval at which the rest is polled. */
function sourceOf({ registry }: RegistryContext, name: string, viewer?: Authorizer): Query<number> {
  const { state } = registry
  const kept = preparedQueryFor(state, name)
  const query = kept.run().value
  if (!query) return { ...kept, run: () => ({ index: kept.run().index, value: Infinity }) }
  const { search } = rendered(query, name)
  const isFederated = targetsToSearch(registry.datacenters(), withoutPeers(search)).length > 0
  const failoverMs = isFederated
    ? pollIntervalMs
    : failsOverToDatacenters(search)
      ? slowPollIntervalMs
      : Infinity
  const own = joined('', [kept, instancesOf(state, search)], ([, instances]) => {
    const [isWanted, isHealthy] = [wanted(search), healthy(search)]
    const hasLocal = instances.some(
      (each) => isWanted(each) && isHealthy(each) && (!viewer || visibleInstances.isShown(each, viewer)),
    )
    return hasLocal ? Infinity : failoverMs
  })
  return failoverPeersOf(search).reduce(
    (all, peer) => joined('', [all, instancesOf(state, { ...search, peer })], ([waitMs]) => waitMs),
    own,
  )
}

interface ReplyOptions {
  readonly request: Call['request']
  readonly headers: ApiReply['headers']
  readonly meta: object
}

function foundReply(
  { rows, datacenter, peer = '', failovers, isProtected }: Found,
  query: PreparedQueryRecord,
  { request, headers, meta }: ReplyOptions,
): Promise<ApiReply> {
  const rest = {
    DNS: { TTL: query.ttl },
    Datacenter: peer === '' ? datacenter : '',
    Namespace: unlessDefault(request.namespace),
    PeerName: peer,
    Failovers: failovers,
    ...meta,
  }
  const head = `{"Service":${JSON.stringify(query.search.service)},"Nodes":`
  const body = enclosed(head, rows, `,${JSON.stringify(rest).slice(1)}`)
  return encodedReply(request, body, isProtected ? { ...headers, ...protectedHeader } : headers)
}

/** These responses do not support blocking queries, so their index has no meaning. */
function headersOf({ registry }: RegistryContext, options: ReadOptions): ApiReply['headers'] {
  return { ...freshness(registry, 1), ...options.headers, 'X-Consul-Query-Backend': 'blocking-query' }
}

function metaOf({ registry }: RegistryContext, { headers }: ReadOptions): object {
  const { knownLeader, lastContactMs } = registry.contact()
  return {
    Index: 0,
    LastContact: Math.round(lastContactMs * 1e6),
    KnownLeader: knownLeader,
    ConsistencyLevel: headers['X-Consul-Effective-Consistency'],
    NotModified: false,
    Backend: 0,
    ResultsFilteredByACLs: false,
  }
}

const unknownQuery = (): RegistryError => failure('api.not-found', { reason: 'Query not found' })

function queryFor(state: StateReader, name: string): PreparedQueryRecord {
  const found = preparedQueryFor(state, name).run().value
  if (found) return rendered(found, name)
  throw state.table(preparedQueries).get(name.toLowerCase()).run().value
    ? refusal('prepared query templates can only be resolved up by name, not by ID')
    : unknownQuery()
}

/** The name of a node; empty if there is none, or the order does not matter. */
function nearOf(
  { registry }: RegistryContext,
  { query, request, rights }: Call,
  { search }: PreparedQueryRecord,
): string {
  const asked = query.first('near')
  // The order must not reveal the position of a node that the caller may not see.
  const near = (asked && rights.allows('node', 'read', asked) && asked) || search.near
  if (near === '_agent') return askingNode(request)
  if (near !== '_ip') return near
  // Agents that serve DNS send the address of their client.
  const [caller] = (query.first('caller') ?? request.headers['x-forwarded-for'] ?? '').split(',')
  return (
    registry.state
      .nodes()
      .run()
      .value.find(({ address }) => address === caller)?.name ?? ''
  )
}

function limitOf({ query }: Call): number {
  const text = query.first('limit') ?? ''
  const limit = Number(text)
  if (/^([+-]?\d+)?$/.test(text) && Number.isSafeInteger(limit)) return limit
  const why = /^[+-]?\d+$/.test(text) ? 'value out of range' : 'invalid syntax'
  throw refusal(`Bad limit: strconv.Atoi: parsing ${JSON.stringify(text)}: ${why}`)
}

/** Names may contain slashes. */
function parts(rest: string): { readonly name: string; readonly verb: string | undefined } {
  const [, name = rest, verb] = /^(?:(.*)\/)?(execute|explain)$/s.exec(rest) ?? []
  return { name, verb }
}

function idOf(rest: string, errorPrefix = ''): string {
  const fault = lookupFault(rest)
  if (fault) throw refusal(`${errorPrefix}failed prepared query lookup: index error: ${fault}`)
  return rest.toLowerCase()
}

/** Consul returns status 500 for these errors, and clients rely on it. */
function refusal(reason: string): Error {
  return failure('api.failed', { reason })
}
