/** Which rule a request to an HTTP listener matches, expressed as router routes. Envoy's routes and `explain` both use it. Pure. */
import { hostOf } from '../ca/api/dns-names.ts'
import { normalMatch } from '../chain/spelling.ts'
import type { ApiListener } from '../entries/kinds/api-gateway.ts'
import { headersOf, type HttpRoute, type HttpRule, type RuleMatch } from '../entries/kinds/api-routes.ts'
import type { HttpMatch, RouteDestination } from '../entries/kinds/service-router.ts'
import type { OpenPort } from './bound.ts'

/** One match of a rule. */
export interface Rule {
  /** The name of its `http-route`. */
  readonly route: string
  readonly match: HttpMatch
  /** The new path, the timeouts and the retries. It names no service. */
  readonly destination: RouteDestination
  readonly shares: readonly Share[]
  /** The percentage of the rule's requests that returns 503, because the other services must not receive them. */
  readonly closedPercent: number
}

export interface Share extends ReturnType<typeof headersOf> {
  readonly service: string
  /** With two decimals, and above 0. */
  readonly percent: number
}

/** The hosts under which the listener serves the route. `*` and `*.example.com` come only from the listener. */
export function hostsOf({ hostnames }: HttpRoute, listener: ApiListener): readonly string[] {
  const own = hostOf(listener.hostname) || '*'
  if (hostnames.length === 0) return [own]
  // As in Consul, the wildcard also admits a route for its bare domain.
  const admits = (host: string): boolean =>
    own === '*' || host === own || (own.startsWith('*.') && `.${host}`.endsWith(own.slice(1)))
  return [...new Set(hostnames.map(hostOf))].filter((host) => host !== '' && admits(host))
}

/** Returns the rules in matching order. A rule with the same match as an earlier rule is omitted. */
export function rulesByHost({
  listener,
  httpRoutes,
  closed,
}: OpenPort): ReadonlyMap<string, readonly Rule[]> {
  const all = httpRoutes.flatMap((route) => {
    const rules = route.rules
      .flatMap((rule) => rulesOf(rule, route.name))
      .map((rule) => closing(rule, (service) => closed.includes(service)))
    return hostsOf(route, listener).map((host) => ({ host, rules }))
  })
  const inOrder = (rules: readonly Rule[]): Rule[] => {
    const byMatch = Map.groupBy(
      rules.toSorted(byPrecedence).flatMap(withOneSlash).flatMap(inBothSpellings),
      ({ match }) => JSON.stringify(match),
    )
    return [...byMatch.values()].map(([first]) => first as Rule)
  }
  const byHost = [...Map.groupBy(all, ({ host }) => host)]
  return new Map(byHost.map(([host, parts]) => [host, inOrder(parts.flatMap(({ rules }) => rules))]))
}

/** Returns the rule with the shares of closed services moved to `closedPercent`. */
export function closing(rule: Rule, isClosed: (service: string) => boolean): Rule {
  const closed = rule.shares.filter(({ service }) => isClosed(service))
  const closedPercent = closed.reduce((sum, { percent }) => sum + percent, rule.closedPercent)
  return { ...rule, shares: rule.shares.filter((share) => !closed.includes(share)), closedPercent }
}

/** If `/cart` is rewritten to `/`, then `/cart/7` becomes `/7`, and not `//7`. */
function withOneSlash(rule: Rule): Rule[] {
  const { match, destination } = rule
  if (!/[^/]$/.test(match.pathPrefix) || !destination.prefixRewrite.endsWith('/')) return [rule]
  return [{ ...rule, match: { ...match, pathPrefix: `${match.pathPrefix}/` } }, rule]
}

/** The `mesh` config entry may disable path normalization. */
const inBothSpellings = (rule: Rule): Rule[] => [rule, { ...rule, match: normalMatch(rule.match) }]

export const pathOf = ({ pathExact, pathPrefix, pathRegex }: HttpMatch): string =>
  pathExact || pathPrefix || pathRegex

function byPrecedence({ match: a }: Rule, { match: b }: Rule): number {
  return (
    pathOf(b).length - pathOf(a).length ||
    b.header.length - a.header.length ||
    b.queryParam.length - a.queryParam.length
  )
}

const everything: RuleMatch = { headers: [], method: '', path: { match: 'prefix', value: '/' }, query: [] }

function rulesOf(rule: HttpRule, route: string): Rule[] {
  const total = rule.services.reduce((sum, { weight }) => sum + weight, 0)
  const shares = rule.services
    .filter(({ weight }) => weight > 0)
    .map((service) => ({
      service: service.name,
      percent: Math.max(Math.round((10_000 * service.weight) / total), 1) / 100,
      ...headersOf(rule, service),
    }))
  const destination = destinationOf(rule)
  const matches = rule.matches.length > 0 ? rule.matches : [everything]
  return matches.map((match) => ({ route, match: matchOf(match), destination, shares, closedPercent: 0 }))
}

/** Envoy applies these settings before it chooses among several services. */
function destinationOf({ filters, services }: HttpRule): RouteDestination {
  const own = services.length === 1 ? services[0]?.filters : undefined
  return {
    service: '',
    serviceSubset: '',
    prefixRewrite: (own?.urlRewrite ?? filters.urlRewrite)?.path ?? '',
    ...(own?.timeout ?? filters.timeout ?? { requestTimeoutMs: 0, idleTimeoutMs: 0 }),
    ...(own?.retry ??
      filters.retry ?? { numRetries: 0, retryOn: [], retryOnStatusCodes: [], retryOnConnectFailure: false }),
  }
}

type Comparison = RuleMatch['path']

const valueIf = ({ match, value }: Comparison, wanted: string): string => (match === wanted ? value : '')

/** For a router, an empty string means no condition. */
function conditionOf(given: Comparison): { present: boolean; exact: string; regex: string } {
  const wantsEmpty = given.value === '' && (given.match === 'exact' || given.match === 'regex')
  return {
    present: given.match === 'present' || (given.value === '' && !wantsEmpty),
    exact: valueIf(given, 'exact'),
    regex: wantsEmpty ? '^$' : valueIf(given, 'regex'),
  }
}

function matchOf({ path, method, headers, query }: RuleMatch): HttpMatch {
  return {
    pathExact: valueIf(path, 'exact'),
    pathPrefix: valueIf(path, 'prefix'),
    pathRegex: valueIf(path, 'regex'),
    caseInsensitive: false,
    header: headers.map((each) => ({
      name: each.name,
      ...conditionOf(each),
      prefix: valueIf(each, 'prefix'),
      suffix: valueIf(each, 'suffix'),
      invert: each.invert,
    })),
    queryParam: query.map((each) => ({ name: each.name, ...conditionOf(each) })),
    methods: method === '' ? [] : [method],
  }
}
