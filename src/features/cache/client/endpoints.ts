/** Serves a read from one entry, with the same function that a server's handler calls. */
import type { Call } from '../../../api/call.ts'
import type { QueryString } from '../../../api/query-string.ts'
import type { Answers } from '../../../api/reading/answers.ts'
import type { ReadDefaults } from '../../../api/reading/read-options.ts'
import { freshness, type ReadContext } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import { registryRoutes } from '../../../api/routing/routes.ts'
import { scopeParameters } from '../../../api/routing/scope.ts'
import * as catalog from '../../../api/v1/catalog.ts'
import * as health from '../../../api/v1/health.ts'
import { answerKey, answerRecords, readKv } from '../../../api/v1/kv.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { exactHeader, type RouteFacts } from '../../../ports/route.ts'
import type { ListQuery, PeeringStatus, Query } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import { localChecks, type Kind, type ReplyFrame, type Subject } from '../protocol.ts'
import { shapes } from '../rows.ts'
import type { Content, Entry } from './entry.ts'
import type { Shown } from './own/shown.ts'

/** The query returns the value of the entry, whose type follows from its kind. */
type Answer = (context: ReadContext, call: Call, query: Query<never> & ListQuery<never>) => Promise<ApiReply>

interface Endpoint {
  readonly kind: Kind
  readonly answer: Answer
  /** The parameters for which the subject is enough. */
  readonly parameters: ReadonlySet<string>
}

/** Parameters that do not select data within a datacenter. The request's scope decides whether the cache is used at all. */
const neutral = [...scopeParameters, 'index', 'wait', 'pretty', 'token']

/** Reads with any other parameter, such as `near`, `ns`, or one from a newer release, go to a server. */
function endpoint(kind: Kind, answer: Answer, ...parameters: readonly string[]): Endpoint {
  return { kind, answer, parameters: new Set([...neutral, ...parameters]) }
}

const answerChecks: Answer = (context, call, query) => health.readChecks(context, call, health.allOf(query))
const answerTags: Answer = (context, call, query) => catalog.answerTags(context, call, query, visibleToAll)
const answerKeys: Answer = (context, call, query) =>
  (call.query.has('recurse') ? answerRecords : answerKey)(context, call, query)

const byHandler = new Map<unknown, Endpoint>([
  [health.readService, endpoint('service', health.readInstances, 'filter', 'node-meta', 'tag', 'passing')],
  [health.readServiceChecks, endpoint('service-checks', answerChecks, 'filter')],
  [health.readNodeChecks, endpoint('node-checks', answerChecks, 'filter')],
  [health.readChecksInState, endpoint('checks', answerChecks, 'filter', 'local')],
  [catalog.readService, endpoint('service', catalog.readInstances, 'filter', 'node-meta', 'tag')],
  [catalog.listServices, endpoint('services', answerTags)],
  [catalog.listNodes, endpoint('nodes', catalog.answerNodes, 'filter', 'node-meta')],
  [catalog.readNode, endpoint('node', catalog.answerNode, 'filter')],
  [catalog.readNodeServices, endpoint('node', catalog.answerNodeServices, 'filter')],
  [readKv, endpoint('key', answerKeys, 'raw', 'recurse')],
])

const endpoints = new Map<RouteFacts, Endpoint | undefined>(
  registryRoutes.map((route) => [route, byHandler.get(route.handler)]),
)

const statuses = new Set(['any', 'passing', 'warning', 'critical'])

export const isKeyRead = (route: RouteFacts): boolean => endpoints.get(route)?.kind === 'key'

/** The one subject that determines the response. Undefined if there is none. */
export function subjectOf({ request, query, rest }: Call): Subject | undefined {
  if (request.route.isCopied)
    return query.has('near') ? undefined : `reply:${request.path}?${contentParameters(query)}`
  const found = endpoints.get(request.route)
  if (!found || !withoutEmptyTenant(query).hasOnly(found.parameters) || request.headers[exactHeader])
    return undefined
  const { kind } = found
  if (kind === 'services' || kind === 'nodes') return `${kind}:`
  if (kind === 'key' && query.has('recurse')) return `prefix:${rest}`
  if (rest === '' || (kind === 'checks' && !statuses.has(rest))) return undefined
  if (query.has('local')) return rest === 'any' ? `checks:${localChecks}` : undefined
  return `${kind}:${kind === 'key' ? rest : foldCase(rest)}`
}

/**
 * The parameters that select the content. They are decoded and sorted, so that identical reads share a key, and no spelling hides
 * a token.
 */
export function contentParameters(query: QueryString): string {
  return withoutEmptyTenant(query).without(neutral).toString()
}

/** Some client libraries send these parameters without a value. */
function withoutEmptyTenant(query: QueryString): QueryString {
  const empty = ['ns', 'partition'].filter((name) => query.first(name) === '')
  return empty.length === 0 ? query : query.without(empty)
}

export interface AnswerParts {
  readonly datacenter: string
  /** Caches the encoded responses of all entries. */
  readonly answers: Answers
  readonly defaults: ReadDefaults
  readonly contact: ReturnType<Registry['contact']>
  /** Set if it differs from the content of the entry. */
  readonly shown: Shown | undefined
}

/** Never waits for a change. Permissions play no part, because the entry only has rows that its token may see. */
export function answerFrom(entry: Entry, call: Call, parts: AnswerParts): ApiReply | Promise<ApiReply> {
  const { datacenter, answers, contact, shown } = parts
  const content = entry.content as Content
  const found = endpoints.get(call.request.route)
  if (!found) return storedReply(content.marks.frame as ReplyFrame, shown ?? content, contact)
  const registry = { datacenter, state: noCoordinates, contact: () => contact, readBarrier: () => undefined }
  const context = { registry, answers, blocking: neverWaiting, settings: { queries: parts.defaults } }
  const answer = {
    index: (shown ?? content).index,
    value: (shown ? shapes[entry.kind].join(shown.rows) : entry.value) as never,
  }
  const key = `${entry.topic}.${content.generation}`
  const { peer, peerState = '' } = content.marks
  const peering = (): PeeringStatus | undefined =>
    peer === undefined ? undefined : { name: peer, state: peerState, isAwaited: false }
  return found.answer(context, call, { key, topics: [], run: () => answer, pages: () => undefined, peering })
}

const neverWaiting = { untilNewer: (): Promise<void> => Promise.resolve() }
const noCoordinates = { coordinateOf: (): undefined => undefined }

/** By the rows, which change whenever the frame does. */
const bodies = new WeakMap<readonly unknown[], Buffer>()

function storedReply(
  { status, headers, before, after }: ReplyFrame,
  { rows, index }: Pick<Content, 'rows' | 'index'>,
  contact: AnswerParts['contact'],
): ApiReply {
  const body = bodies.getOrInsertComputed(rows, () => Buffer.from(before + rows.join(',') + after))
  return { status, headers: { ...freshness({ contact: () => contact }, index), ...headers }, body }
}
