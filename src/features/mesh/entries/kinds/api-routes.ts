/** The routes of API gateways. Each names the listeners that it wants to be bound to. */
import { field, optional } from '../../../../records/record.ts'
import {
  count,
  flag,
  list,
  number,
  orNil,
  text,
  texts,
  type Type,
  type TypeOf,
} from '../../../../records/types.ts'
import { entryReference, entryStatus, nullIfEmpty, serviceLimits } from './api-gateway.ts'
import {
  entryRecord,
  kindAndName,
  metaAndIndexes,
  omitEmpty,
  optionalObject,
  textMap,
  unsupportedObject,
} from './fields.ts'
import { nanoseconds, type HeaderModifiers } from './shared.ts'

/** `match` is the type of comparison, such as `exact` or `regex`. */
const comparison = { match: field('Match', text), name: field('Name', text), value: field('Value', text) }

const ruleMatch = entryRecord({
  headers: field(
    'Headers',
    list(entryRecord({ ...comparison, invert: omitEmpty('Invert', flag) })),
    nullIfEmpty,
  ),
  method: field('Method', text),
  path: field('Path', entryRecord({ match: comparison.match, value: comparison.value })),
  query: field('Query', list(entryRecord(comparison)), nullIfEmpty),
})
export type RuleMatch = TypeOf<typeof ruleMatch>

const headerFilter = entryRecord({
  add: field('Add', textMap, nullIfEmpty),
  remove: field('Remove', texts, nullIfEmpty),
  set: field('Set', textMap, nullIfEmpty),
})
const headers = field('Headers', list(headerFilter), nullIfEmpty)

const retryFilter = entryRecord({
  numRetries: field('NumRetries', count),
  retryOn: field('RetryOn', texts, nullIfEmpty),
  retryOnStatusCodes: field('RetryOnStatusCodes', list(count), nullIfEmpty),
  retryOnConnectFailure: field('RetryOnConnectFailure', flag),
})

const timeoutFilter = entryRecord({
  requestTimeoutMs: field('RequestTimeout', nanoseconds),
  idleTimeoutMs: field('IdleTimeout', nanoseconds),
})

const requestFilters = entryRecord({
  headers,
  urlRewrite: optional(field('URLRewrite', orNil(entryRecord({ path: field('Path', text) })), nullIfEmpty)),
  retry: optional(field('RetryFilter', orNil(retryFilter), nullIfEmpty)),
  timeout: optional(field('TimeoutFilter', orNil(timeoutFilter), nullIfEmpty)),
  jwt: { ...unsupportedObject('JWT'), ...nullIfEmpty },
  extProc: unsupportedObject('ExtProc'),
  extAuthz: unsupportedObject('ExtAuthz'),
})
export type RequestFilters = TypeOf<typeof requestFilters>

const filtering = {
  filters: field('Filters', requestFilters),
  responseFilters: field('ResponseFilters', entryRecord({ headers })),
}

const tcpService = entryRecord({
  name: field('Name', text),
  limits: optionalObject('Limits', serviceLimits),
  tls: unsupportedObject('TLS'),
})
export type RoutedService = TypeOf<typeof tcpService>

/** An omitted weight is 1, because 0 means no traffic. */
const weight: Type<number> = { ...number, fromJson: (value, at) => number.fromJson(value ?? 1, at) }

const httpService = entryRecord({ ...tcpService.fields, weight: field('Weight', weight), ...filtering })

const httpRule = entryRecord({
  ...filtering,
  matches: field('Matches', list(ruleMatch), nullIfEmpty),
  services: field('Services', list(httpService), nullIfEmpty),
})
export type HttpRule = TypeOf<typeof httpRule>

export type Filtering = Pick<HttpRule, 'filters' | 'responseFilters'>

const parents = field('Parents', list(entryReference), nullIfEmpty)

export const httpRoute = entryRecord({
  ...kindAndName('http-route'),
  parents,
  rules: field('Rules', list(httpRule), nullIfEmpty),
  hostnames: field('Hostnames', texts, nullIfEmpty),
  status: field('Status', entryStatus),
  ...metaAndIndexes,
})
export type HttpRoute = TypeOf<typeof httpRoute>

export const tcpRoute = entryRecord({
  ...kindAndName('tcp-route'),
  parents,
  services: field('Services', list(tcpService), nullIfEmpty),
  status: field('Status', entryStatus),
  ...metaAndIndexes,
})
export type TcpRoute = TypeOf<typeof tcpRoute>

export type ApiRoute = HttpRoute | TcpRoute

export function routedServices(route: ApiRoute): readonly RoutedService[] {
  return route.kind === 'tcp-route' ? route.services : route.rules.flatMap(({ services }) => services)
}

/** Combines the header filters of a rule and one of its services. A later value for a header replaces an earlier one. */
export function headersOf(
  ...all: readonly Filtering[]
): Readonly<Record<'requestHeaders' | 'responseHeaders', HeaderModifiers>> {
  const joined = (changes: readonly HeaderModifiers[]): HeaderModifiers => ({
    add: Object.fromEntries(changes.flatMap(({ add }) => Object.entries(add))),
    set: Object.fromEntries(changes.flatMap(({ set }) => Object.entries(set))),
    remove: [...new Set(changes.flatMap(({ remove }) => remove))],
  })
  return {
    requestHeaders: joined(all.flatMap(({ filters }) => filters.headers)),
    responseHeaders: joined(all.flatMap(({ responseFilters }) => responseFilters.headers)),
  }
}
