/** An ingress gateway: plaintext or TLS on the outside, and a caller with its own identity inside the mesh. */
import type { GatewayService } from '../catalog/gateway-service.ts'
import { isHttpLike, type Chain } from '../chain/chain.ts'
import { withNormalPaths } from '../chain/spelling.ts'
import type { IngressGateway, IngressListener, IngressService } from '../entries/kinds/ingress-gateway.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import { listenerTls } from '../entries/validation/tls.ts'
import type { IngressState, Registration } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { limitFields, outlierFields } from './clusters.ts'
import { distinct, rulesText, unlessZero, withdrawal } from './json.ts'
import {
  chainTcpProxy,
  gatewayAddresses,
  httpManager,
  listener,
  normalizesPaths,
  pathFields,
} from './listeners.ts'
import { memoized, memoizedList } from './memo.ts'
import { chainRoutes, headerChanges, routeConfiguration } from './routes.ts'
import { alpnProtocols, leafReference, leafSecret, serverTls, tlsParameters } from './tls.ts'
import { upstreamClusters, type Caller } from './upstream.ts'

/** A service on a listener. `settings` may come from the wildcard. */
interface Served {
  readonly name: string
  readonly settings: IngressService
  readonly chain: Chain
}

export function ingressResources(state: IngressState): Resource[] {
  const { registration, entry, mesh } = state
  const leaf = leafSecret(state.leaf, registration.name)
  if (!entry) return [leaf]
  const links = Map.groupBy(state.services, (link) => link.port)
  const resources = entry.listeners.flatMap((port) => {
    const served = servedBy(port, links.get(port.port) ?? [], state)
    const clusters = served.flatMap(({ name, settings }) => {
      const upstream = state.upstreams.get(name)
      return upstream ? upstreamClusters(upstream, callerOf(settings, entry, mesh, registration.name)) : []
    })
    if (isHttpLike(port.protocol))
      return [
        ...clusters,
        ...httpListeners(port, entry, registration, mesh),
        ...routesOf(
          port,
          mesh,
          served.map(({ chain }) => chain),
        ),
      ]
    return [...clusters, ...(served[0] ? tcpListeners(served[0].chain, port, entry, registration) : [])]
  })
  return [leaf, ...resources]
}

const settingsByName = memoized(
  (port: IngressListener) => new Map(port.services.map((each) => [each.name, each])),
)

/** The wildcard covers only services with the listener's protocol. */
function withSettings(port: IngressListener, chain: Chain | undefined): Served[] {
  if (!chain) return []
  const byName = settingsByName(port)
  const settings =
    byName.get(chain.serviceName) ?? (chain.protocol === port.protocol ? byName.get('*') : undefined)
  return settings ? [{ name: chain.serviceName, settings, chain }] : []
}

/** Named services come first, and so keep their hosts. */
function servedBy(
  port: IngressListener,
  links: readonly GatewayService[],
  { upstreams }: IngressState,
): Served[] {
  return links
    .flatMap(({ service }) => withSettings(port, upstreams.get(service)?.chain))
    .toSorted((a, b) => Number(a.settings.name === '*') - Number(b.settings.name === '*'))
}

const callerOf = memoized(
  (
    own: IngressService,
    { defaults }: IngressGateway,
    mesh: MeshEntry | undefined,
    service: string,
  ): Caller => {
    const limit = (
      key: 'maxConnections' | 'maxPendingRequests' | 'maxConcurrentRequests',
    ): number | undefined => unlessZero(own[key]) ?? unlessZero(defaults?.[key])
    const [check, fallback] = [own.passiveHealthCheck, defaults?.passiveHealthCheck]
    const fields = {
      ...limitFields({
        maxConnections: limit('maxConnections'),
        maxPendingRequests: limit('maxPendingRequests'),
        maxConcurrentRequests: limit('maxConcurrentRequests'),
      }),
      ...outlierFields({
        intervalMs: unlessZero(check?.intervalMs) ?? fallback?.intervalMs ?? 0,
        maxFailures: unlessZero(check?.maxFailures) ?? fallback?.maxFailures ?? 0,
        // As in Consul, 0 does not disable ejection here, because clients send it to mean "not set".
        enforcingConsecutive5xx:
          unlessZero(check?.enforcingConsecutive5xx) ?? unlessZero(fallback?.enforcingConsecutive5xx),
        maxEjectionPercent: check?.maxEjectionPercent ?? fallback?.maxEjectionPercent,
        baseEjectionTimeMs: check?.baseEjectionTimeMs ?? fallback?.baseEjectionTimeMs,
      }),
    }
    return { service, mesh, fields, protocol: 'tcp', connectTimeoutMs: undefined }
  },
)

function listeners(
  registration: Registration,
  label: string,
  [port, entry]: readonly [IngressListener, IngressGateway],
  chains: readonly EnvoyJson[],
): Resource[] {
  // A service with its own certificate leaves the shared routes, so its TLS settings need not close the other services.
  const tls = outsideTls(
    registration.name,
    entry,
    port,
    isHttpLike(port.protocol) ? undefined : port.services[0],
  )
  const fallback = withdrawal(
    port.services.map(({ name }) => name),
    rulesText([tls]),
  )
  const readsSni = chains.some((chain) => chain['filter_chain_match'])
  const logs = registration.proxy.accessLogs
  return distinct(gatewayAddresses(registration), ({ address }) => address).map(({ address }) =>
    listener({
      label,
      bind: { address, port: port.port },
      direction: 'OUTBOUND',
      logs,
      chains,
      readsSni,
      fallback,
    }),
  )
}

