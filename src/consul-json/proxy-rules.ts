/** Validates proxies, gateways and native services. The messages begin like Consul's, because its clients look for them. */
import { isIP } from 'node:net'
import { failure } from '../base/failure.ts'
import { emptyProxy, gatewayKinds, isZero, proxyKind } from '../records/proxy.ts'
import type { ExposePath, ServiceProxy, Upstream } from '../records/proxy.ts'
import type { ServiceData } from '../records/service.ts'

/** Each one is a listener on the proxy. */
export const listenersMax = 1_024

export const loopback = '127.0.0.1'

const quoted = JSON.stringify

/** For the catalog. A `Kind` alone passes, because agents may have saved such a registration, and must sync it. */
export function refuseBadProxy(service: ServiceData): void {
  const reason = service.proxy || service.connect ? meshFault(service) : undefined
  if (reason !== undefined) throw failure('api.failed', { reason })
}

/** Why the service cannot be part of the mesh as it is. Undefined for a valid one, and for any ordinary service. */
export function meshFault(service: ServiceData): string | undefined {
  const { kind, port, socketPath, connect, proxy = emptyProxy } = service
  if (gatewayKinds.includes(kind)) return gatewayFault(service) ?? settingsFault(proxy)
  const isReachable = port !== 0 || socketPath !== undefined
  if (kind !== proxyKind)
    return connect && !isReachable ? 'Port or SocketPath must be set for a Connect native service' : undefined
  const destination = proxy.destinationServiceName
  if (destination.trim() === '')
    return 'Proxy.DestinationServiceName must be non-empty for Connect proxy services; name the service that it represents'
  if (destination === '*')
    return 'Proxy.DestinationServiceName must not be a wildcard for Connect proxy services; name one service'
  if (connect) return 'A Proxy cannot also be Connect Native, only typical services; remove Connect.Native'
  if (!isReachable) return `Port or SocketPath must be set for a ${kind}`
  return settingsFault(proxy)
}

function gatewayFault({ kind, port, proxy = emptyProxy }: ServiceData): string | undefined {
  // Their config entries name the ports.
  if (port === 0 && kind !== 'ingress-gateway' && kind !== 'api-gateway')
    return `Port must be non-zero for a ${kind}`
  const ofSidecars = {
    DestinationServiceName: proxy.destinationServiceName,
    DestinationServiceID: proxy.destinationServiceId,
    LocalServiceAddress: proxy.localServiceAddress,
    LocalServicePort: proxy.localServicePort,
    LocalServiceSocketPath: proxy.localServiceSocketPath,
    Upstreams: proxy.upstreams.length,
  }
  const [name] = Object.entries(ofSidecars).find(([, value]) => value) ?? []
  return name && `The Proxy.${name} configuration is invalid for a ${kind}; remove it`
}

function settingsFault({ mode, meshGateway, upstreams, expose }: ServiceProxy): string | undefined {
  return (
    choiceFault('Proxy.Mode', mode, ['direct', 'transparent']) ??
    choiceFault('Proxy.MeshGateway.Mode', meshGateway.mode, gatewayModes) ??
    countFault('Proxy.Upstreams', upstreams) ??
    countFault('Proxy.Expose.Paths', expose.paths) ??
    upstreamsFault(upstreams) ??
    pathsFault(expose.paths)
  )
}

const gatewayModes = ['none', 'local', 'remote']

function choiceFault(name: string, value: string, known: readonly string[]): string | undefined {
  if (value === '' || known.includes(value)) return undefined
  return `${name} cannot be ${quoted(value)}; use ${known.join(' or ')}`
}

function countFault(name: string, { length }: readonly unknown[]): string | undefined {
  if (length <= listenersMax) return undefined
  return `${name} has ${length} entries, but a proxy may have at most ${listenersMax}`
}

function upstreamsFault(upstreams: readonly Upstream[]): string | undefined {
  const destinations = new Set<string>()
  const addresses = new Set<string>()
  for (const [at, upstream] of upstreams.entries()) {
    const fault = upstreamFault(upstream)
    if (fault) return `Proxy.Upstreams[${at}]: ${fault}`
    const { destinationType: type, destinationName: name, destinationPeer: peer, datacenter } = upstream
    const destination = `[type=${quoted(type || 'service')}, name=${quoted(name)}, peer=${quoted(peer)}, datacenter=${quoted(datacenter)}]`
    if (destinations.has(destination)) return `upstreams cannot contain duplicates of ${destination}`
    destinations.add(destination)
    if (upstream.centrallyConfigured) continue
    const address = localAddressOf(upstream)
    if (addresses.has(address))
      return `upstreams cannot contain duplicates by local bind address and port or unix path; ${quoted(address)} is specified twice`
    addresses.add(address)
  }
  return undefined
}

