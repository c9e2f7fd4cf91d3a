/** The paths that calls take through a discovery chain. */
import { formatDurationMs } from '../../../base/duration.ts'
import { isHttpLike, type Chain, type ChainRoute, type ChainTarget } from '../chain/chain.ts'
import { escapingPrefix } from '../chain/rewrites.ts'
import { normalSpelling } from '../chain/spelling.ts'
import type { HttpMatch, RouteDestination } from '../entries/kinds/service-router.ts'
import type { HeaderModifiers } from '../entries/kinds/shared.ts'
import { matchesRequest, matchesWhole } from '../intentions/decision.ts'
import type { Request } from './facts.ts'

export type Target = Pick<
  ChainTarget,
  'id' | 'service' | 'serviceSubset' | 'datacenter' | 'subset' | 'external'
> &
  Partial<Pick<ChainTarget, 'meshGateway'>>

/** A path from the start of a chain to one resolver. */
export interface Branch {
  /** The primary target, followed by the failover targets. */
  readonly targets: readonly Target[]
  /** The request as it arrives at the target. */
  readonly request: Request | undefined
  /** Undefined without a chain. */
  readonly description: string | undefined
}

export function nameOf({ service, serviceSubset, datacenter }: Target): string {
  return `${service}${serviceSubset && ` (subset ${serviceSubset})`}${datacenter && ` in ${datacenter}`}`
}

/** Where a caller without a chain looks for instances. */
export function plainTarget(service: string): Target {
  const subset = { filter: '', onlyPassing: false }
  return { id: service, service, serviceSubset: '', datacenter: '', subset, external: false }
}

/** With a request, returns only the branches that it can take. gRPC libraries send each call as a POST, and do not modify it. */
export function branchesOf(chain: Chain, given: Request | undefined, isGrpc: boolean): Branch[] {
  if (!isGrpc) return branchesFor(chain, given, () => true)
  const request = given && { ...given, method: 'POST', query: '' }
  const fitsCalls = ({ queryParam, methods }: HttpMatch): boolean =>
    queryParam.length === 0 && (methods.length === 0 || methods.includes('POST'))
  return branchesFor(chain, request, fitsCalls).map((branch) => ({ ...branch, request }))
}

const matchesAll = (match: HttpMatch | undefined): boolean =>
  !match ||
  (match.pathExact + match.pathRegex === '' &&
    match.pathPrefix.length <= 1 &&
    match.header.length + match.queryParam.length + match.methods.length === 0)

function branchesFor(
  chain: Chain,
  request: Request | undefined,
  canMatch: (match: HttpMatch) => boolean,
): Branch[] {
  const routes = chain.nodes[chain.startNode]?.routes ?? []
  if (routes.length === 0) return splitsOf(chain, { next: chain.startNode, steps: [], request })
  const steps = routes.map((route, at) => {
    const name = at === routes.length - 1 ? 'the default route' : `route ${at + 1}`
    const timeoutMs = route.definition.destination?.requestTimeoutMs
    return {
      match: route.definition.match?.http,
      destination: route.definition.destination,
      next: route.nextNode,
      steps: [name],
      timeoutMs,
      request: request && routed(request, route),
    }
  })
  const possible = steps.filter(({ match }) => !match || canMatch(match))
  const last = possible.findIndex(({ match, destination }) =>
    request ? matches(match, destination, request) : matchesAll(match),
  )
  const taken = last < 0 ? possible : possible.slice(request ? last : 0, last + 1)
  return taken.flatMap((step) => splitsOf(chain, step))
}

export interface Step {
  readonly next: string
  readonly steps: readonly string[]
  readonly request: Request | undefined
  /** The route's request timeout. */
  readonly timeoutMs?: number | undefined
  /** The kind of config entry that defines the route. */
  readonly origin?: string
}

