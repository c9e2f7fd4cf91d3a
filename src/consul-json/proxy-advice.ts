/** Proxy settings that Envoy rejects, or that break its calls. `proxy-rules.ts` has the rules that Consul enforces too. */
import { isIP } from 'node:net'
import { emptyProxy, proxyKind, type AccessLogs, type Upstream } from '../records/proxy.ts'
import type { ServiceData } from '../records/service.ts'
import { isObject } from '../records/types.ts'
import { loopback } from './proxy-rules.ts'

type Config = Readonly<Record<string, unknown>>
type Texts = Generator<string, undefined>

const quoted = (value: unknown): string => JSON.stringify(value).slice(0, 100)
const fold = (key: string): string => key.replaceAll('_', '').toLowerCase()

/** Keys match in any case and without underscores. */
function valueOf(config: Config, key: string): unknown {
  return config[key] ?? Object.entries(config).find(([name]) => fold(name) === fold(key))?.[1]
}

/** HCL delivers blocks as a list of objects. */
function blockOf(value: unknown): Config {
  return Object.fromEntries([value].flat().filter(isObject).flatMap(Object.entries))
}

/** Linux has 108 bytes for the path of a socket, including the terminator. */
const socketBytesMax = 107

/** Finds settings that no kind of proxy can support. Only new registrations are rejected for them. */
export function listenerFault(service: ServiceData): string | undefined {
  return listenerFaults(service).next().value
}

function* listenerFaults({ kind, port, address, proxy = emptyProxy }: ServiceData): Texts {
  if (kind !== proxyKind) return
  const { config, upstreams, localServiceSocketPath } = proxy
  yield* socketFaults('Proxy.LocalServiceSocketPath', localServiceSocketPath)
  const own = placeOf(
    valueOf(config, 'bind_address') || address,
    Number(valueOf(config, 'bind_port')) || port,
  )
  const taken = new Map([[own, 'the proxy itself']])
  for (const [at, { localBindAddress, localBindPort, localBindSocketPath }] of upstreams.entries()) {
    const field = `Proxy.Upstreams[${at}]`
    yield* socketFaults(`${field}.LocalBindSocketPath`, localBindSocketPath)
    if (localBindPort === 0) continue
    const place = placeOf(localBindAddress || loopback, localBindPort)
    if (taken.has(place))
      yield `${field}.LocalBindPort ${localBindPort} is the port of ${taken.get(place)}; choose another`
    taken.set(place, field)
  }
}

const placeOf = (address: unknown, port: number): string =>
  `${quoted(address === 'localhost' ? loopback : address)} ${port}`

function* socketFaults(field: string, path: string): Texts {
  if (Buffer.byteLength(path) > socketBytesMax || path.includes('\0'))
    yield `${field} ${quoted(path)} cannot be the path of a socket; use at most ${socketBytesMax} bytes, and no null character`
}

/** For a registration, also with its defaults merged. */
export function proxyWarnings(service: ServiceData): readonly string[] {
  const { kind, address, port, proxy = emptyProxy } = service
  const { config, upstreams, expose, accessLogs } = proxy
  const within = (field: string, texts: Texts): string[] => [...texts].map((text) => `${field}.${text}`)
  const listensOnAddress = kind !== proxyKind || (expose.paths.length > 0 && !valueOf(config, 'bind_address'))
  const ownPort = Number(valueOf(config, 'bind_port')) || port
  const taken = new Set([ownPort, ...upstreams.map(({ localBindPort }) => localBindPort)])
  return [
    ...listenerFaults(service),
    ...(kind !== '' && listensOnAddress ? addressWarnings('Address', address) : []),
    ...(kind === proxyKind && !listensOnAddress ? zoneWarnings('Address', address) : []),
    ...zoneWarnings('Proxy.LocalServiceAddress', proxy.localServiceAddress),
    ...within('Proxy.Config', configWarnings(config)),
    ...within('Proxy.AccessLogs', logWarnings(accessLogs)),
    ...upstreams.flatMap((upstream, at) => within(`Proxy.Upstreams[${at}]`, upstreamWarnings(upstream))),
    ...expose.paths
      .filter(({ listenerPort }) => taken.has(listenerPort))
      .map(
        ({ listenerPort }) =>
          `Proxy.Expose.Paths has the ListenerPort ${listenerPort}, which the proxy or an upstream has too; on the same address, Envoy opens only one of them`,
      ),
  ]
}

function* addressWarnings(field: string, address: unknown): Texts {
  if (typeof address === 'string' && address !== '' && address !== 'localhost' && isIP(address) === 0)
    yield `${field} ${quoted(address)} is not an IP address, so Envoy cannot listen on it`
  yield* zoneWarnings(field, address)
}

function* zoneWarnings(field: string, address: unknown): Texts {
  if (typeof address === 'string' && address.includes('%') && isIP(address) === 6)
    yield `${field} ${quoted(address)} has a zone, and Envoy rejects it on each host without that interface`
}

function* portWarnings(field: string, port: unknown): Texts {
  if (Number(port) > 65_535 || (Number(port) > 0 && !Number.isInteger(Number(port))))
    yield `${field} ${quoted(port)} is not a port, so the proxy cannot listen on it`
}

/** For the `Config` of a proxy, or of `proxy-defaults`. */
export function* configWarnings(config: Config): Texts {
  yield* addressWarnings('bind_address', valueOf(config, 'bind_address'))
  yield* portWarnings('bind_port', valueOf(config, 'bind_port'))
  const listed = 'envoy_gateway_bind_addresses'
  for (const [name, place] of Object.entries(blockOf(valueOf(config, listed)))) {
    yield* addressWarnings(`${listed}[${quoted(name)}].Address`, valueOf(blockOf(place), 'address'))
    yield* portWarnings(`${listed}[${quoted(name)}].Port`, valueOf(blockOf(place), 'port'))
  }
  if (valueOf(config, 'max_request_headers_kb'))
    yield "max_request_headers_kb is not supported by this version, so Envoy's limit of 60 kB applies"
}

function* upstreamWarnings(upstream: Upstream): Texts {
  const { localBindAddress, localBindPort, localBindSocketPath: path, config } = upstream
  if (path.startsWith('@') && /[1-7]/.test(upstream.localBindSocketMode))
    yield `LocalBindSocketMode cannot be set for ${quoted(path)}, which Envoy treats as an abstract socket`
  if (localBindPort !== 0) yield* addressWarnings('LocalBindAddress', localBindAddress)
  const { mode } = upstream.meshGateway
  if (upstream.destinationType === 'prepared_query' && (mode === 'local' || mode === 'remote'))
    yield `MeshGateway.Mode ${quoted(mode)} has no effect on a prepared query, whose instances are called directly; use a service-resolver with Failover`
  const limits = blockOf(valueOf(config, 'limits'))
  const zeros = ['max_connections', 'max_pending_requests', 'max_concurrent_requests'].filter((key) =>
    [0, '0'].includes(valueOf(limits, key) as string),
  )
  if (zeros.length > 0)
    yield `Config.limits has 0 for ${zeros.join(', ')}, so Envoy can refuse every call; for its default of 1024, leave the key out`
}

function* logWarnings({ enabled, type, path }: AccessLogs): Texts {
  if (enabled && type === 'file' && path === '')
    yield 'Path is empty, so Envoy rejects all listeners; name a file, or use another Type'
}