function localAddressOf({ localBindSocketPath, localBindAddress, localBindPort }: Upstream): string {
  const host = isIP(localBindAddress) === 6 ? `[${localBindAddress}]` : localBindAddress || loopback
  return localBindSocketPath || `${host}:${localBindPort}`
}

function upstreamFault(upstream: Upstream): string | undefined {
  const { destinationType: type, destinationName: name, localBindPort: port } = upstream
  const { localBindSocketPath: path, localBindSocketMode: mode } = upstream
  if (!['', 'service', 'prepared_query'].includes(type))
    return `unknown upstream destination type: ${quoted(type)}; use service or prepared_query`
  if (name === '') return 'upstream destination name cannot be empty'
  if (upstream.centrallyConfigured) return undefined
  if (name === '*') return 'upstream destination name cannot be a wildcard'
  if (port === 0 && path === '')
    return `upstream local bind port or local socket path must be defined and nonzero; give ${quoted(name)} a LocalBindPort`
  if (port !== 0 && path !== '')
    return 'only one of upstream local bind port or local socket path can be defined and nonzero'
  if (!/^(0o?)?[0-7]{0,4}$/.test(mode))
    return `LocalBindSocketMode cannot be ${quoted(mode)}; use an octal number such as "0600"`
  return choiceFault('MeshGateway.Mode', upstream.meshGateway.mode, gatewayModes)
}

function pathsFault(paths: readonly ExposePath[]): string | undefined {
  const ports = new Set<number>()
  for (const { path, listenerPort: port, protocol } of paths) {
    if (path === '') return 'expose.paths: empty path exposed; name one such as "/metrics"'
    if (port === 0) return `expose.paths: invalid listener port: 0; give ${quoted(path)} a ListenerPort`
    if (ports.has(port)) return `expose.paths: duplicate listener ports exposed: ${port}`
    ports.add(port)
    if (!['', 'http', 'http2'].includes(protocol.toLowerCase()))
      return `protocol '${protocol}' not supported for path: ${path}, must be http or http2`
  }
  return undefined
}

/** Consul accepts these settings for gateways, and ignores them. */
export function unsupportedInGateway({ mode, transparentProxy }: ServiceProxy): string | undefined {
  const reason = 'only a sidecar can be transparent, and not a gateway; leave it out'
  if (mode === 'transparent') return refused('Proxy.Mode "transparent"', reason)
  return isZero(transparentProxy) ? undefined : refused('Proxy.TransparentProxy', reason)
}

/** The first setting that our agents do not support, with the reason. Consul agents support them all. */
export function unsupportedSetting(proxy: ServiceProxy): string | undefined {
  if (proxy.transparentProxy.dialedDirectly)
    return refused(
      'Proxy.TransparentProxy.DialedDirectly',
      'only virtual IPs lead into the mesh; give each instance a name with a service-resolver',
    )
  if (!['', 'strict'].includes(proxy.mutualTlsMode))
    return refused(`Proxy.MutualTLSMode ${quoted(proxy.mutualTlsMode)}`, 'proxies always require mutual TLS')
  if (proxy.envoyExtensions.length > 0)
    return refused('Proxy.EnvoyExtensions', 'there are no Envoy extensions; leave them out')
  let reason = unsupportedRouting('Proxy', proxy)
  for (const [at, upstream] of proxy.upstreams.entries())
    reason ??= unsupportedInUpstream(`Proxy.Upstreams[${at}]`, upstream)
  return reason
}

function unsupportedInUpstream(at: string, upstream: Upstream): string | undefined {
  const { destinationPeer: peer, destinationNamespace, destinationPartition } = upstream
  if (peer !== '')
    return refused(
      `${at}.DestinationPeer ${quoted(peer)}`,
      'the mesh reaches no peers; call the service directly, as NAME.service.PEER.peer.consul, or name a Datacenter',
    )
  if (upstream.centrallyConfigured)
    return refused(`${at}.CentrallyConfigured`, 'only Consul agents set it; leave it out')
  const scopes = { DestinationNamespace: destinationNamespace, DestinationPartition: destinationPartition }
  for (const [name, scope] of Object.entries(scopes)) {
    if (scope !== '' && scope !== 'default')
      return refused(`${at}.${name} ${quoted(scope)}`, 'there is only "default"')
  }
  return unsupportedRouting(at, upstream)
}

const rawJson = /^envoy_(public_listener|local_cluster|listener|cluster)_json$/i

function unsupportedRouting(at: string, { config }: ServiceProxy | Upstream): string | undefined {
  const key = Object.keys(config).find((each) => rawJson.test(each) && config[each])
  return (
    key &&
    refused(`${at}.Config.${key}`, "raw JSON cannot replace Envoy's listeners and clusters; leave it out")
  )
}

function refused(setting: string, reason: string): string {
  return `${setting} is not supported by this version: ${reason}`
}
