/** The endpoints that list consumers, and those through which agents and servers contribute to the lists. */
import { ownerOf, type Call } from '../../api/call.ts'
import { filterOf } from '../../api/filter/filter.ts'
import { readOptions } from '../../api/reading/read-options.ts'
import { checkOptions, type RegistryContext } from '../../api/reading/registry-context.ts'
import { emptyReply, jsonReply } from '../../api/replies.ts'
import { tokenHeaders } from '../../api/rights.ts'
import { nameOf } from '../../api/v1/catalog.ts'
import { requireKey } from '../../api/v1/kv.ts'
import { failure, RegistryError } from '../../base/failure.ts'
import { foldCase } from '../../state/topics.ts'
import { isUuid } from '../../domain/uuid.ts'
import { fairSemaphore, forEachInSteps, runSteps } from '../../base/steps.ts'
import type { GossipPool } from '../../gossip/index.ts'
import { statesOf, type Namespaces } from '../../ports/namespaces.ts'
import { apiRequest, type ApiReply } from '../../ports/request.ts'
import type { DefaultPolicy } from '../mesh/intentions/intention.ts'
import type { Place } from '../peering/core/entry-in-effect.ts'
import type { Inbox } from './inbox.ts'
import { absentDetails, consumerFields, describer, merge, type Consumer, type View } from './listing.ts'
import { peersGetting } from './peers.ts'
import { decodeReport, isTopic, nameLengthMax, type Row, type Subject } from './protocol.ts'
import { backgroundAgeMs, type Collection, type RecentReaders } from './recent-readers.ts'
import type { Recorder } from './recorder.ts'
import { recordsReaders, type Rounds } from './rounds.ts'
import { reportsPath } from './routes.ts'
import { pollMsOf, type SharedGraphs } from './shared-graphs.ts'

export interface ConsumersContext extends RegistryContext {
  readonly namespaces: Pick<Namespaces, 'root' | 'others'>
  readonly place: Place
  readonly inbox: Inbox
  readonly recent: RecentReaders
  readonly failingGraphs: SharedGraphs
  readonly authorizerOf: View['authorizerOf']
  /** Records the reads of agents that cannot report their readers. Undefined if this server records nothing. */
  readonly recorder: Recorder | undefined
  /** Undefined if the ACL default policy also applies to intentions. */
  readonly intentionPolicy?: () => DefaultPolicy
  /** Throws `link.busy` until the gossip pool is open. */
  readonly cluster: () => { readonly pool: GossipPool; readonly rounds: Rounds }
}

/** What one server contributes to a list. */
interface Part {
  readonly server: string
  readonly consumers: readonly Consumer[]
  readonly isComplete: boolean
  readonly hasHidden: boolean
}

interface ConsumersQuery {
  /** The ID of the round. */
  readonly id: string
  readonly asked: Subject
}

const consumersMax = 10_000
/** They go into a header. */
const missingNamesMax = 20
/** How long a list waits for the other servers. */
const serversMs = 2_000

export async function listOfService(context: ConsumersContext, call: Call): Promise<ApiReply> {
  const { registry, namespaces, place } = context
  const name = nameOf(call, 'service name')
  checkOptions(context, call)
  const readers = await collect(context, call, { topic: 'service', name })
  // A client that was generated from the API description of 0.10.0 fails on the values of `Via` that peers have.
  if (!call.query.has('peers')) return listReply(call, readers)
  const peers = peersGetting(name, {
    state: registry.state,
    place,
    states: statesOf(namespaces.root.state, namespaces),
    rights: call.rights,
    wallNowMs: registry.nowMs(),
  })
  if (peers === 'hidden') return listReply(call, { ...readers, hasHidden: true })
  const filter = filterOf(call.query, consumerFields)
  const wanted = peers.filter((each) => filter.keep({ ...absentDetails, ...each }))
  return listReply(call, { ...readers, consumers: [...wanted, ...readers.consumers] })
}

export async function listOfKey(context: ConsumersContext, call: Call): Promise<ApiReply> {
  requireKey(call.rest)
  checkOptions(context, call)
  const readers = await collect(context, call, { topic: 'key', name: call.rest })
  const services = call.query.all('nodes-of')
  if (services.length === 0 || !readers.missing) return listReply(call, readers)
  const names = missingHostsOf(services, readers.missing, context, call).map(encodeURIComponent).join()
  return listReply(call, { ...readers, headers: { ...readers.headers, 'X-Proconsul-Nodes-Missing': names } })
}

