/** Rules for service-defaults, proxy-defaults and mesh. */
import { membersOf } from '../../../../records/decode.ts'
import type { AccessLogs, ExposePath } from '../../../../records/proxy.ts'
import type { MeshEntry } from '../kinds/mesh.ts'
import type { ProxyDefaults } from '../kinds/proxy-defaults.ts'
import type { ServiceDefaults, UpstreamConfig } from '../kinds/service-defaults.ts'
import {
  between,
  distinct,
  inEach,
  notNegative,
  oneOf,
  passiveCheckProblems,
  protocols,
  quoted,
  required,
  serverNameProblems,
  within,
  type Problems,
} from './rules.ts'
import { meshHandshakeFault, tlsProblems } from './tls.ts'

const gatewayModes = ['none', 'local', 'remote']

export function* serviceDefaultsProblems(entry: ServiceDefaults): Problems {
  if (entry.name === '*')
    yield 'Name "*" is invalid: it must be the name of a service, and not a wildcard; use proxy-defaults for all services'
  yield* oneOf('Protocol', entry.protocol, protocols)
  yield* serverNameProblems('ExternalSNI', entry.externalSni)
  yield* oneOf('BalanceInboundConnections', entry.balanceInboundConnections, ['exact_balance'])
  yield* notNegative({
    MaxInboundConnections: entry.maxInboundConnections,
    LocalConnectTimeoutMs: entry.localConnectTimeoutMs,
    LocalRequestTimeoutMs: entry.localRequestTimeoutMs,
  })
  yield* proxyProblems(entry)
  const { overrides = [], defaults } = entry.upstreamConfig ?? {}
  yield* inEach('UpstreamConfig.Overrides', overrides, function* (override) {
    yield* required('Name', override.name)
    if (override.name === '*') yield 'Name "*" is invalid; use UpstreamConfig.Defaults for all upstreams'
    yield* upstreamProblems(override)
  })
  if (defaults?.name)
    yield `UpstreamConfig.Defaults.Name ${quoted(defaults.name)} must be empty; use UpstreamConfig.Overrides for one upstream`
  if (defaults) yield* within('UpstreamConfig.Defaults', upstreamProblems(defaults))
}

function* upstreamProblems(upstream: UpstreamConfig): Problems {
  const { limits } = upstream
  yield* oneOf('Protocol', upstream.protocol, protocols)
  yield* oneOf('MeshGateway.Mode', upstream.meshGateway.mode, gatewayModes)
  yield* oneOf('BalanceOutboundConnections', upstream.balanceOutboundConnections, ['exact_balance'])
  yield* notNegative({
    'Limits.MaxConnections': limits?.maxConnections,
    'Limits.MaxPendingRequests': limits?.maxPendingRequests,
    'Limits.MaxConcurrentRequests': limits?.maxConcurrentRequests,
  })
  yield* passiveCheckProblems(upstream.passiveHealthCheck)
}

function* proxyProblems({
  mode,
  mutualTlsMode,
  meshGateway,
  expose,
}: ServiceDefaults | ProxyDefaults): Problems {
  yield* oneOf('Mode', mode, ['direct', 'transparent'])
  yield* oneOf('MutualTLSMode', mutualTlsMode, ['strict', 'permissive'])
  yield* oneOf('MeshGateway.Mode', meshGateway.mode, gatewayModes)
  yield* inEach('Expose.Paths', expose.paths, exposedProblems)
  yield* distinct(
    'Expose.Paths',
    expose.paths.map(({ listenerPort }) => `ListenerPort ${listenerPort}`),
  )
}

function* exposedProblems({ path, listenerPort, protocol }: ExposePath): Problems {
  yield* required('Path', path)
  yield* between('ListenerPort', listenerPort, 1, 65_535)
  yield* oneOf('Protocol', protocol.toLowerCase(), ['http', 'http2'])
}

export function* proxyDefaultsProblems(entry: ProxyDefaults): Problems {
  if (entry.name !== 'global') yield `invalid name (${quoted(entry.name)}), only "global" is supported`
  const { protocol = '' } = entry.config
  yield* oneOf(
    'Config.protocol',
    typeof protocol === 'string' ? protocol.toLowerCase() : quoted(protocol),
    protocols,
  )
  yield* proxyProblems(entry)
  yield* within('AccessLogs', accessLogProblems(entry.accessLogs))
}

function* accessLogProblems({ type, path, jsonFormat, textFormat }: AccessLogs): Problems {
  yield* oneOf('Type', type, ['stdout', 'stderr', 'file'])
  if (type === 'file' && path === '') yield 'Path is required for the Type "file"'
  if (type !== 'file' && path !== '') yield `Path ${quoted(path)} needs the Type "file"`
  if (jsonFormat !== '' && textFormat !== '') yield 'JSONFormat and TextFormat are both set; give one of them'
  if (jsonFormat !== '' && !isJsonObject(jsonFormat))
    yield `JSONFormat ${quoted(jsonFormat)} must be a JSON object`
}

function isJsonObject(text: string): boolean {
  try {
    const json: unknown = JSON.parse(text)
    return membersOf(json) === json
  } catch {
    return false
  }
}

const slashActions = [
  'IMPLEMENTATION_SPECIFIC_DEFAULT',
  'KEEP_UNCHANGED',
  'REJECT_REQUEST',
  'UNESCAPE_AND_REDIRECT',
  'UNESCAPE_AND_FORWARD',
]
const underscoreActions = ['ALLOW', 'REJECT_REQUEST', 'DROP_HEADER']

export function* meshProblems({ name, tls, http }: MeshEntry): Problems {
  if (name !== 'mesh') yield `Name ${quoted(name)} is invalid: there is only one such entry; remove the name`
  yield* within('TLS.Incoming', tlsProblems(tls?.incoming))
  yield* within('TLS.Outgoing', tlsProblems(tls?.outgoing))
  const fault = meshHandshakeFault(tls)
  if (fault !== undefined) yield `TLS would stop all calls between Envoys: ${fault}`
  const normalization = http?.incoming?.requestNormalization
  if (!normalization) return
  yield* within('HTTP.Incoming.RequestNormalization', [
    ...oneOf('PathWithEscapedSlashesAction', normalization.pathWithEscapedSlashesAction, slashActions),
    ...oneOf('HeadersWithUnderscoresAction', normalization.headersWithUnderscoresAction, underscoreActions),
  ])
}
