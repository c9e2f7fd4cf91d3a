/** Joins each described operation with the facts of its route. */
import type { Endpoint as Route } from '../../src/api/routing/route.ts'
import { RouteTable } from '../../src/api/routing/route-table.ts'
import { features } from '../../src/features/features.ts'
import { json, plain, present, type Operation, type Reply, type Topic } from './operation.ts'
import { duration, fieldsOf, integer, object, resolved, text, type Field, type Schema } from './schema.ts'
import { access } from './topics/access.ts'
import { agent } from './topics/agent.ts'
import { catalog } from './topics/catalog.ts'
import { changes } from './topics/changes.ts'
import { config } from './topics/config.ts'
import { enrolment } from './topics/enrolment.ts'
import { health } from './topics/health.ts'
import { history } from './topics/history.ts'
import { keys } from './topics/keys.ts'
import { logins } from './topics/logins.ts'
import { mesh } from './topics/mesh.ts'
import { namespaces } from './topics/namespaces.ts'
import { operator } from './topics/operator.ts'
import { overrides } from './topics/overrides.ts'
import { peerings } from './topics/peering.ts'
import { queries } from './topics/queries.ts'
import { services } from './topics/services.ts'
import { sessions } from './topics/sessions.ts'
import { transactions } from './topics/transactions.ts'
import { webUi } from './topics/web-ui.ts'

export const topics: readonly Topic[] = [
  services,
  health,
  catalog,
  overrides,
  queries,
  keys,
  transactions,
  sessions,
  changes,
  history,
  agent,
  operator,
  namespaces,
  peerings,
  access,
  logins,
  enrolment,
  config,
  mesh,
  webUi,
]

export const routes = new RouteTable(features.flatMap((feature) => feature.routes ?? []))

export const isInternal = (path: string): boolean => path.startsWith('/v1/internal/')

const everywhere = { dc: text("The datacenter to use. Default: the agent's own.") }
const blocking = {
  index: integer('Waits until the result has changed since the response that had this `X-Consul-Index`.'),
  wait: duration('How long to wait with `index`. By default `5m`, and at most `10m`.'),
}
const modes = {
  stale: present('Any server answers from its own state, even without a leader.'),
  max_stale: duration('Like `stale` while the state is at most this old; otherwise a default read.'),
  cached: present(
    "Allows an answer from the agent's cache, within the limits of the header `Cache-Control`.",
  ),
  consistent: present('A linearizable read, as by default. It excludes `stale`, `max_stale` and `cached`.'),
  leader: present('A default read, even if `discovery_max_stale` is set.'),
}
const namespaced = {
  ns: text(
    "The namespace to use. Default: the agent's `default_namespace`. The path prefix `/ns/NAME` and the header `X-Consul-Namespace` choose one too. An unknown name, or two that differ, get status 400.",
  ),
}
export const sharedParameters: Readonly<Record<string, Schema>> = {
  ...everywhere,
  ...blocking,
  ...modes,
  ...namespaced,
}

const indexHeader = { 'X-Consul-Index': 'The value for `index` in the next request.' }
const ageHeaders = {
  'X-Consul-KnownLeader': 'Whether the answering server knows a leader.',
  'X-Consul-LastContact': 'The age of its state, in milliseconds.',
}
const omissionHeader = {
  'X-Consul-Results-Filtered-By-ACLs': '`true` if items were left out because the token may not read them.',
}
const namespaceHeader = { 'X-Proconsul-Namespace': 'The namespace that answered, unless it is `default`.' }
export const sharedHeaders = { ...indexHeader, ...ageHeaders, ...omissionHeader, ...namespaceHeader }

export const sharedErrors: Readonly<Record<number, string>> = {
  400: 'The request is invalid.',
  401: 'Access control is disabled, and the endpoint needs it.',
  403: 'The token is unknown or lacks a permission.',
  413: 'The request is too large.',
  429: 'A limit was exceeded; retry later.',
  500: 'The cluster cannot handle the request now. As in Consul, some invalid requests get this status too.',
  503: 'The agent is unavailable; retry, or use another.',
  507: 'The registry has reached its quota.',
}

