/** A mesh gateway: it routes each connection by SNI, and forwards the encrypted bytes. */
import type { ServiceResolver } from '../entries/kinds/service-resolver.ts'
import { serviceSni } from '../names.ts'
import type { MeshGatewayState, ForwardedService, Registration } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import {
  balancerFields,
  connectionFields,
  limitFields,
  outlierFields,
  withEndpoints,
  type Cluster,
} from './clusters.ts'
import { extension, unlessZero } from './json.ts'
import { gatewayAddresses, listener, tcpProxy } from './listeners.ts'
import { memoized, memoizedList } from './memo.ts'
import { numberSetting, textSetting } from './settings.ts'
import { keepalive } from './terminating.ts'

/** The connection limit for each service and each datacenter. Envoy's default of 1024 would apply to all callers together. */
const connectionsMax = 50_000
/** Connections are retried, so that a gateway or proxy that has just failed does not cost a call. */
const connectAttemptsMax = 3

export function meshGatewayResources(state: MeshGatewayState): Resource[] {
  const { registration, roots, services, datacenters } = state
  const { trustDomain } = roots
  return [
    ...services.flatMap((service) => serviceClusters(service, registration, trustDomain)),
    ...[...datacenters].flatMap(([name, gateways]) =>
      withEndpoints(datacenterCluster(registration, domainOf(name, trustDomain)), gateways),
    ),
    ...listeners(registration, trustDomain, [...datacenters.keys()]),
  ]
}

/** The common suffix of a datacenter's SNI names. Envoy reads them in lower case. */
const domainOf = (datacenter: string, trustDomain: string): string =>
  `${datacenter}.internal.${trustDomain}`.toLowerCase()

function clusterFields({ proxy: { config } }: Registration, connectTimeoutMs = 0): EnvoyJson {
  return {
    ...connectionFields('tcp', unlessZero(connectTimeoutMs) ?? numberSetting(config, 'connect_timeout_ms')),
    ...limitFields({ maxConnections: connectionsMax, maxPendingRequests: connectionsMax }),
    ...outlierFields({}),
  }
}

const datacenterCluster = memoized((registration: Registration, name: string): Cluster => {
  const { config } = registration.proxy
  return {
    name,
    fields: { ...clusterFields(registration), upstream_connection_options: keepalive(config) },
    isStrictDns: textSetting(config, 'envoy_dns_discovery_type').toLowerCase() === 'strict_dns',
  }
})

/** Hash-based balancing would need the request's content or the caller's address. */
function serviceFields(registration: Registration, resolver: ServiceResolver | undefined): EnvoyJson {
  const balancer = resolver?.loadBalancer
  const usesHash = balancer?.policy === 'ring_hash' || balancer?.policy === 'maglev'
  return {
    ...clusterFields(registration, resolver?.connectTimeoutMs),
    ...balancerFields(usesHash ? undefined : balancer),
  }
}

/** Each cluster is named after the SNI that selects it. */
const serviceClusters = memoized(
  (
    { name: service, resolver, endpoints }: ForwardedService,
    registration: Registration,
    trustDomain: string,
  ): Resource[] => {
    const fields = serviceFields(registration, resolver)
    return [...endpoints.keys()].flatMap((subset) => {
      const sni = serviceSni({ trustDomain, datacenter: registration.datacenter, service }, subset)
      const selected = endpoints.get(subset || (resolver?.defaultSubset ?? '')) ?? []
      return withEndpoints({ name: sni.toLowerCase(), fields }, selected)
    })
  },
)

const clusterBySni = extension(
  'envoy.filters.network.sni_cluster',
  'filters.network.sni_cluster.v3.SniCluster',
)

/** The listeners do not name the services, so services can come and go without a listener change. */
const listeners = memoizedList(
  (registration: Registration, trustDomain: string, datacenters: readonly string[]): Resource[] => {
    const logs = registration.proxy.accessLogs
    const proxyTo = (cluster: string, statPrefix: string): EnvoyJson =>
      tcpProxy(cluster, { statPrefix, logs, fields: { max_connect_attempts: connectAttemptsMax } })
    const own = domainOf(registration.datacenter, trustDomain)
    return gatewayAddresses(registration).map(({ name, address, port }) => {
      // Without the match, a caller could name any cluster, including the bootstrap's clusters.
      const local = {
        filter_chain_match: { server_names: [`*.default.${own}`] },
        filters: [clusterBySni, proxyTo(own, `mesh_gateway_local.${name}`)],
      }
      const remote = datacenters.map((datacenter) => ({
        filter_chain_match: { server_names: [`*.${domainOf(datacenter, trustDomain)}`] },
        filters: [proxyTo(domainOf(datacenter, trustDomain), `mesh_gateway_remote.${name}.${datacenter}`)],
      }))
      const chains = [local, ...remote, { filters: [] }]
      return listener({
        label: name,
        bind: { address, port },
        direction: 'INBOUND',
        logs,
        chains,
        readsSni: true,
      })
    })
  },
)
