/** An API gateway: like an ingress gateway, but with its own routes and certificates. */
import { serviceNamesOn, servicesOn } from '../api-gateway/bound.ts'
import type { BoundGateway, OpenPort, ServedCertificate } from '../api-gateway/bound.ts'
import { chainOfRules } from '../api-gateway/chains.ts'
import { closing, rulesByHost, type Rule } from '../api-gateway/rules.ts'
import { isHttpLike, type Chain } from '../chain/chain.ts'
import { entryLabel } from '../entries/entry.ts'
import { tlsOf, type ApiListener, type ServiceLimits } from '../entries/kinds/api-gateway.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import type { ApiGatewayState, Registration } from '../watch/proxy-state.ts'
import { limitFields, outlierFields } from './clusters.ts'
import { directoryOf } from './file-secrets.ts'
import { distinct, resource, rulesText, unlessZero, withdrawal } from './json.ts'
import { chainTcpProxy, gatewayAddresses, httpManager, listener, pathFields } from './listeners.ts'
import { memoized, memoizedList } from './memo.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { chainRoutes, routeConfiguration } from './routes.ts'
import { alpnProtocols, leafReference, leafSecret, secretReference, serverTls, tlsParameters } from './tls.ts'
import { upstreamClusters, type Caller } from './upstream.ts'

export function apiGatewayResources(state: ApiGatewayState): Resource[] {
  const { registration, bound, upstreams, mesh } = state
  const clusters = [...upstreams].flatMap(([name, upstream]) =>
    upstreamClusters(upstream, callerOf(registration, mesh, limitsOf(bound).get(name), bound.defaults)),
  )
  const entrances = bound.ports.flatMap((port) => {
    const chains = namesOn(port).map((name) => upstreams.get(name)?.chain)
    if (isHttpLike(port.listener.protocol))
      return [...httpListeners(port, registration, mesh), routesOf(port, mesh, chains)]
    const [chain] = chains
    // The chain may reflect a new protocol before the route is unbound.
    return chain?.nodes[chain.startNode]?.resolver ? tcpListeners(chain, port, registration) : []
  })
  const certificates = bound.certificates.map((each) => certificateSecret(each))
  return [leafSecret(state.leaf, registration.name), ...certificates, ...clusters, ...entrances]
}

const namesOn = memoized((port: OpenPort) => serviceNamesOn([port]))

/** A service has one cluster, so the first route with limits decides. */
const limitsOf = memoized(({ ports }: BoundGateway) => {
  const limited = ports.flatMap(servicesOn).filter(({ limits }) => limits)
  return new Map(distinct(limited, ({ name }) => name).map(({ name, limits }) => [name, limits]))
})

const callerOf = memoized(
  (
    { name: service }: Registration,
    mesh: MeshEntry | undefined,
    own: ServiceLimits | undefined,
    defaults: ServiceLimits | undefined,
  ): Caller => {
    const limit = (key: Exclude<keyof ServiceLimits, 'passiveHealthCheck'>): number | undefined =>
      unlessZero(own?.[key]) ?? unlessZero(defaults?.[key])
    const fields = {
      ...limitFields({
        maxConnections: limit('maxConnections'),
        maxPendingRequests: limit('maxPendingRequests'),
        maxConcurrentRequests: limit('maxConcurrentRequests'),
      }),
      ...outlierFields(own?.passiveHealthCheck ?? defaults?.passiveHealthCheck ?? {}),
    }
    return { service, mesh, fields, protocol: 'tcp', connectTimeoutMs: undefined }
  },
)

/**
 * Envoy notices a file that is moved into place, but not one that is overwritten or linked anew. It would
 * serve the old certificate past its end, while the agent sees the new file and stops warning. So the secret
 * is resent, in two spellings of its path, because Envoy ignores an unchanged one.
 * It has no `watched_directory`, with which Envoy 1.36 aborts when a missing file arrives.
 */