/** In a large cluster, some agent is always missing. A caller may only care about the hosts of a few services. */
function missingHostsOf(
  services: readonly string[],
  missing: readonly string[],
  { registry }: ConsumersContext,
  { rights }: Call,
): string[] {
  const hosts = new Set<string>()
  for (const service of new Set(services)) {
    rights.require('service', 'read', service)
    for (const { node } of registry.state.instances(service).run().value) hosts.add(foldCase(node.name))
  }
  return missing
    .filter((name) => hosts.has(foldCase(name)) && rights.allows('node', 'read', name))
    .slice(0, missingNamesMax)
}

export async function listOfMissing(context: ConsumersContext, call: Call): Promise<ApiReply> {
  checkOptions(context, call)
  return listReply(call, await collect(context, call, { topic: 'missing', name: '' }))
}

/** Returns the graph of which service calls which. */
export async function readGraph(context: ConsumersContext, call: Call): Promise<ApiReply> {
  checkOptions(context, call)
  const readers = await readersOfAll(context, call)
  await context.registry.readBarrier(readOptions(call, context).mode)
  await call.rights.renew()
  return inTurn(ownerOf(call), () => graphReply(context, call, readers))
}

const inTurn = fairSemaphore()

async function graphReply(context: ConsumersContext, call: Call, readers: Collection): Promise<ApiReply> {
  const { registry } = context
  const { query, rights, request } = call
  const { graphOf } = await import('./graph/graph.ts')
  if (request.cancellation.cancelled) throw failure('api.cancelled')
  if (rights.areOutdated) await rights.renew()
  const { state, datacenter } = registry
  const build = async () =>
    runSteps(
      graphOf({
        state,
        datacenter,
        rights,
        intentionPolicy: context.intentionPolicy?.() ?? context.defaultPolicy,
        readers: readers.consumers,
        around: query.first('service'),
        withCallerFailures: query.has('caller-failures'),
        onlyFailing: query.has('failing'),
      }),
    )
  const isShared =
    query.has('failing') && !query.has('service') && readOptions(call, context).mode === 'stale'
  const built = await (isShared ? context.failingGraphs.get(rights.authorizer?.id ?? '', build) : build())
  return jsonReply(built.graph, 200, {
    ...readers.headers,
    'X-Proconsul-Poll-Ms': String(pollMsOf(built)),
    ...((built.hasHidden || readers.hasHidden) && rights.omissionHeader),
  })
}

const unknownReaders: Collection = {
  consumers: [],
  headers: { 'X-Proconsul-Incomplete': 'true' },
  hasHidden: false,
}

/** If this server cannot query the agents, the graph still shows the mesh. */
async function readersOfAll(context: ConsumersContext, call: Call): Promise<Collection> {
  if (call.query.has('filter'))
    throw failure('api.bad-request', { reason: 'the graph does not support a filter; use ?service=NAME' })
  const rights = call.rights.authorizer?.id ?? ''
  try {
    const ageMsMax = call.query.has('failing')
      ? backgroundAgeMs(context.cluster().pool.members().length)
      : undefined
    const known = context.recent.get(rights, ageMsMax)
    if (known) return known
    // Otherwise the pages would evict each other's readers, and every poll would query all agents.
    if (ageMsMax !== undefined && context.recent.isFull(ageMsMax)) return unknownReaders
    const collection = await collect(context, call, { topic: 'services', name: '' })
    if (rights === (call.rights.authorizer?.id ?? '')) context.recent.set(rights, collection)
    return collection
  } catch (error) {
    if (!(error instanceof RegistryError && error.code === 'link.busy')) throw error
    return unknownReaders
  }
}

function listReply(call: Call, { consumers, headers, hasHidden }: Collection): ApiReply {
  return jsonReply(consumers, 200, { ...headers, ...(hasHidden && call.rights.omissionHeader) })
}

