/** What the built-in proxy does for a state, and what it cannot do. Pure. */
import { formatAddress, parseAddress, type Address } from '../../../base/address.ts'
import type { ServiceProxy, Upstream } from '../../../records/proxy.ts'
import { isObject } from '../../../records/types.ts'
import type { ChainTarget } from '../chain/chain.ts'
import { modeOff } from '../chain/gateway-modes.ts'
import { isGatewayMode } from '../entries/gateway-modes.ts'
import { inFailoverOrder } from '../watch/endpoints.ts'
import type { Registration, SidecarState, SidecarUpstream, TargetState } from '../watch/proxy-state.ts'

/** A TCP address or a Unix socket. `mode` is in octal, or empty. */
export type SocketAddress = Address | { readonly path: string; readonly mode?: string }

export const formatSocket = (address: SocketAddress): string =>
  'path' in address ? address.path : formatAddress(address)

interface ListenerPlan {
  readonly listen: SocketAddress
  readonly connectionsMax: number
  /** If set, the reason why all connections are rejected. */
  readonly refusal: string | undefined
}

export interface InboundPlan extends ListenerPlan {
  readonly local: SocketAddress
  readonly connectTimeoutMs: number
  readonly handshakeTimeoutMs: number
  /** gRPC libraries only call a server that advertises HTTP/2 in the handshake. */
  readonly isHttp2: boolean
}

export interface UpstreamPlan extends ListenerPlan {
  readonly name: string
  /** The timeout for connecting to one instance, including the handshake. */
  readonly connectTimeoutMs: number
  /** A native gRPC server only accepts callers that offer HTTP/2 in the handshake. */
  readonly isGrpc: boolean
  /** The primary target, followed by the failover targets. */
  readonly targets: readonly TargetState[]
}

export interface Plan {
  /** Undefined for a proxy that only calls others. */
  readonly inbound: InboundPlan | undefined
  readonly upstreams: readonly UpstreamPlan[]
  readonly warnings: readonly string[]
}

type Config = Readonly<Record<string, unknown>>
type Warn = (sentence: string) => void

const connectionsMaxDefault = 50_000
/** Timers cannot wait longer. */
const numberMax = 2 ** 31 - 1
const useEnvoy = "use 'connect envoy'"

export function planOf(state: SidecarState): Plan {
  const warnings = [...state.problems, ...unsupportedOf(state)]
  const warn: Warn = (sentence) => void warnings.push(sentence)
  const inbound = inboundOf(state.registration, warn)
  const upstreams = state.upstreams
    .filter(({ definition }) => definition.localBindPort > 0 || definition.localBindSocketPath)
    .map((upstream) => upstreamOf(upstream, warn))
  for (const { refusal, listen } of [...(inbound ? [inbound] : []), ...upstreams]) {
    if (refusal) warn(`connections to ${formatSocket(listen)} are refused: ${refusal}`)
  }
  return { inbound, upstreams, warnings }
}

function unsupportedOf({ registration: { proxy }, intentions }: SidecarState): string[] {
  const layer7 = intentions.list.filter(({ permissions }) => permissions.length > 0)
  const settings = {
    'Expose has no effect, so its ports stay closed': proxy.expose.checks || proxy.expose.paths.length > 0,
    'the mode "transparent" has no effect, so only listed upstreams work': proxy.mode === 'transparent',
    'MutualTLSMode "permissive" has no effect, so every caller needs a certificate':
      proxy.mutualTlsMode === 'permissive',
    'AccessLogs has no effect; -log-level=debug logs each connection': proxy.accessLogs.enabled,
    'Config.telemetry has no effect; use -metrics-addr': 'telemetry' in proxy.config,
  }
  const forEnvoy = Object.keys(proxy.config).filter((key) => /^envoy_|^local_(request|idle)_/.test(key))
  return [
    ...Object.entries(settings).flatMap(([sentence, isSet]) => (isSet ? sentence : [])),
    ...(forEnvoy.length > 0 ? [`only Envoy uses these keys of Config: ${forEnvoy.join(', ')}`] : []),
    ...layer7.map(
      ({ sourceName, destinationName }) =>
        `the intention ${sourceName} => ${destinationName} has HTTP permissions, and denies all connections here; ${useEnvoy}`,
    ),
  ]
}

