/** Resolves `proxy-defaults` and `service-defaults` for one proxy. Later ones win. Pure. */
import { emptyProxy } from '../../../records/proxy.ts'
import type { Entries } from '../entries/entry.ts'
import { upstreamLimits, type UpstreamConfig } from '../entries/kinds/service-defaults.ts'
import { passiveHealthCheck } from '../entries/kinds/shared.ts'
import { withFallback, type DefaultsRequest, type ResolvedDefaults } from './defaults.ts'

export type Config = ResolvedDefaults['proxyConfig']

export function resolveDefaults(entries: Entries, request: DefaultsRequest): ResolvedDefaults {
  const global = entries.get('proxy-defaults', 'global')
  const own = entries.get('service-defaults', request.service)
  const first = global ?? emptyProxy
  const last = own ?? emptyProxy
  const meshGateway = withFallback(last.meshGateway, first.meshGateway)
  const overrides = new Map(own?.upstreamConfig?.overrides.map((each) => [each.peer ? '' : each.name, each]))
  const configOf = (upstream: string): Config => ({
    ...given({ protocol: givenProtocol(entries, upstream) }),
    ...gatewayConfig(meshGateway.mode),
    ...upstreamConfigOf(own?.upstreamConfig?.defaults),
    ...gatewayConfig(request.meshGatewayMode),
    ...upstreamConfigOf(overrides.get(upstream)),
  })
  return {
    proxyConfig: {
      ...global?.config,
      ...given({
        protocol: own?.protocol,
        balance_inbound_connections: own?.balanceInboundConnections,
        max_inbound_connections: own?.maxInboundConnections,
        local_connect_timeout_ms: own?.localConnectTimeoutMs,
        local_request_timeout_ms: own?.localRequestTimeoutMs,
      }),
    },
    upstreamConfigs: request.upstreams
      .map((upstream) => ({ upstream, config: configOf(upstream) }))
      .filter(({ config }) => Object.keys(config).length > 0),
    meshGateway,
    expose: withFallback(last.expose, first.expose),
    transparentProxy: withFallback(last.transparentProxy, first.transparentProxy),
    mutualTlsMode: last.mutualTlsMode || first.mutualTlsMode,
    mode: last.mode || first.mode,
    accessLogs: first.accessLogs,
    envoyExtensions: extensionsOf(entries, request.service),
  }
}

export function extensionsOf(entries: Entries, service: string): ResolvedDefaults['envoyExtensions'] {
  const both = [entries.get('proxy-defaults', 'global'), entries.get('service-defaults', service)]
  return both.flatMap((entry) => entry?.envoyExtensions ?? [])
}

/** A service's protocol in chains. As in Consul, a `service-defaults` entry without a protocol hides the global protocol here. */
export function protocolOf(entries: Entries, service: string): string {
  return (entries.get('service-defaults', service)?.protocol ?? givenProtocol(entries, service)) || 'tcp'
}

/** Describes where a service's protocol comes from, for error messages. */
export function protocolOrigin(entries: Entries, service: string): string {
  const own = entries.get('service-defaults', service)
  if (own)
    return own.protocol ? `from service-defaults/${service}` : `service-defaults/${service} has no Protocol`
  return givenProtocol(entries, service) ? 'from proxy-defaults/global' : 'the default'
}

function givenProtocol(entries: Entries, service: string): string {
  return (
    entries.get('service-defaults', service)?.protocol ||
    protocolIn(entries.get('proxy-defaults', 'global')?.config ?? {})
  )
}

export function protocolIn(config: Config): string {
  const protocol = config['protocol'] ?? config['Protocol']
  return typeof protocol === 'string' ? protocol.toLowerCase() : ''
}

function upstreamConfigOf(upstream: UpstreamConfig | undefined): Config {
  if (!upstream) return {}
  const defined = (json: Config): Config =>
    Object.fromEntries(Object.entries(json).filter(([, value]) => value !== undefined))
  return {
    ...given({
      envoy_listener_json: upstream.envoyListenerJson,
      envoy_cluster_json: upstream.envoyClusterJson,
      protocol: upstream.protocol,
      connect_timeout_ms: upstream.connectTimeoutMs,
      limits: upstream.limits && defined(upstreamLimits.toJson(upstream.limits)),
      passive_health_check:
        upstream.passiveHealthCheck && defined(passiveHealthCheck.toJson(upstream.passiveHealthCheck)),
      balance_outbound_connections: upstream.balanceOutboundConnections,
    }),
    ...gatewayConfig(upstream.meshGateway.mode),
  }
}

function gatewayConfig(mode: string | undefined): Config {
  return mode ? { mesh_gateway: { Mode: mode } } : {}
}

/** An empty value would replace an earlier one. */
function given(config: Config): Config {
  return Object.fromEntries(Object.entries(config).filter(([, value]) => Boolean(value)))
}
