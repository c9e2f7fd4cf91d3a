/** The defaults that `proxy-defaults` and `service-defaults` give one proxy, and how they are merged into its registration. */
import {
  accessLogs,
  emptyProxy,
  envoyExtension,
  expose,
  meshGateway,
  proxyKind,
  transparentProxy,
  type ServiceProxy,
  type Upstream,
} from '../../../records/proxy.ts'
import { field, record, within } from '../../../records/record.ts'
import { anything, isObject, list, text, type TypeOf } from '../../../records/types.ts'

const upstreamDefaults = record({
  /** The name of a service. */
  upstream: field('Upstream', within('ServiceName', within('Name', text))),
  config: field('Config', anything),
})

/** The resolved defaults, in the form that Consul agents receive. */
export const resolvedDefaults = record({
  proxyConfig: field('ProxyConfig', anything),
  upstreamConfigs: field('UpstreamConfigs', list(upstreamDefaults)),
  meshGateway: field('MeshGateway', meshGateway),
  expose: field('Expose', expose),
  transparentProxy: field('TransparentProxy', transparentProxy),
  mutualTlsMode: field('MutualTLSMode', text),
  mode: field('Mode', text),
  accessLogs: field('AccessLogs', accessLogs),
  envoyExtensions: field('EnvoyExtensions', list(envoyExtension), { empty: 'omitted' }),
})

export type ResolvedDefaults = TypeOf<typeof resolvedDefaults>

/** Identifies the defaults that a proxy needs. */
export interface DefaultsRequest {
  readonly service: string
  readonly upstreams: readonly string[]
  /** The registration's mode. It applies to each upstream that has no override. */
  readonly meshGatewayMode?: string
}

interface Proxied {
  readonly name: string
  readonly kind: string
  readonly proxy?: ServiceProxy
}

/** A sidecar gets the defaults of its service, a gateway its own. Undefined for any other service. */
export function defaultsRequestOf({ name, kind, proxy = emptyProxy }: Proxied): DefaultsRequest | undefined {
  if (kind === '' || kind === 'typical') return undefined
  const upstreams = new Set(proxy.upstreams.filter(hasDefaults).map((each) => each.destinationName))
  return {
    service: kind === proxyKind ? proxy.destinationServiceName : name,
    upstreams: [...upstreams].toSorted(),
    meshGatewayMode: proxy.meshGateway.mode,
  }
}

/** Returns the path and query string for reading the defaults. `resolvedDefaults.fromJson` parses the response. */
export function defaultsPath({ service, upstreams, meshGatewayMode }: DefaultsRequest): string {
  const encode = (name: string): string => encodeURIComponent(name.toWellFormed())
  const query = upstreams.map((name) => `upstream=${encode(name)}`)
  if (meshGatewayMode) query.push(`mesh-gateway=${encode(meshGatewayMode)}`)
  return `/v1/internal/mesh/defaults/${encode(service)}${query.length > 0 ? '?' : ''}${query.join('&')}`
}

/** Fills in what the registration leaves empty. Always merge into the original: a merged value would never change again. */
export function mergeDefaults<Service extends { readonly proxy?: ServiceProxy }>(
  service: Service,
  resolved: ResolvedDefaults,
): Service & { readonly proxy: ServiceProxy } {
  const { proxy = emptyProxy } = service
  const configs = new Map(resolved.upstreamConfigs.map(({ upstream, config }) => [upstream, config]))
  const merged: ServiceProxy = {
    ...proxy,
    mode: proxy.mode || resolved.mode,
    config: mergeConfig(proxy.config, resolved.proxyConfig),
    upstreams: proxy.upstreams.map((each) => mergeUpstream(each, configs.get(each.destinationName))),
    meshGateway: withFallback(proxy.meshGateway, resolved.meshGateway),
    expose: withFallback(proxy.expose, resolved.expose),
    transparentProxy: withFallback(proxy.transparentProxy, resolved.transparentProxy),
    mutualTlsMode: proxy.mutualTlsMode || resolved.mutualTlsMode,
    accessLogs: withFallback(proxy.accessLogs, resolved.accessLogs),
    envoyExtensions: [...resolved.envoyExtensions, ...proxy.envoyExtensions],
  }
  return { ...service, proxy: merged }
}

type Config = ServiceProxy['config']

function hasDefaults({ destinationType, destinationPeer }: Upstream): boolean {
  return destinationType !== 'prepared_query' && destinationPeer === ''
}

export function mergeUpstream(upstream: Upstream, defaults: Config | undefined): Upstream {
  if (!defaults || !hasDefaults(upstream)) return upstream
  const { mesh_gateway: gateway, ...config } = defaults
  return {
    ...upstream,
    config: mergeConfig(upstream.config, config),
    meshGateway: withFallback(upstream.meshGateway, meshGateway.fromJson(gateway)),
  }
}

/** Takes each field from `own`, unless it is empty there. */
export function withFallback<T extends object>(own: T, fallback: T): T {
  const isSet = (value: unknown): boolean => (Array.isArray(value) ? value.length > 0 : Boolean(value))
  return { ...fallback, ...Object.fromEntries(Object.entries(own).filter(([, value]) => isSet(value))) }
}

/** Proxies read `max_connections` and `MaxConnections` alike, so either one replaces the default. */
function mergeConfig(own: Config, defaults: Config): Config {
  const fold = (key: string): string => key.replaceAll('_', '').toLowerCase()
  const ownKeys = new Map(Object.keys(own).map((key) => [fold(key), key]))
  const merged = new Map(Object.entries(own))
  for (const [key, fallback] of Object.entries(defaults)) {
    const ownKey = ownKeys.get(fold(key)) ?? key
    const value = merged.get(ownKey)
    if (isMap(value) && isMap(fallback)) merged.set(ownKey, mergeConfig(value, fallback))
    else if (value === undefined || value === null || value === '') merged.set(ownKey, fallback)
  }
  return Object.fromEntries(merged)
}

function isMap(value: unknown): value is Config {
  return isObject(value) && !Array.isArray(value)
}