const certificateSecret = memoized((given: ServedCertificate): Resource => {
  const isInline = given.kind === 'inline-certificate'
  const source = (text: string): EnvoyJson => (isInline ? { inline_string: text } : { filename: text })
  const secretWith = (chain: string): Resource =>
    resource('secret', entryLabel(given), {
      tls_certificate: { certificate_chain: source(chain), private_key: source(given.privateKey) },
    })
  if (isInline) return secretWith(given.certificate)
  const directory = directoryOf(given.certificate)
  const respelled = `${directory}./${given.certificate.slice(directory.length)}`
  return {
    ...secretWith(given.certificate),
    variant: () => secretWith(respelled).json,
    // No service counts as closed, because another listener may serve it.
    fallback: { kind: 'reread', services: [] },
  }
})

/** Envoy selects among several certificates by SNI, and otherwise uses the first. Undefined for plaintext. */
function outsideTls(given: ApiListener, gateway: string): EnvoyJson | undefined {
  const tls = tlsOf(given)
  if (!tls) return undefined
  const own = given.tls.certificates.map((each) => secretReference(entryLabel(each)))
  const context = {
    tls_params: tlsParameters(tls),
    alpn_protocols: alpnProtocols(given.protocol),
    tls_certificate_sds_secret_configs: own.length > 0 ? own : [leafReference(gateway)],
  }
  return serverTls(context, false)
}

function listeners(port: OpenPort, registration: Registration, label: string, filter: EnvoyJson): Resource[] {
  const tls = outsideTls(port.listener, registration.name)
  // One certificate with bad files makes Envoy reject every change, and adding another must not close the port for that.
  const restrictions = tls && JSON.stringify(tlsParameters(tlsOf(port.listener)))
  return distinct(gatewayAddresses(registration), ({ address }) => address).map(({ address }) =>
    listener({
      label,
      bind: { address, port: port.listener.port },
      direction: 'OUTBOUND',
      logs: registration.proxy.accessLogs,
      chains: [{ filters: [filter], transport_socket: tls }],
      fallback: { ...withdrawal(namesOn(port), rulesText([tls])), restrictions },
    }),
  )
}

const tcpListeners = memoized((chain: Chain, port: OpenPort, registration: Registration) =>
  listeners(port, registration, chain.serviceName, chainTcpProxy(chain, registration.proxy.accessLogs)),
)

const httpListeners = memoized((port: OpenPort, registration: Registration, mesh: MeshEntry | undefined) => {
  const { protocol, port: number, maxRequestHeadersKb } = port.listener
  const filter = httpManager(String(number), {
    protocol,
    statPrefix: `ingress_upstream_${number}`,
    logs: registration.proxy.accessLogs,
    fields: {
      max_request_headers_kb: maxRequestHeadersKb,
      ...pathFields(mesh),
    },
  })
  return listeners(port, registration, protocol, filter)
})

/** Depends on the chains alone, so new endpoints leave the routes as they are. */
const routesOf = memoizedList(
  (port: OpenPort, mesh: MeshEntry | undefined, all: readonly (Chain | undefined)[]): Resource => {
    const chains = new Map<string, Chain>()
    for (const [at, name] of namesOn(port).entries()) {
      const chain = all[at]
      if (chain) chains.set(name, chain)
    }
    const hosts = [...rulesByHost(port)].map(([name, rules]) => ({
      name,
      domains: [name],
      routes: hostRoutes(rules, chains),
    }))
    const routes = routeConfiguration(String(port.listener.port), hosts, mesh?.validateClusters)
    // Behind a load balancer, the port in the Host header differs from the listener's port.
    const json = { ...routes.json, ignore_port_in_host_matching: true }
    return { ...routes, json, fallback: { kind: 'by-host' } }
  },
)

/** A rule or share that cannot be served still matches its requests, so that they do not fall through to another rule. */
function hostRoutes(all: readonly Rule[], chains: ReadonlyMap<string, Chain>): EnvoyJson[] {
  const rules = all.map((rule) => closing(rule, (service) => !chains.has(service)))
  return chainRoutes(chainOfRules(rules, chains)).flatMap((route, at): EnvoyJson[] => {
    const { shares, closedPercent } = rules[at] as Rule
    const [match, direct_response] = [route['match'] as EnvoyJson, { status: 503 }]
    if (shares.length === 0) return [{ match, direct_response }]
    if (closedPercent === 0) return [route]
    const default_value = { numerator: Math.round(closedPercent * 100), denominator: 'TEN_THOUSAND' }
    return [{ match: { ...match, runtime_fraction: { default_value } }, direct_response }, route]
  })
}