const tcpListeners = memoized(
  (chain: Chain, port: IngressListener, entry: IngressGateway, registration: Registration) =>
    listeners(
      registration,
      chain.serviceName,
      [port, entry],
      [
        {
          filters: [chainTcpProxy(chain, registration.proxy.accessLogs)],
          transport_socket: outsideTls(registration.name, entry, port, port.services[0]),
        },
      ],
    ),
)

const hasOwnCertificate = (settings: IngressService): boolean => Boolean(settings.tls?.sds?.certResource)

/** A service with its own certificate has its own routes, so that nobody reaches it under another certificate. */
function routesName({ port }: IngressListener, settings?: IngressService): string {
  return settings && hasOwnCertificate(settings) ? `${port}_${settings.name}` : String(port)
}

const httpListeners = memoized(
  (port: IngressListener, entry: IngressGateway, registration: Registration, mesh: MeshEntry | undefined) => {
    const chainFor = (settings?: IngressService): EnvoyJson => {
      const routes = routesName(port, settings)
      const options = {
        protocol: port.protocol,
        statPrefix: `ingress_upstream_${routes}`,
        logs: registration.proxy.accessLogs,
        fields: pathFields(mesh),
      }
      return {
        filters: [httpManager(routes, options)],
        transport_socket: outsideTls(registration.name, entry, port, settings),
      }
    }
    const unused = firstUse()
    const bySni = port.services.filter(hasOwnCertificate).flatMap((settings) => {
      const names = settings.hosts.map((host) => host.replace(/:\d+$/, '')).filter(unused)
      return names.length > 0 ? [{ ...chainFor(settings), filter_chain_match: { server_names: names } }] : []
    })
    const needsDefault = bySni.length === 0 || !port.services.every(hasOwnCertificate)
    return listeners(
      registration,
      port.protocol,
      [port, entry],
      needsDefault ? [...bySni, chainFor()] : bySni,
    )
  },
)

/** Returns a filter that passes each hostname only once. */
function firstUse(): (host: string) => boolean {
  const seen = new Set<string>()
  return (host) => seen.size < seen.add(host.toLowerCase()).size
}

const normalChain = memoized(withNormalPaths)

/** Depends on the chains alone, so new endpoints leave the routes as they are. */
const routesOf = memoizedList(
  (port: IngressListener, mesh: MeshEntry | undefined, chains: readonly Chain[]) => {
    const served = chains.flatMap((chain) =>
      withSettings(port, normalizesPaths(mesh) ? normalChain(chain) : chain),
    )
    const groups = Map.groupBy(served, ({ settings }) => routesName(port, settings))
    const names = new Set([routesName(port), ...port.services.map((settings) => routesName(port, settings))])
    return [...names].map((name): Resource => ({
      ...routeConfiguration(name, virtualHosts(port, groups.get(name) ?? []), mesh?.validateClusters),
      fallback: { kind: 'by-host' },
    }))
  },
)

function virtualHosts({ port }: IngressListener, served: readonly Served[]): EnvoyJson[] {
  const unused = firstUse()
  return served.flatMap(({ name, settings, chain }) => {
    // Clients append the port to the host unless it is the default port.
    const hosts = settings.hosts.flatMap((host) => (/:\d+$/.test(host) ? [host] : [host, `${host}:${port}`]))
    const domains = (hosts.length > 0 ? hosts : [`${name}.ingress.*`]).filter(
      (host) => !/\p{Cc}/u.test(host) && unused(host),
    )
    return domains.length > 0
      ? [{ name, domains, routes: chainRoutes(chain), ...headerChanges(settings) }]
      : []
  })
}

/** Each setting comes from the service, else the listener, else the gateway. Undefined for plaintext. */
function outsideTls(
  gateway: string,
  entry: IngressGateway,
  port: IngressListener,
  service?: IngressService,
): EnvoyJson | undefined {
  const sources = [service?.tls?.sds, port.tls?.sds, entry.tls.sds]
  const cluster = sources.find((sds) => sds?.clusterName)?.clusterName
  const name = sources.find((sds) => sds?.certResource)?.certResource
  if (!name && !entry.tls.enabled && !port.tls?.enabled) return undefined
  const server = {
    api_type: 'GRPC',
    transport_api_version: 'V3',
    grpc_services: [{ envoy_grpc: { cluster_name: cluster } }],
  }
  // While it waits for the certificate, Envoy keeps the previous listener, even a plaintext one.
  const source = { api_config_source: server, resource_api_version: 'V3', initial_fetch_timeout: '3s' }
  const external = { name, sds_config: source }
  const context = {
    tls_params: tlsParameters(listenerTls(entry.tls, port.tls)),
    alpn_protocols: alpnProtocols(port.protocol),
    tls_certificate_sds_secret_configs: [name ? external : leafReference(gateway)],
  }
  return serverTls(context, false)
}
