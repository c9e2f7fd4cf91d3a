/** A terminating gateway: it represents external services in the mesh, using their leaf certificates and intentions. */
import { isIP } from 'node:net'
import type { GatewayService } from '../catalog/gateway-service.ts'
import { isHttpLike } from '../chain/chain.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import type { ServiceResolver } from '../entries/kinds/service-resolver.ts'
import { serviceSni } from '../names.ts'
import type { LinkedService, Registration, TerminatingState } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { balancerFields, connectionFields, outlierFields, withEndpoints, type Cluster } from './clusters.ts'
import { fileSecrets, fileSecretsOf, reloadedLinks } from './file-secrets.ts'
import { inboundChain, inboundRules, intentionResources, revocationMetadata } from './inbound.ts'
import { distinct, duration, rulesText, uint32, unlessZero, withdrawal } from './json.ts'
import { gatewayAddresses, listener, upstreamStats } from './listeners.ts'
import { memoized, memoizedList } from './memo.ts'
import { anyHost, everyPath, hashPolicies, routeConfiguration } from './routes.ts'
import { flagSetting, numberSetting, protocolOf, textSetting, usesHttp2, type Config } from './settings.ts'
import { clientTls, leafSecret, secretReference } from './tls.ts'

export function terminatingResources(state: TerminatingState): Resource[] {
  const { registration, roots, mesh, services } = state
  const { trustDomain } = roots
  const { datacenter } = registration
  const subsets = services.flatMap((service) =>
    [...service.endpoints.keys()].map((subset) => ({
      service,
      subset,
      sni: serviceSni({ trustDomain, datacenter, service: service.name }, subset),
    })),
  )
  // Envoy matches SNI case-insensitively, and treats `*` as a wildcard. Callers verify which service they reached.
  const reachable = distinct(subsets, ({ sni }) => sni.toLowerCase()).filter(({ sni }) => !sni.includes('*'))
  const reloaded = reloadedLinks(services)
  const sniRoutes = reachable.map(({ service, subset, sni }) => {
    const { link, resolver, intentions } = service
    const protocol = protocolOfService(service, state)
    const route = routeTo(link, resolver, registration, mesh, protocol, sni, reloaded.has(link))
    const endpoints = service.endpoints.get(subset || (resolver?.defaultSubset ?? '')) ?? []
    const metadata = isHttpLike(route.protocol)
      ? undefined
      : revocationMetadata(intentions, trustDomain, datacenter)
    return {
      route,
      resources: [...route.routes, ...withEndpoints(route.cluster, endpoints, metadata)],
    }
  })
  return [
    ...services.flatMap(({ name, leaf, intentions }) => [
      leafSecret(leaf, name),
      ...intentionResources(intentions, roots, name),
    ]),
    ...fileSecrets([...reloaded]),
    ...sniRoutes.flatMap(({ resources }) => resources),
    ...listeners(
      registration,
      mesh,
      sniRoutes.map(({ route }) => route),
    ),
  ]
}

function protocolOfService({ defaults }: LinkedService, { proxyDefaults }: TerminatingState): string {
  return defaults && defaults.protocol !== '' ? defaults.protocol : protocolOf(proxyDefaults?.config ?? {})
}

const listeners = memoizedList(
  (registration: Registration, mesh: MeshEntry | undefined, sniRoutes: readonly SniRoute[]) => {
    // The last chain closes connections for any other name, and lets a gateway without services listen.
    const chains = [...sniRoutes.map(({ chain }) => chain), { filters: [] }]
    const logs = registration.proxy.accessLogs
    const fallback = withdrawal(
      sniRoutes.map(({ service }) => service),
      inboundRules(mesh),
    )
    return gatewayAddresses(registration).map(({ name, address, port }) =>
      listener({
        label: name,
        bind: { address, port },
        direction: 'INBOUND',
        logs,
        chains,
        readsSni: true,
        fallback,
      }),
    )
  },
)

/** Routes one SNI name to its instances. The cluster and the routes have the same name. */
interface SniRoute {
  readonly service: string
  readonly protocol: string
  readonly chain: EnvoyJson
  readonly routes: readonly Resource[]
  readonly cluster: Cluster
}

const routeTo = memoized(
  (
    link: GatewayService,
    resolver: ServiceResolver | undefined,
    { proxy, datacenter }: Registration,
    mesh: MeshEntry | undefined,
    protocol: string,
    sni: string,
    isReloaded: boolean,
  ): SniRoute => {
    const { service } = link
    const { config, accessLogs: logs } = proxy
    const loadBalancer = resolver?.loadBalancer
    const statPrefix = upstreamStats(service, datacenter)
    const chain = inboundChain({
      service,
      protocol,
      mesh,
      logs,
      statPrefix,
      cluster: sni,
      routes: sni,
      loadBalancer,
    })
    const route = {
      cluster: sni,
      auto_host_rewrite: link.autoHostRewrite ? true : undefined,
      timeout: duration(unlessZero(resolver?.requestTimeoutMs)),
      hash_policy: hashPolicies(loadBalancer),
    }
    const fields = {
      ...connectionFields(
        protocol,
        unlessZero(resolver?.connectTimeoutMs) ?? numberSetting(config, 'connect_timeout_ms'),
      ),
      ...balancerFields(loadBalancer),
      ...outlierFields({}),
      upstream_connection_options: keepalive(config),
      transport_socket: outsideTls(link, protocol, isReloaded),
    }
    return {
      service,
      protocol,
      chain: { ...chain, filter_chain_match: { server_names: [sni] } },
      routes: isHttpLike(protocol)
        ? [routeConfiguration(sni, [anyHost(sni, [{ match: everyPath, route }])], mesh?.validateClusters)]
        : [],
      cluster: {
        name: sni,
        fields,
        isStrictDns: textSetting(config, 'envoy_dns_discovery_type').toLowerCase() === 'strict_dns',
        fallback: withdrawal([service], rulesText([fields.transport_socket])),
      },
    }
  },
)

export function keepalive(config: Config): EnvoyJson | undefined {
  if (!flagSetting(config, 'envoy_gateway_remote_tcp_enable_keepalive')) return undefined
  const setting = (name: string): number | undefined =>
    uint32(unlessZero(numberSetting(config, `envoy_gateway_remote_tcp_keepalive_${name}`)))
  return {
    tcp_keepalive: {
      keepalive_time: setting('time'),
      keepalive_interval: setting('interval'),
      keepalive_probes: setting('probes'),
    },
  }
}

/** `CAFile` enables TLS. */
function outsideTls(link: GatewayService, protocol: string, isReloaded: boolean): EnvoyJson | undefined {
  const [trust, ...own] = fileSecretsOf(link).map(({ name }) => secretReference(name))
  if (!trust) return undefined
  const { caFile, certFile, keyFile, sni } = link
  const name = { san_type: isIP(sni) === 0 ? 'DNS' : 'IP_ADDRESS', matcher: { exact: sni } }
  const names = { match_typed_subject_alt_names: sni === '' ? [] : [name] }
  const certificate = { certificate_chain: { filename: certFile }, private_key: { filename: keyFile } }
  const files = isReloaded
    ? {
        tls_certificate_sds_secret_configs: own,
        combined_validation_context: {
          default_validation_context: names,
          validation_context_sds_secret_config: trust,
        },
      }
    : {
        tls_certificates: certFile === '' ? [] : [certificate],
        validation_context: { trusted_ca: { filename: caFile }, ...names },
      }
  return clientTls({ alpn_protocols: usesHttp2(protocol) ? ['h2'] : [], ...files }, sni)
}
