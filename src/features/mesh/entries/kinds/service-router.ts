/** Routes a service's requests to other services by path, header, query and method. */
import { field } from '../../../../records/record.ts'
import { count, flag, list, milliseconds, text, texts, type TypeOf } from '../../../../records/types.ts'
import { entryRecord, kindAndName, metaAndIndexes, omitEmpty, optionalObject, scope } from './fields.ts'
import { headerMatch, headerModifiers, pathMatch } from './shared.ts'

const routeHeader = entryRecord(headerMatch)
export type RouteHeader = TypeOf<typeof routeHeader>

const queryParam = entryRecord({
  name: field('Name', text),
  present: omitEmpty('Present', flag),
  exact: omitEmpty('Exact', text),
  regex: omitEmpty('Regex', text),
})
export type QueryParam = TypeOf<typeof queryParam>

const httpMatch = entryRecord({
  ...pathMatch,
  caseInsensitive: omitEmpty('CaseInsensitive', flag),
  header: omitEmpty('Header', list(routeHeader)),
  queryParam: omitEmpty('QueryParam', list(queryParam)),
  methods: omitEmpty('Methods', texts),
})
export type HttpMatch = TypeOf<typeof httpMatch>

const routeDestination = entryRecord({
  service: omitEmpty('Service', text),
  serviceSubset: omitEmpty('ServiceSubset', text),
  ...scope,
  prefixRewrite: omitEmpty('PrefixRewrite', text),
  requestTimeoutMs: omitEmpty('RequestTimeout', milliseconds),
  idleTimeoutMs: omitEmpty('IdleTimeout', milliseconds),
  numRetries: omitEmpty('NumRetries', count),
  retryOnConnectFailure: omitEmpty('RetryOnConnectFailure', flag),
  retryOn: omitEmpty('RetryOn', texts),
  retryOnStatusCodes: omitEmpty('RetryOnStatusCodes', list(count)),
  requestHeaders: optionalObject('RequestHeaders', headerModifiers),
  responseHeaders: optionalObject('ResponseHeaders', headerModifiers),
})
export type RouteDestination = TypeOf<typeof routeDestination>

export const serviceRoute = entryRecord({
  match: optionalObject('Match', entryRecord({ http: optionalObject('HTTP', httpMatch) })),
  destination: optionalObject('Destination', routeDestination),
})
export type ServiceRoute = TypeOf<typeof serviceRoute>

export const serviceRouter = entryRecord({
  ...kindAndName('service-router'),
  routes: field('Routes', list(serviceRoute), { empty: 'null' }),
  ...metaAndIndexes,
})
export type ServiceRouter = TypeOf<typeof serviceRouter>
