/** Answers a read from one entry, with the handler that a server would use. */
import type { Call } from '../../../api/call.ts'
import type { QueryString } from '../../../api/query-string.ts'
import type { Answers } from '../../../api/reading/answers.ts'
import type { ReadDefaults } from '../../../api/reading/read-options.ts'
import { freshness, type RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Route, Run } from '../../../api/routing/route.ts'
import { scopeParameters } from '../../../api/routing/scope.ts'
import * as catalog from '../../../api/v1/catalog.ts'
import * as health from '../../../api/v1/health.ts'
import { readKv } from '../../../api/v1/kv.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { exactHeader, type RouteFacts } from '../../../ports/route.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Kind, ReplyFrame, Subject } from '../protocol.ts'
import type { Content, Entry } from './entry.ts'

interface Endpoint {
  readonly kind: Kind
  /** The parameters for which the subject is enough. */
  readonly parameters: ReadonlySet<string>
}

/** They do not select within a datacenter. The scope of the request decides whether the cache is asked at all. */
const neutral = [...scopeParameters, 'index', 'wait', 'pretty', 'token']

/** A server answers reads with any other parameter, such as `near`, `ns`, or one of a newer release. */
function endpoint(kind: Kind, ...parameters: readonly string[]): Endpoint {
  return { kind, parameters: new Set([...neutral, ...parameters]) }
}

const endpoints = new Map<unknown, Endpoint>([
  [health.readService, endpoint('service', 'filter', 'node-meta', 'tag', 'passing')],
  [health.readServiceChecks, endpoint('service-checks', 'filter')],
  [health.readNodeChecks, endpoint('node-checks', 'filter')],
  [health.readChecksInState, endpoint('checks', 'filter')],
  [catalog.readService, endpoint('service', 'filter', 'node-meta', 'tag')],
  [catalog.listServices, endpoint('services')],
  [catalog.listNodes, endpoint('nodes', 'filter', 'node-meta')],
  [catalog.readNode, endpoint('node', 'filter')],
  [catalog.readNodeServices, endpoint('node', 'filter')],
  [readKv, endpoint('key', 'raw', 'recurse')],
])

const statuses = new Set(['any', 'passing', 'warning', 'critical'])

const handlerOf = (route: RouteFacts): Run<RegistryContext> => (route as Route<RegistryContext>).handler

export const isKeyRead = (route: RouteFacts): boolean => handlerOf(route) === readKv

/** The one subject that determines the answer. Undefined if there is none. */
export function subjectOf({ request, query, rest }: Call): Subject | undefined {
  if (request.route.isCopied)
    return query.has('near') ? undefined : `reply:${request.path}?${contentParameters(query)}`
  const found = endpoints.get(handlerOf(request.route))
  if (!found || !withoutEmptyTenant(query).hasOnly(found.parameters) || request.headers[exactHeader])
    return undefined
  const { kind } = found
  if (kind === 'services' || kind === 'nodes') return `${kind}:`
  if (kind === 'key' && query.has('recurse')) return `prefix:${rest}`
  if (rest === '' || (kind === 'checks' && !statuses.has(rest))) return undefined
  return `${kind}:${kind === 'key' ? rest : foldCase(rest)}`
}

/** Those that select the content. They are decoded and sorted, so that equal reads share a key, and no spelling hides a token. */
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
  /** Keeps encoded answers for all entries. */
  readonly answers: Answers
  readonly defaults: ReadDefaults
  readonly contact: ReturnType<Registry['contact']>
}

/** Never waits for a change. Rights play no part, because the entry only has rows that its token may see. */
export function answerFrom(entry: Entry, call: Call, parts: AnswerParts): ApiReply | Promise<ApiReply> {
  const { datacenter, answers, contact } = parts
  if (entry.kind === 'reply') return storedReply(entry.content as Content, contact)
  // The server has checked the name of a key.
  const settings = { queries: parts.defaults, checksKeyNames: false }
  const registry = { datacenter, state: stateOf(entry), contact: () => contact, readBarrier: () => undefined }
  const context = {
    registry,
    answers,
    blocking: neverWaiting,
    settings,
  }
  // These handlers use nothing else, which the comparison with a server's answers proves.
  return handlerOf(call.request.route)(context as unknown as RegistryContext, call)
}

const bodies = new WeakMap<Content, Buffer>()

function storedReply(content: Content, contact: AnswerParts['contact']): ApiReply {
  const { status, headers, before, after } = content.marks.frame as ReplyFrame
  const body = bodies.get(content) ?? Buffer.from(before + content.rows.join(',') + after)
  bodies.set(content, body)
  return { status, headers: { ...freshness({ contact: () => contact }, content.index), ...headers }, body }
}

const neverWaiting = { untilNewer: (): Promise<void> => Promise.resolve() }
const noNodes: Query<unknown> = { key: '', topics: [], run: () => ({ index: 1, value: [] }) }

/** A state in which the query that the handler needs returns the entry. */
function stateOf(entry: Entry): Partial<Record<keyof StateReader, () => Query<unknown>>> {
  const { index, generation } = entry.content as Content
  const answer = { index, value: entry.value }
  const query = { key: `${entry.topic}.${generation}`, topics: [], run: () => answer, pages: () => undefined }
  const own = (): Query<unknown> => query
  // Handlers of checks count the nodes, only to decide whether they work in steps.
  return { nodes: () => noNodes, [queryNames[entry.kind]]: own }
}

const queryNames: Readonly<Record<Kind, keyof StateReader>> = {
  service: 'instances',
  'service-checks': 'serviceChecks',
  services: 'services',
  node: 'node',
  'node-checks': 'nodeChecks',
  nodes: 'nodes',
  checks: 'checksInState',
  key: 'kv',
  prefix: 'kvList',
  rights: 'access',
  reply: 'access',
}
