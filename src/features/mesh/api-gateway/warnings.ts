/** The warnings returned when gateways, routes and certificates are written or deleted. */
import { foldCase } from '../../../state/topics.ts'
import { endText, isExpiring } from '../ca/validity.ts'
import { entryLabel, type ConfigEntry, type Entries, type EntryId } from '../entries/entry.ts'
import { isApiGatewayKind, tlsOf, type ApiListener } from '../entries/kinds/api-gateway.ts'
import type { HttpRule } from '../entries/kinds/api-routes.ts'
import { toGateway } from '../entries/references.ts'
import { inEach, quoted, type Problems } from '../entries/validation/rules.ts'
import { Bindings, isRoute, withOtherProtocol } from './binding.ts'
import { inlineDates } from './conditions.ts'
import { isFault, withStatus } from './status.ts'

/**
 * `changed` are the written or deleted entries, and `entries` is the resulting state. No other route
 * is named, because the author may not be allowed to read routes.
 */
export function gatewayWarnings(changed: readonly EntryId[], entries: Entries, nowMs: number): string[] {
  const bindings = new Bindings(entries)
  const mismatches = mismatchesIn(entries)
  return changed.flatMap(({ kind, name }) => {
    const stored: ConfigEntry | undefined = isApiGatewayKind(kind) ? entries.get(kind, name) : undefined
    const warnings = new Set(stored ? warningsAbout(withStatus(stored, bindings), nowMs) : [])
    const isAbout = (service: string): boolean =>
      kind === 'proxy-defaults' || (kind === 'service-defaults' && foldCase(service) === foldCase(name))
    for (const [service, route] of mismatches.filter(([each]) => isAbout(each)))
      warnings.add(
        `the protocol of ${quoted(service)} does not fit its ${route}, so API gateways do NOT serve it`,
      )
    if (kind === 'api-gateway' && hasUnservedRoute(name, entries, bindings))
      warnings.add('a route that names this gateway is NOT served; the Status of the route says why')
    if (!stored && isApiGatewayKind(kind) && isNamedByListener({ kind, name }, entries))
      warnings.add('a listener still names it, and is CLOSED unless it has another certificate')
    return [...warnings].map((warning) => `${entryLabel({ kind, name }).slice(0, 100)}: ${warning}`)
  })
}

function hasUnservedRoute(gateway: string, entries: Entries, bindings: Bindings): boolean {
  const routes = entries.referring(toGateway(gateway)).filter(isRoute)
  return routes.some((route) => bindings.unserved(route, gateway).length > 0)
}

function isNamedByListener(certificate: EntryId, entries: Entries): boolean {
  const label = foldCase(entryLabel(certificate))
  return entries
    .list('api-gateway')
    .flatMap(({ listeners }) => listeners.flatMap(({ tls }) => tls.certificates))
    .some((each) => foldCase(entryLabel(each)) === label)
}

function mismatchesIn(entries: Entries): (readonly [service: string, kindOfRoute: string])[] {
  return [...entries.list('http-route'), ...entries.list('tcp-route')].flatMap((route) =>
    withOtherProtocol(route, entries).map(({ name }) => [name, route.kind] as const),
  )
}

function* warningsAbout(entry: ConfigEntry, nowMs: number): Problems {
  if ('status' in entry) yield* entry.status.conditions.filter(isFault).map(({ message }) => message)
  if ('parents' in entry && entry.parents.length === 0) yield 'Parents is empty, so no gateway serves it'
  if (entry.kind === 'api-gateway') yield* inEach('Listeners', entry.listeners, listenerWarnings)
  if (entry.kind === 'http-route') yield* inEach('Rules', entry.rules, ruleWarnings)
  const [dates] = entry.kind === 'inline-certificate' ? inlineDates(entry) : []
  if (dates && isExpiring(dates, nowMs))
    yield `it ${endText(dates.notAfterMs, nowMs)}, after which callers that verify it fail`
}

function* listenerWarnings(listener: ApiListener): Problems {
  if (tlsOf(listener) && listener.tls.certificates.length === 0)
    yield "TLS has no Certificates, so callers get the gateway's certificate from the mesh, which names no host"
}

function* ruleWarnings({ filters, services }: HttpRule): Problems {
  if (services.length === 0) yield 'Services is empty, so requests that match the rule get status 503'
  const own = services.map((service) => service.filters)
  if (own.length > 1 && own.some(({ urlRewrite, retry, timeout }) => urlRewrite ?? retry ?? timeout))
    yield 'Services has several items, so their URLRewrite, RetryFilter and TimeoutFilter have NO EFFECT; move them to the rule'
  const path = [filters, ...own]
    .map(({ urlRewrite }) => urlRewrite?.path ?? '')
    .find((each) => /^[^/]/.test(each))
  if (path !== undefined)
    yield `Filters.URLRewrite.Path ${quoted(path)} makes paths that do not begin with "/"`
}