export function splitsOf(chain: Chain, step: Step): Branch[] {
  const splits = chain.nodes[step.next]?.splits ?? []
  const resolvers = splits.length > 0 ? splits.map(({ nextNode }) => nextNode) : [step.next]
  const resolverMs = resolvers.reduce(
    (ms, name) => Math.max(ms, chain.nodes[name]?.resolver?.requestTimeoutMs ?? 0),
    0,
  )
  const timeout = isHttpLike(chain.protocol) ? `, ${requestTimeout(step, resolverMs)}` : ''
  const ends = splits
    .filter(({ weight }) => weight > 0)
    .map(({ nextNode, weight, definition }) => ({
      next: nextNode,
      steps: [...step.steps, `${weight} %`],
      request: step.request && withHeaders(step.request, definition.requestHeaders),
    }))
  return (splits.length > 0 ? ends : [step]).flatMap(({ next, steps, request }) => {
    const resolver = chain.nodes[next]?.resolver
    const ids = resolver ? [resolver.target, ...(resolver.failover?.targets ?? [])] : []
    const [first, ...failover] = ids.flatMap((id) => chain.targets[id] ?? [])
    if (!resolver || !first) return []
    const isRedirected = steps.length === 0 && first.service !== chain.serviceName
    const way = [chain.protocol, ...steps, ...(isRedirected ? ['redirected'] : [])].join(', ')
    const others = failover.map((target) => `, with failover to ${nameOf(target)}`).join('')
    const connect = `${formatDurationMs(resolver.connectTimeoutMs || 5_000)} to connect`
    return {
      targets: [first, ...failover],
      request,
      description: `${way} to ${nameOf(first)}${others}; ${connect}${timeout}`,
    }
  })
}

function requestTimeout(
  { timeoutMs: routeMs = 0, origin = 'service-router' }: Step,
  resolverMs: number,
): string {
  if (routeMs > 0) return `${formatDurationMs(routeMs)} for a request (${origin})`
  if (resolverMs > 0) return `${formatDurationMs(resolverMs)} for a request (service-resolver)`
  return "15s for a request (Envoy's default)"
}

/** Whether a path has a backslash, a dot segment or a non-normal encoding. A gateway normalizes it before choosing a route. */
export const isAbnormal = (text: string): boolean =>
  normalSpelling(text) !== text || /\\|(?:^|\/)(?:\.|%2e){1,2}(?:[/;]|$)/i.test(text)

export function matches(
  match: HttpMatch | undefined,
  destination: RouteDestination | undefined,
  request: Request,
): boolean {
  if (!match) return true
  const fold = (text: string): string => (match.caseInsensitive ? text.toLowerCase() : text)
  const escape = escapingPrefix(match, destination)
  if (escape !== undefined && fold(request.path).startsWith(fold(escape))) return false
  const { pathExact, pathPrefix, pathRegex } = match
  const header = match.header.map((each) => ({ ...each, contains: '', ignoreCase: false }))
  const exact = { ...match, pathExact: fold(pathExact), pathPrefix: fold(pathPrefix), pathRegex: '', header }
  const parameters = new URLSearchParams(request.query)
  return (
    matchesRequest(exact, { ...request, path: fold(request.path), source: '', destination: '' }) &&
    (pathRegex === '' ||
      matchesWhole(match.caseInsensitive ? `(?i)${pathRegex}` : pathRegex, request.path)) &&
    match.queryParam.every(({ name, exact: wanted, regex }) => {
      const value = parameters.get(name)
      return value !== null && (regex === '' ? wanted === '' || value === wanted : matchesWhole(regex, value))
    })
  )
}

/** Intentions apply to a request after the caller's proxy has rewritten it. */
function routed(request: Request, { definition: { match, destination } }: ChainRoute): Request {
  const matched = match?.http?.pathExact || match?.http?.pathPrefix || '/'
  const { prefixRewrite = '', requestHeaders } = destination ?? {}
  const path = prefixRewrite === '' ? request.path : prefixRewrite + request.path.slice(matched.length)
  return withHeaders({ ...request, path }, requestHeaders)
}

export function withHeaders(request: Request, changes: HeaderModifiers | undefined): Request {
  if (!changes) return request
  const headers = new Map(Object.entries(request.headers))
  for (const name of changes.remove) headers.delete(name.toLowerCase())
  for (const [name, value] of Object.entries(changes.add)) {
    const before = headers.get(name.toLowerCase())
    headers.set(name.toLowerCase(), before === undefined ? value : `${before},${value}`)
  }
  for (const [name, value] of Object.entries(changes.set)) headers.set(name.toLowerCase(), value)
  return { ...request, headers: Object.fromEntries(headers) }
}

/** The headers that this chain's routes match on. */
export function routingHeaders({ nodes, startNode }: Chain): string[] {
  const matches = (nodes[startNode]?.routes ?? []).flatMap(({ definition }) => definition.match?.http ?? [])
  return matches.flatMap(({ header }) => header.map(({ name }) => name))
}

/** Clients and proxies add these headers automatically, so a request may have one even if the user did not specify it. */
export function unstatedHeader(names: readonly string[], { headers }: Request): string | undefined {
  const isAdded = /^(?::|host$|user-agent$|content-type$|te$|x-forwarded-|x-request-id$|x-envoy-|grpc-)/
  return names
    .map((name) => name.toLowerCase())
    .find((name) => isAdded.test(name) && !Object.hasOwn(headers, name))
}
