/** Sends the requests for a service to others, by path, header, query and method. */
import { field } from '../../../../records/record.ts'
import { count, flag, list, milliseconds, text, texts, type TypeOf } from '../../../../records/types.ts'
import { block, head, omitted, pointer, scope, tail } from './fields.ts'
import { headerMatch, headerModifiers, pathMatch } from './shared.ts'

const routeHeader = block(headerMatch)
export type RouteHeader = TypeOf<typeof routeHeader>

const queryParam = block({
  name: field('Name', text),
  present: omitted('Present', flag),
  exact: omitted('Exact', text),
  regex: omitted('Regex', text),
})
export type QueryParam = TypeOf<typeof queryParam>

const httpMatch = block({
  ...pathMatch,
  caseInsensitive: omitted('CaseInsensitive', flag),
  header: omitted('Header', list(routeHeader)),
  queryParam: omitted('QueryParam', list(queryParam)),
  methods: omitted('Methods', texts),
})
export type HttpMatch = TypeOf<typeof httpMatch>

const routeDestination = block({
  service: omitted('Service', text),
  serviceSubset: omitted('ServiceSubset', text),
  ...scope,
  prefixRewrite: omitted('PrefixRewrite', text),
  requestTimeoutMs: omitted('RequestTimeout', milliseconds),
  idleTimeoutMs: omitted('IdleTimeout', milliseconds),
  numRetries: omitted('NumRetries', count),
  retryOnConnectFailure: omitted('RetryOnConnectFailure', flag),
  retryOn: omitted('RetryOn', texts),
  retryOnStatusCodes: omitted('RetryOnStatusCodes', list(count)),
  requestHeaders: pointer('RequestHeaders', headerModifiers),
  responseHeaders: pointer('ResponseHeaders', headerModifiers),
})
export type RouteDestination = TypeOf<typeof routeDestination>

export const serviceRoute = block({
  match: pointer('Match', block({ http: pointer('HTTP', httpMatch) })),
  destination: pointer('Destination', routeDestination),
})
export type ServiceRoute = TypeOf<typeof serviceRoute>

export const serviceRouter = block({
  ...head('service-router'),
  routes: field('Routes', list(serviceRoute), { empty: 'null' }),
  ...tail,
})
export type ServiceRouter = TypeOf<typeof serviceRouter>