export interface Endpoint extends Operation {
  readonly topic: Topic
  readonly route: Route
  readonly method: string
  readonly path: string
  readonly permission: string
  readonly ownParameters: readonly (Field & { readonly place: 'path' | 'query' })[]
  readonly responses: Readonly<Record<number, Reply>>
  /** The keys of `sharedParameters`, `sharedHeaders` and `sharedErrors` that apply. */
  readonly shared: Readonly<Record<'parameters' | 'headers' | 'errors', readonly string[]>>
}

export const errorReply = (description: string): Reply => ({ description, content: { [plain]: text() } })

export const endpoints: readonly Endpoint[] = topics.flatMap((topic) =>
  topic.operations.map((each) => endpointOf(each, topic)),
)

function endpointOf(described: Operation, topic: Topic): Endpoint {
  const [method = '', path = ''] = described.request.split(' ')
  const route = routes.find({ method, path })
  if (!route) throw new Error(`${described.request} is described, but has no route; correct or remove it`)
  const ownParameters = fieldsOf(object(described.parameters ?? {})).map((each) => ({
    ...each,
    place: path.includes(`{${each.path}}`) ? ('path' as const) : ('query' as const),
  }))
  return {
    ...described,
    topic,
    route,
    method,
    path,
    ownParameters,
    permission: permissionOf(described, route),
    responses: responsesOf(described),
    shared: sharedBy(described, route),
  }
}

function permissionOf(
  { request, needs }: Operation,
  { permission = { resource: 'acl', access: 'write' } }: Route,
): string {
  if (permission === 'none') return 'none'
  if (permission === 'by-record') {
    if (needs) return needs
    throw new Error(`the handler of ${request} checks permissions itself; name them in "needs"`)
  }
  const places = { 'name-in-path': ' on the name in the path', 'this-node': " on the agent's node" }
  return `\`${permission.resource}:${permission.access}\`${permission.on ? places[permission.on] : ''}`
}

function responsesOf({ returns, isRefused, replies = {} }: Operation): Endpoint['responses'] {
  const others = Object.entries(replies).map(([status, reply]) => [
    status,
    typeof reply === 'string' ? errorReply(reply) : reply,
  ])
  const description = returns
    ? (returns.description ?? resolved(returns).description ?? 'The result.')
    : 'Done.'
  return {
    ...(!isRefused && { 200: { description, content: returns ? { [json]: returns } : {} } }),
    ...Object.fromEntries(others),
  }
}

function sharedBy({ read }: Operation, route: Route): Endpoint['shared'] {
  const isForwarded = route.answeredBy !== 'this-agent' && !route.coversAllDatacenters
  const [blocks, hasModes] = [read && read !== 'modes', read && read !== 'index']
  const isFiltered = !route.isWrite && route.permission === 'by-record'
  const applies: Readonly<Record<string, boolean>> = {
    401: route.needsAccessControl ?? false,
    413: route.isWrite,
    507: route.isWrite,
  }
  return {
    parameters: Object.keys({
      ...(isForwarded && everywhere),
      ...(blocks && blocking),
      ...(hasModes && modes),
      ...(route.namespaces === 'each' && namespaced),
    }),
    headers: Object.keys({
      ...(blocks && indexHeader),
      ...(read === 'blocking' && ageHeaders),
      ...(isFiltered && omissionHeader),
      ...(route.namespaces === 'each' && namespaceHeader),
    }),
    errors: Object.keys(sharedErrors).filter((status) => applies[status] ?? true),
  }
}

/** The schemas of its request and of its responses. */
export function schemasOf({ body, responses }: Endpoint): readonly Schema[] {
  return [
    ...(body ? [body] : []),
    ...Object.values(responses).flatMap(({ content }) => Object.values(content)),
  ]
}
