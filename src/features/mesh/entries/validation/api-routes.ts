/** Validation rules for a single API gateway route. Whether a route is bound depends on other entries, and shows in its status. */
import type { EntryData } from '../entry.ts'
import {
  headersOf,
  type ApiRoute,
  type Filtering,
  type HttpRoute,
  type HttpRule,
  type RequestFilters,
  type RoutedService,
  type RuleMatch,
  type TcpRoute,
} from '../kinds/api-routes.ts'
import { hostProblems, limitProblems, notTooMany } from './api-gateway.ts'
import { hasLineBreak, headerChangeProblems, headerName, methods } from './http.ts'
import { retryConditions } from './routing.ts'
import {
  atMostBytes,
  distinct,
  durations,
  inEach,
  oneOf,
  quoted,
  required,
  within,
  type Problems,
} from './rules.ts'

/** Envoy's configuration repeats each service for every match in its rule and for every host. */
const combinationsMax = 20_000

/** Consul passes a route's retry conditions to Envoy unchecked, so these also work in Consul. */
const allRetryConditions = [
  ...retryConditions,
  'reset-before-request',
  'retriable-status-codes',
  'retriable-headers',
  'http3-post-connect-failure',
]

function* parentProblems({ parents }: ApiRoute): Problems {
  yield* notTooMany('Parents', parents)
  yield* inEach('Parents', parents, function* ({ kind, name }) {
    yield* oneOf('Kind', kind, ['api-gateway'])
    yield* required('Name', name)
  })
  yield* distinct(
    'Parents',
    parents.map(({ name, sectionName }) => name + (sectionName && `, listener ${sectionName}`)),
  )
}

function* serviceProblems({ name, limits }: RoutedService): Problems {
  yield* required('Name', name)
  if (name === '*') yield 'Name "*" is invalid; name each service'
  yield* atMostBytes('Name', name, 512)
  yield* within('Limits', limitProblems(limits))
}

export function* tcpRouteProblems(route: TcpRoute): Problems {
  const { services } = route
  yield* parentProblems(route)
  if (services.length > 1)
    yield `Services has ${services.length} services, and a tcp-route has one; use a listener and a route for each`
  yield* inEach('Services', services, serviceProblems)
}

export function* httpRouteProblems(route: HttpRoute): Problems {
  const { hostnames, rules } = route
  yield* parentProblems(route)
  for (const host of hostnames) {
    if (host.includes('*'))
      yield `Hostnames has the wildcard ${quoted(host)}; make it the Hostname of the listener, and leave it out here`
    yield* hostProblems('Hostnames', host)
  }
  const perHost = rules.reduce(
    (sum, rule) => sum + (rule.matches.length || 1) * (rule.services.length || 1),
    0,
  )
  const count = perHost * (hostnames.length || 1)
  if (count > combinationsMax)
    yield `Hostnames, Matches and Services make ${count} combinations; the limit is ${combinationsMax}`
  yield* inEach('Rules', rules, ruleProblems)
}

function* ruleProblems(rule: HttpRule): Problems {
  yield* inEach('Matches', rule.matches, ruleMatchProblems)
  yield* within('Filters', filterProblems(rule.filters))
  yield* headerFilterProblems(rule)
  yield* inEach('Services', rule.services, function* (service) {
    yield* serviceProblems(service)
    yield* within('Filters', filterProblems(service.filters))
    // Envoy's limit applies to the headers added by the rule and the service combined.
    if (service.filters.headers.length + service.responseFilters.headers.length > 0)
      yield* headerFilterProblems(rule, service)
  })
}

function* headerFilterProblems(...all: readonly Filtering[]): Problems {
  const { requestHeaders, responseHeaders } = headersOf(...all)
  yield* headerChangeProblems('Filters.Headers', requestHeaders)
  yield* headerChangeProblems('ResponseFilters.Headers', responseHeaders)
}

function* filterProblems({ urlRewrite, retry, timeout }: RequestFilters): Problems {
  if (urlRewrite && hasLineBreak(urlRewrite.path))
    yield `URLRewrite.Path ${quoted(urlRewrite.path)} has a line break; remove it`
  for (const condition of retry?.retryOn ?? [])
    yield* oneOf('RetryFilter.RetryOn', condition || ' ', allRetryConditions)
  yield* durations({
    'TimeoutFilter.RequestTimeout': timeout?.requestTimeoutMs,
    'TimeoutFilter.IdleTimeout': timeout?.idleTimeoutMs,
  })
}

function* ruleMatchProblems({ path, method, headers, query }: RuleMatch): Problems {
  yield* oneOf('Path.Match', path.match, ['exact', 'prefix', 'regex'])
  if (path.match !== 'regex' && !path.value.startsWith('/'))
    yield `Path.Value ${quoted(path.value)} must begin with "/"`
  yield* oneOf('Method', method, methods)
  yield* inEach('Headers', headers, function* ({ name, match }) {
    yield* required('Name', name)
    if (!headerName.test(name.replace(/^:/, ''))) yield `Name ${quoted(name)} is not a valid header name`
    yield* oneOf('Match', match || ' ', ['present', 'exact', 'prefix', 'suffix', 'regex'])
  })
  yield* inEach('Query', query, function* ({ name, match }) {
    yield* required('Name', name)
    yield* atMostBytes('Name', name, 1_024)
    yield* oneOf('Match', match || ' ', ['present', 'exact', 'regex'])
  })
}

export function* routePatterns({
  rules,
}: EntryData<'http-route'>): Generator<{ readonly field: string; readonly regex: string }> {
  for (const [rule, { matches }] of rules.entries()) {
    for (const [at, { path, headers, query }] of matches.entries()) {
      const all = [
        ['Path', path] as const,
        ...headers.map((each, index) => [`Headers[${index}]`, each] as const),
        ...query.map((each, index) => [`Query[${index}]`, each] as const),
      ]
      for (const [name, { match, value }] of all)
        if (match === 'regex' && value !== '')
          yield { field: `Rules[${rule}].Matches[${at}].${name}.Value`, regex: value }
    }
  }
}
