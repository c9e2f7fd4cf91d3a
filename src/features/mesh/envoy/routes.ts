/** The routes of a discovery chain, in a form that both Envoy and gRPC accept. */
import type { Chain, ChainNode } from '../chain/chain.ts'
import type { LoadBalancer } from '../entries/kinds/service-resolver.ts'
import type { HttpMatch, QueryParam, RouteDestination, RouteHeader } from '../entries/kinds/service-router.ts'
import type { HeaderModifiers } from '../entries/kinds/shared.ts'
import { escapingPrefix } from '../chain/rewrites.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { duration, escapeRegex, regex, resource, uint32, unlessZero } from './json.ts'
import { memoized } from './memo.ts'
import { resolverClusters } from './upstream.ts'
import { escapePercent } from './variables.ts'

export const everyPath: EnvoyJson = { prefix: '/' }

/** The routes in matching order. The last route matches every request. */
export const chainRoutes: (chain: Chain) => readonly EnvoyJson[] = memoized((chain: Chain) => {
  const start = chain.nodes[chain.startNode]
  if (start?.type !== 'router') return [{ match: everyPath, route: actionOf(chain, chain.startNode) }]
  return start.routes.map(({ definition: { match, destination }, nextNode }) => ({
    match: match?.http ? routeMatch(match.http, destination) : everyPath,
    route: { ...actionOf(chain, nextNode), ...(destination && destinationFields(destination)) },
    ...headerChanges(destination),
  }))
})

export function routeConfiguration(
  name: string,
  hosts: readonly EnvoyJson[],
  validateClusters = false,
): Resource {
  return resource('route', name, { virtual_hosts: hosts, validate_clusters: validateClusters })
}

export const anyHost = (name: string, routes: readonly EnvoyJson[]): EnvoyJson => ({
  name,
  domains: ['*'],
  routes,
})

/** Routes to a resolver or a splitter. A split uses the longest timeout among its resolvers. */
function actionOf(chain: Chain, nodeName: string): EnvoyJson {
  const clusters = resolverClusters(chain)
  const { splits = [], loadBalancer }: Partial<ChainNode> = chain.nodes[nodeName] ?? {}
  const resolvers = splits.length > 0 ? splits.map((split) => split.nextNode) : [nodeName]
  const timeouts = resolvers.map((name) => clusters.get(name)?.resolver.requestTimeoutMs ?? 0)
  const weighted = splits.map(({ nextNode, weight, definition }) => ({
    name: clusters.get(nextNode)?.name,
    weight: Math.round(weight * 100),
    ...headerChanges(definition),
  }))
  return {
    ...(splits.length > 0
      ? { weighted_clusters: { clusters: weighted } }
      : { cluster: clusters.get(nodeName)?.name }),
    timeout: duration(unlessZero(Math.max(...timeouts))),
    hash_policy: hashPolicies(loadBalancer),
  }
}

function destinationFields(destination: RouteDestination): EnvoyJson {
  const { prefixRewrite, requestTimeoutMs, idleTimeoutMs, numRetries, retryOnStatusCodes } = destination
  const retryOn = new Set(destination.retryOn)
  if (destination.retryOnConnectFailure) retryOn.add('connect-failure')
  if (retryOnStatusCodes.length > 0) retryOn.add('retriable-status-codes')
  const retryPolicy = {
    retry_on: [...retryOn].join(','),
    num_retries: uint32(unlessZero(numRetries)),
    retriable_status_codes: retryOnStatusCodes.map(uint32),
  }
  return {
    ...(prefixRewrite !== '' && { prefix_rewrite: prefixRewrite }),
    ...(requestTimeoutMs !== 0 && { timeout: duration(requestTimeoutMs) }),
    ...(idleTimeoutMs !== 0 && { idle_timeout: duration(idleTimeoutMs) }),
    ...((retryOn.size > 0 || numRetries > 0) && { retry_policy: retryPolicy }),
  }
}

