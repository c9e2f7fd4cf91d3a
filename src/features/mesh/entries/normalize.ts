/** Normalizes an entry to its stored form, so that equivalent entries are equal. Pure. */
import { isZero } from '../../../records/proxy.ts'
import type { ConfigEntry } from './entry.ts'
import type { ApiListener, EntryReference } from './kinds/api-gateway.ts'
import type { ApiRoute, HttpRule } from './kinds/api-routes.ts'
import type { ServiceDefaults, UpstreamConfig } from './kinds/service-defaults.ts'
import { precedenceOf, type IntentionSource, type ServiceIntentions } from './kinds/service-intentions.ts'
import type { ServiceRoute } from './kinds/service-router.ts'

export function normalizeEntry<Entry extends ConfigEntry>(entry: Entry): Entry {
  return normalized(entry) as Entry
}

function normalized(entry: ConfigEntry): ConfigEntry {
  switch (entry.kind) {
    case 'service-defaults':
      return defaults(entry)
    case 'proxy-defaults':
      return { ...entry, name: entry.name || 'global' }
    case 'service-splitter':
      return {
        ...entry,
        splits: entry.splits.map((split) => ({ ...split, weight: Math.round(split.weight * 100) / 100 })),
      }
    case 'service-router':
      return { ...entry, routes: entry.routes.map(route) }
    case 'service-intentions':
      return intentions(entry)
    case 'ingress-gateway':
      return {
        ...entry,
        listeners: entry.listeners.map((each) => ({
          ...each,
          protocol: each.protocol.toLowerCase() || 'tcp',
        })),
      }
    case 'api-gateway':
      return { ...entry, listeners: entry.listeners.map(apiListener), status: noStatus }
    case 'http-route':
      return { ...apiRoute(entry), rules: entry.rules.map(httpRule) }
    case 'tcp-route':
      return apiRoute(entry)
    default:
      return entry
  }
}

const noStatus = { conditions: [] }

const withKind = (references: readonly EntryReference[], usual: string): EntryReference[] =>
  references.map((each) => ({ ...each, kind: each.kind || usual }))

function apiListener(listener: ApiListener): ApiListener {
  const certificates = withKind(listener.tls.certificates, 'inline-certificate')
  return { ...listener, protocol: listener.protocol.toLowerCase(), tls: { ...listener.tls, certificates } }
}

function apiRoute<Route extends ApiRoute>(given: Route): Route {
  return { ...given, parents: withKind(given.parents, 'api-gateway'), status: noStatus }
}

/** Consul's Go client sends 0 for an omitted weight, so 0 means no traffic only beside a positive weight. */
function httpRule(rule: HttpRule): HttpRule {
  const matches = rule.matches.map((match) => ({
    ...match,
    method: match.method.toUpperCase(),
    path: match.path.match === '' ? { match: 'prefix', value: match.path.value || '/' } : match.path,
  }))
  const least = rule.services.some(({ weight }) => weight > 0) ? 0 : 1
  const services = rule.services.map((service) => ({ ...service, weight: Math.max(service.weight, least) }))
  return { ...rule, matches, services }
}

function defaults(entry: ServiceDefaults): ServiceDefaults {
  const { destination, ...others } = entry
  const { upstreamConfig: upstreams } = entry
  return {
    ...(isZero(destination) ? others : entry),
    protocol: entry.protocol.toLowerCase(),
    ...(upstreams && {
      upstreamConfig: {
        overrides: upstreams.overrides.map(upstream),
        ...(upstreams.defaults && { defaults: upstream(upstreams.defaults) }),
      },
    }),
  }
}

function upstream(config: UpstreamConfig): UpstreamConfig {
  return {
    ...config,
    protocol: config.protocol.toLowerCase(),
    connectTimeoutMs: Math.max(0, config.connectTimeoutMs),
  }
}

function route(given: ServiceRoute): ServiceRoute {
  return given.match ? { ...given, match: withMethods(given.match) } : given
}

function withMethods<T extends { readonly http?: { readonly methods: readonly string[] } }>(holder: T): T {
  const { http } = holder
  return http
    ? { ...holder, http: { ...http, methods: http.methods.map((method) => method.toUpperCase()) } }
    : holder
}

function intentions(entry: ServiceIntentions): ServiceIntentions {
  const sources = entry.sources.map((source) => ({
    ...source,
    permissions: source.permissions.map(withMethods),
    precedence: precedenceOf(source.name, entry.name),
    type: source.type || 'consul',
  }))
  return { ...entry, sources: sources.toSorted((a, b) => b.precedence - a.precedence) }
}

/** Strips a source's legacy fields, as a write of the whole entry does. Only the legacy intentions API assigns IDs. */
export function withoutLegacyId({
  legacyCreateTime: _created,
  legacyUpdateTime: _updated,
  ...source
}: IntentionSource): IntentionSource {
  return { ...source, legacyId: '' }
}
