/** Validation rules for a single gateway or exported-services entry. */
import { isZero } from '../../../../records/proxy.ts'
import type { ExportedServices } from '../kinds/exported-services.ts'
import type { IngressGateway, IngressListener, IngressService } from '../kinds/ingress-gateway.ts'
import type { TerminatingGateway } from '../kinds/terminating-gateway.ts'
import { hasLineBreak, modifierProblems } from './http.ts'
import {
  between,
  distinct,
  inEach,
  metaProblems,
  oneOf,
  passiveCheckProblems,
  protocols,
  quoted,
  required,
  serverNameProblems,
  within,
  type Problems,
} from './rules.ts'
import { listenerHandshakeFault, listenerTls, tlsProblems } from './tls.ts'

export function* ingressProblems(entry: IngressGateway): Problems {
  const { tls, listeners } = entry
  yield* within('TLS', tlsProblems(tls))
  if (tls.sds?.certResource && !tls.sds.clusterName)
    yield 'TLS.SDS.ClusterName is required if CertResource is set'
  yield* within('Defaults', passiveCheckProblems(entry.defaults?.passiveHealthCheck))
  yield* distinct(
    'Listeners',
    listeners.map(({ port }) => `port ${port}`),
  )
  yield* inEach('Listeners', listeners, (listener) => listenerProblems(listener, entry))
}

type Gateway = Pick<IngressGateway, 'tls'>

const hasOwnCertificate = ({ tls }: IngressService): boolean => Boolean(tls?.sds?.certResource)

/** Whether the listener presents the gateway's mesh leaf certificate to some callers. */
export function showsLeaf({ tls, services }: IngressListener, gateway: Gateway): boolean {
  const sides = [tls, gateway.tls]
  return (
    sides.some((side) => side?.enabled) &&
    !sides.some((side) => side?.sds?.certResource) &&
    !services.every(hasOwnCertificate)
  )
}

function* handshakeProblems(listener: IngressListener, gateway: Gateway): Problems {
  const hasSds = [gateway, listener, ...listener.services].some(({ tls }) => tls?.sds?.certResource)
  if (!hasSds && !showsLeaf(listener, gateway)) return
  const fault = listenerHandshakeFault(listenerTls(gateway.tls, listener.tls), !hasSds)
  if (fault !== undefined) yield `TLS would stop all calls to port ${listener.port}: ${fault}`
}

function* listenerProblems(listener: IngressListener, gateway: IngressGateway): Problems {
  const { port, protocol, services, tls } = listener
  yield* between('Port', port, 1, 65_535)
  yield* oneOf('Protocol', protocol, protocols)
  yield* within('TLS', tlsProblems(tls))
  const cluster = tls?.sds?.clusterName || gateway.tls.sds?.clusterName
  const certificate = tls?.sds?.certResource || (!tls?.sds?.clusterName && gateway.tls.sds?.certResource)
  if (cluster && !certificate) yield 'TLS.SDS.CertResource is required if ClusterName is set'
  if (certificate && !cluster) yield 'TLS.SDS.ClusterName is required if CertResource is set'
  if (services.length === 0) yield `Services is empty; name a service for port ${port}`
  yield* handshakeProblems(listener, gateway)
  if (protocol === 'tcp' && services.length > 1)
    yield `Services has ${services.length} services, and the Protocol "tcp" allows one; use "http", or another listener`
  yield* distinct(
    'Services',
    services.map(({ name }) => name),
  )
  yield* distinct(
    'Services',
    services.flatMap(({ hosts }) => hosts.map((host) => `host ${host.toLowerCase()}`)),
  )
  yield* inEach('Services', services, function* (service) {
    yield* protocol === 'tcp' ? tcpProblems(service) : modifierProblems(service)
    yield* serviceProblems(service, gateway.tls.enabled)
    const sds = service.tls?.sds
    if (sds?.certResource && service.hosts.length === 0)
      yield 'TLS.SDS.CertResource needs at least one item in Hosts'
    if (sds?.certResource && service.hosts.includes('*'))
      yield 'Hosts cannot have "*" with TLS.SDS, because callers select the certificate by name; move SDS to the listener'
    if (sds?.certResource && !sds.clusterName && !cluster)
      yield 'TLS.SDS.ClusterName is required if CertResource is set'
    if (sds?.clusterName && !sds.certResource) yield 'TLS.SDS.CertResource is required if ClusterName is set'
  })
}

function* tcpProblems({ name, hosts, requestHeaders, responseHeaders }: IngressService): Problems {
  const needsHttp = 'needs a listener with the Protocol "http", "http2" or "grpc"'
  if (name === '*') yield `Name "*" ${needsHttp}`
  if (hosts.length > 0) yield `Hosts ${quoted(hosts)} ${needsHttp}`
  if (!isZero(requestHeaders)) yield `RequestHeaders ${needsHttp}`
  if (!isZero(responseHeaders)) yield `ResponseHeaders ${needsHttp}`
}

/** The name may include a port, as the Host header can. */
export const hostName = /^(?:\*\.)?(?:[^\s\p{Cc}.*]{1,63}\.)*[^\s\p{Cc}.*]{1,63}\.?$/u

function* serviceProblems(
  { name, hosts, meta, passiveHealthCheck }: IngressService,
  hasTls: boolean,
): Problems {
  yield* required('Name', name)
  if (name === '*' && hosts.length > 0)
    yield `Hosts ${quoted(hosts)} cannot belong to the Name "*"; name the service`
  for (const host of hosts) {
    if (host === '*' && hasTls)
      yield 'Hosts cannot have "*" while TLS is enabled, because the certificate lists the hosts; name them'
    if (host !== '*' && (host.length > 255 || !hostName.test(host)))
      yield `Hosts has ${quoted(host)}, which is not a DNS name; a wildcard may only be the first label`
  }
  yield* passiveCheckProblems(passiveHealthCheck)
  yield* metaProblems('Meta', meta)
}

export function* terminatingProblems({ services }: TerminatingGateway): Problems {
  yield* inEach('Services', services, function* ({ name, caFile, certFile, keyFile, sni }) {
    yield* required('Name', name)
    yield* serverNameProblems('SNI', sni)
    // The value may be a key, so the message leaves it out.
    for (const [field, path] of Object.entries({ CAFile: caFile, CertFile: certFile, KeyFile: keyFile }))
      if (hasLineBreak(path) || path.includes('-----BEGIN'))
        yield `${field} must be the path of a file on the gateway's host, and not its content`
    if ((certFile || keyFile) && !(caFile && certFile && keyFile))
      yield `Name ${quoted(name)} needs all of CAFile, CertFile and KeyFile for a client certificate`
  })
  yield* distinct(
    'Services',
    services.map(({ name }) => name),
  )
}

export function* exportedProblems({ name, services }: ExportedServices): Problems {
  if (name !== 'default') yield `Name ${quoted(name)} is invalid; the only name is "default"`
  yield* inEach('Services', services, function* (service) {
    yield* required('Name', service.name)
    if (service.consumers.length === 0) yield 'Consumers is empty; name a Peer'
    yield* inEach('Consumers', service.consumers, function* ({ peer }) {
      yield* required('Peer', peer)
      if (peer === '*') yield 'Peer "*" is invalid; name each peer'
    })
  })
}