export function hashPolicies(balancer: LoadBalancer | undefined): EnvoyJson[] {
  return (balancer?.hashPolicies ?? [])
    .filter((each) => each.sourceIp || each.fieldValue !== '')
    .map(({ sourceIp, field, fieldValue: name, cookieConfig, terminal }) => {
      if (sourceIp) return { connection_properties: { source_ip: true }, terminal }
      if (field === 'header') return { header: { header_name: name }, terminal }
      if (field === 'query_parameter') return { query_parameter: { name }, terminal }
      // With a TTL, Envoy sets the cookie if it is missing. A TTL of 0 makes it a session cookie.
      const ttl = duration(cookieConfig?.session ? 0 : unlessZero(cookieConfig?.ttlMs))
      return { cookie: { name, path: cookieConfig?.path, ttl }, terminal }
    })
}

function routeMatch(match: HttpMatch, destination: RouteDestination | undefined): EnvoyJson {
  const { pathExact, pathPrefix, pathRegex, caseInsensitive } = match
  let path: EnvoyJson = { prefix: pathPrefix || '/' }
  if (pathExact !== '') path = { path: pathExact }
  // `case_sensitive` does not apply to regular expressions.
  if (pathRegex !== '') path = regex(caseInsensitive ? `(?i)${pathRegex}` : pathRegex)
  const escape = escapingPrefix(match, destination)
  const guard = {
    name: ':path',
    invert_match: true,
    string_match: { prefix: escape, ignore_case: caseInsensitive },
  }
  return {
    ...path,
    case_sensitive: caseInsensitive ? false : undefined,
    headers: [...headerMatchers(match), ...(escape === undefined ? [] : [guard])],
    query_parameters: match.queryParam.map(queryMatcher),
  }
}

type HeaderMatch = RouteHeader & { readonly contains?: string; readonly ignoreCase?: boolean }

/** The header and method conditions of a route or permission. All must match. */
export function headerMatchers(match: {
  readonly header: readonly HeaderMatch[]
  readonly methods: readonly string[]
}): EnvoyJson[] {
  const method = { name: ':method', string_match: regex(match.methods.map(escapeRegex).join('|')) }
  return [...match.header.map(headerMatcher), ...(match.methods.length > 0 ? [method] : [])]
}

function headerMatcher(header: HeaderMatch): EnvoyJson {
  const base = { name: header.name.toLowerCase(), invert_match: header.invert }
  if (header.regex !== '') return { ...base, string_match: regex(header.regex) }
  const kind = (['exact', 'prefix', 'suffix', 'contains'] as const).find((each) => header[each])
  if (!kind) return { ...base, present_match: true }
  return { ...base, string_match: { [kind]: header[kind], ignore_case: header.ignoreCase } }
}

function queryMatcher(parameter: QueryParam): EnvoyJson {
  const { name, exact } = parameter
  if (parameter.regex !== '') return { name, string_match: regex(parameter.regex) }
  return exact === '' ? { name, present_match: true } : { name, string_match: { exact } }
}

interface HeaderChanges {
  readonly requestHeaders?: HeaderModifiers | undefined
  readonly responseHeaders?: HeaderModifiers | undefined
}

/** The same fields serve a route, a split and a virtual host. */
export function headerChanges({ requestHeaders, responseHeaders }: HeaderChanges = {}): EnvoyJson {
  return {
    request_headers_to_add: requestHeaders && headersToAdd(requestHeaders),
    request_headers_to_remove: requestHeaders?.remove,
    response_headers_to_add: responseHeaders && headersToAdd(responseHeaders),
    response_headers_to_remove: responseHeaders?.remove,
  }
}

function headersToAdd({ add, set }: HeaderModifiers): EnvoyJson[] {
  const options = (headers: HeaderModifiers['add'], action: string): EnvoyJson[] =>
    Object.entries(headers).map(([key, value]) => ({
      header: { key, value: escapePercent(value) },
      append_action: action,
      keep_empty_value: value === '',
    }))
  return [...options(add, 'APPEND_IF_EXISTS_OR_ADD'), ...options(set, 'OVERWRITE_IF_EXISTS_OR_ADD')]
}
