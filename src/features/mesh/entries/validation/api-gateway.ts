/** Validation rules for a single API gateway entry. */
import {
  certificateKinds,
  tlsOf,
  type ApiGateway,
  type ApiListener,
  type ServiceLimits,
} from '../kinds/api-gateway.ts'
import { hostName } from './gateways.ts'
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
  within,
  type Problems,
} from './rules.ts'
import { listenerHandshakeFault, tlsProblems } from './tls.ts'

/** The maximum number of listeners, of certificates per listener, and of parents per route. */
const itemsMax = 256
/** Envoy's limit. */
const headersKbMax = 8_192

export function* notTooMany(field: string, items: readonly unknown[]): Problems {
  if (items.length > itemsMax) yield `${field} has ${items.length} items; the limit is ${itemsMax}`
}

export function* hostProblems(field: string, host: string): Problems {
  if (host.length > 255 || !hostName.test(host))
    yield `${field} ${quoted(host)} is not a DNS name; a wildcard may only be the first label`
}

export function* limitProblems(limits: ServiceLimits | undefined): Problems {
  yield* notNegative({
    MaxConnections: limits?.maxConnections,
    MaxPendingRequests: limits?.maxPendingRequests,
    MaxConcurrentRequests: limits?.maxConcurrentRequests,
  })
  yield* passiveCheckProblems(limits?.passiveHealthCheck)
}

export function* apiGatewayProblems({ listeners, defaults }: ApiGateway): Problems {
  if (listeners.length === 0) yield 'Listeners is empty; give one with a Name, a Port and a Protocol'
  yield* notTooMany('Listeners', listeners)
  yield* inEach('Listeners', listeners, listenerProblems)
  yield* distinct(
    'Listeners',
    listeners.map(({ name }) => name),
  )
  for (const [port, sharing] of Map.groupBy(listeners, (each) => each.port)) {
    if (new Set(sharing.map(socketOf)).size > 1)
      yield `Listeners ${quoted(sharing.map(({ name }) => name))} share port ${port}, so they may differ only in Name and in which certificates they have`
  }
  yield* within('Defaults', limitProblems(defaults))
}

/** The settings that apply to all connections to a port. */
const socketOf = (listener: ApiListener): string =>
  JSON.stringify([listener.protocol, listener.hostname, listener.maxRequestHeadersKb, tlsOf(listener)])

function* listenerProblems(listener: ApiListener): Problems {
  const { name, hostname, port, protocol, maxRequestHeadersKb } = listener
  yield* required('Name', name)
  if (name.length > 255 || !/^[a-z\d](?:[a-z\d.-]*[a-z\d])?$/.test(name))
    yield `Name ${quoted(name)} is invalid; use lower-case letters, digits, and inner dashes and dots`
  yield* between('Port', port, 1, 65_535)
  yield* required('Protocol', protocol)
  yield* oneOf('Protocol', protocol, protocols)
  if (hostname !== '') yield* hostProblems('Hostname', hostname)
  yield* between('MaxRequestHeadersKB', maxRequestHeadersKb, 1, headersKbMax)
  if (protocol === 'tcp' && (hostname !== '' || maxRequestHeadersKb !== undefined))
    yield `${hostname ? 'Hostname' : 'MaxRequestHeadersKB'} has no meaning with the Protocol "tcp"; remove it`
  // The shared rules name the fields TLSMinVersion and TLSMaxVersion, but here they have no TLS prefix.
  for (const problem of listenerTlsProblems(listener)) yield problem.replaceAll(/TLS(?=M..Version)/g, '')
}

function* listenerTlsProblems(listener: ApiListener): Problems {
  const [tls, { certificates }] = [tlsOf(listener), listener.tls]
  if (!tls) return
  yield* notTooMany('TLS.Certificates', certificates)
  yield* inEach('TLS.Certificates', certificates, function* ({ kind, name }) {
    yield* oneOf('Kind', kind, certificateKinds)
    yield* required('Name', name)
  })
  yield* within('TLS', tlsProblems(tls))
  const fault = listenerHandshakeFault(tls, certificates.length === 0)
  if (fault !== undefined) yield `TLS would stop all calls to port ${listener.port}: ${fault}`
}