async function collect(context: ConsumersContext, call: Call, asked: Subject): Promise<Collection> {
  // An invalid filter must fail before all agents are queried.
  filterOf(call.query, consumerFields)
  const { pool, rounds } = context.cluster()
  const round = await rounds.ask(normalized(asked))
  const wanted = { id: round.id, asked }
  const [own, others] = await Promise.all([partOf(context, call, wanted), otherParts(context, call, wanted)])
  const parts = [own, ...others]
  const silentServers = pool
    .members()
    .filter(({ tags, status }) => tags['role'] === 'consul' && status === 'alive')
    .filter(({ name }) => !parts.some(({ server }) => server === name))
  const unreached = new Set([...round.unreached, ...silentServers.map(({ name }) => name)]).size
  const consumers = merge(parts.flatMap((part) => part.consumers))
  const fits = consumers.length <= consumersMax && asked.name.length <= nameLengthMax
  const areServersWhole = fits && silentServers.length === 0 && parts.every(({ isComplete }) => isComplete)
  const missing = areServersWhole ? [...round.unreached, ...round.partial] : undefined
  const headers = {
    'X-Proconsul-Incomplete': String(missing?.length !== 0),
    'X-Proconsul-Agents-Unreached': String(unreached),
  }
  return {
    consumers: consumers.slice(0, consumersMax),
    headers,
    missing,
    hasHidden: parts.some((part) => part.hasHidden),
  }
}

async function otherParts(
  context: ConsumersContext,
  call: Call,
  { id, asked }: ConsumersQuery,
): Promise<readonly Part[]> {
  const query = new URLSearchParams({ ...asked, filter: call.query.first('filter') ?? '' })
  if (readOptions(call, context).mode === 'stale') query.set('stale', '')
  const request = apiRequest('GET', `${reportsPath}${id}?${query.toString()}`)
  const cancelTimer = context.clock.after(serversMs, () => request.cancellation.cancel())
  const replies = await context.registry.fromOtherServers({ ...request, headers: tokenHeaders(call.request) })
  cancelTimer()
  return replies.filter(({ status }) => status === 200).map(({ body }) => JSON.parse(body.toString()) as Part)
}

const normalized = ({ topic, name }: Subject): Subject => ({
  topic,
  name: topic === 'service' ? foldCase(name) : name,
})

/** The server that collects a list calls this endpoint with its own caller's token. */
export async function readPart(context: ConsumersContext, call: Call): Promise<ApiReply> {
  const topic = call.query.first('topic') ?? ''
  const name = call.query.first('name') ?? ''
  if (!isTopic(topic))
    throw failure('api.bad-request', {
      reason: `invalid topic "${topic}": use service, services, key or missing`,
    })
  if (topic === 'service' || topic === 'key') call.rights.require(topic, 'read', name)
  return jsonReply(await partOf(context, call, { id: call.rest, asked: { topic, name } }))
}

async function partOf(context: ConsumersContext, call: Call, { id, asked }: ConsumersQuery): Promise<Part> {
  const { registry, inbox, recorder, cluster, authorizerOf } = context
  const { rights, query } = call
  // The state is needed to know the current version of a key, and which services exist.
  await registry.readBarrier(readOptions(call, context).mode)
  await rights.renew()
  const { pool } = cluster()
  const subject = normalized(asked)
  const filter = filterOf(query, consumerFields)
  const own = await recorder?.select(subject, consumersMax)
  const legacy = pool.members().filter((member) => member.status !== 'left' && !recordsReaders(member))
  const membersAt = Map.groupBy(legacy, ({ host }) => host)
  const describe = describer({
    subject,
    state: registry.state,
    rights,
    authorizerOf,
    wallNowMs: registry.nowMs(),
  })
  const consumers: Consumer[] = []
  let hasHidden = false
  const add = (node: string, row: Row): void => {
    const consumer = describe(node, row)
    if (consumer === 'hidden') hasHidden = true
    else if (consumer && filter.keep({ ...absentDetails, ...consumer })) consumers.push(consumer)
  }
  await forEachInSteps(own?.rows ?? [], (row) => {
    const [member, another] = membersAt.get(row.address) ?? []
    add(member && !another ? member.name : '', row)
  })
  const reported = inbox.reportsOf(id).flatMap(({ node, rows }) => rows.map((row) => ({ node, row })))
  await forEachInSteps(reported, ({ node, row }) => add(node, row))
  const merged = merge(consumers)
  const isComplete = (own?.isComplete ?? false) && merged.length <= consumersMax
  return { server: pool.self().name, consumers: merged.slice(0, consumersMax), isComplete, hasHidden }
}

/** An agent may only report for a node on which it has write permission. */
export function takeReport({ inbox }: ConsumersContext, { rest, request, rights }: Call): ApiReply {
  if (!isUuid(rest)) throw failure('api.bad-request', { reason: 'the path must end with a round ID' })
  const report = decodeReport(request.body)
  rights.require('node', 'write', report.node)
  inbox.add(rest, report)
  return emptyReply
}