function inboundOf({ address, port, proxy }: Registration, warn: Warn): InboundPlan | undefined {
  const { config } = proxy
  const read = (key: string, fallback: number): number => positive(config[key], key, warn) ?? fallback
  const listen = { host: textOf(config.bind_address) || address || '0.0.0.0', port: read('bind_port', port) }
  if (listen.port === 0) return undefined
  const local = localOf(proxy)
  return {
    listen,
    local,
    refusal: 'port' in local && local.port === 0 ? 'the proxy has no LocalServicePort' : undefined,
    connectionsMax: read('max_inbound_connections', connectionsMaxDefault),
    connectTimeoutMs: read('local_connect_timeout_ms', 1_000),
    handshakeTimeoutMs: read('handshake_timeout_ms', 10_000),
    isHttp2: ['grpc', 'http2'].includes(textOf(config.protocol).toLowerCase()),
  }
}

function localOf({
  config,
  localServiceSocketPath,
  localServiceAddress,
  localServicePort,
}: ServiceProxy): SocketAddress {
  if (localServiceSocketPath) return { path: localServiceSocketPath }
  const registered = { host: localServiceAddress || '127.0.0.1', port: localServicePort }
  return parseAddress(textOf(config.local_service_address), localServicePort) ?? registered
}

function upstreamOf({ definition, state }: SidecarUpstream, warnOfProxy: Warn): UpstreamPlan {
  const { destinationName: name, config } = definition
  const warn: Warn = (sentence) => warnOfProxy(`upstream ${JSON.stringify(name)}: ${sentence}`)
  const start = state.chain?.nodes[state.chain.startNode]
  const resolver = start?.resolver
  const ids = resolver ? [resolver.target, ...(resolver.failover?.targets ?? [])] : [...state.targets.keys()]
  const policy = start?.loadBalancer?.policy ?? ''
  if (!['', 'random', 'round_robin'].includes(policy)) {
    warn(`the policy ${policy} has no effect, so instances are chosen by weight; ${useEnvoy}`)
  }
  if (config.passive_health_check)
    warn('PassiveHealthCheck has no effect; an instance that fails is avoided for 10 s')
  // Registrations write these keys in snake case, and merged defaults in camel case.
  const { max_connections, MaxConnections, ...others } = isObject(config.limits)
    ? config.limits
    : ({} as Config)
  if (Object.values(others).some(Boolean)) warn('request limits have no effect; only MaxConnections applies')
  return {
    name,
    listen: listenOf(definition),
    refusal:
      state.chain && !resolver
        ? `${name} has a service-${start?.type}, which needs HTTP; ${useEnvoy}, or set the protocol of this upstream to tcp`
        : gatewayRefusal(definition, resolver && state.chain?.targets[resolver.target]),
    connectionsMax:
      positive(max_connections ?? MaxConnections, 'MaxConnections', warn) ?? connectionsMaxDefault,
    connectTimeoutMs:
      positive(config.connect_timeout_ms, 'connect_timeout_ms', warn) ??
      Math.min(resolver?.connectTimeoutMs || 5_000, numberMax),
    isGrpc: (state.chain?.protocol ?? textOf(config.protocol)).toLowerCase() === 'grpc',
    targets: inFailoverOrder(ids.flatMap((id) => state.targets.get(id) ?? [])),
  }
}

function listenOf(upstream: Upstream): SocketAddress {
  const { localBindSocketPath: path, localBindSocketMode: mode } = upstream
  return path
    ? { path, mode }
    : { host: upstream.localBindAddress || '127.0.0.1', port: upstream.localBindPort }
}

/** With a Consul agent, or before gateway modes are enabled, such an upstream would bypass its gateway. */
function gatewayRefusal(
  { meshGateway: { mode }, datacenter }: Upstream,
  target: ChainTarget | undefined,
): string | undefined {
  if (datacenter === '' || !isGatewayMode(mode) || target?.meshGateway.mode !== modeOff) return undefined
  return `the upstream has the mode ${mode}, and mesh gateway modes are not enabled`
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')

/** Undefined for an absent value and for 0, which both mean the default. */
function positive(value: unknown, key: string, warn: Warn): number | undefined {
  const number = Number(value ?? 0)
  if (Number.isInteger(number) && number >= 0 && number <= numberMax) return number || undefined
  warn(
    `${key} is ${JSON.stringify(value)}, so its default applies; expected a whole number up to ${numberMax}`,
  )
  return undefined
}
