/** Rules for API gateways and their certificates, each by itself. No message shows a value that may be a key. */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto'
import { hiddenKey } from '../keys.ts'
import {
  certificateKinds,
  tlsOf,
  type ApiGateway,
  type ApiListener,
  type FileCertificate,
  type InlineCertificate,
  type ServiceLimits,
} from '../kinds/api-gateway.ts'
import { hostName } from './gateways.ts'
import { hasLineBreak } from './http.ts'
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

/** Of listeners, of their certificates, and of the parents of a route. */
const itemsMax = 256
/** Envoy's limit. */
const headersKbMax = 8_192
const rsaBitsMin = 2_048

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

/** What holds for all connections to a port. */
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
  // The rules of other entries call the versions TLSMinVersion and TLSMaxVersion.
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

function parsed<T>(parse: () => T): T | undefined {
  try {
    return parse()
  } catch {
    return undefined
  }
}

/** The first certificate in the text, if all can be read. */
export function firstCertificate(pem: string): X509Certificate | undefined {
  const blocks = pem
    .split(/^(?=-----BEGIN CERTIFICATE-----)/m)
    .filter((each) => each.startsWith('-----BEGIN C'))
  const all = blocks.map((block) => parsed(() => new X509Certificate(block)))
  return all.includes(undefined) ? undefined : all[0]
}

/** Envoy also reads the blocks that are no certificates. */
function hasOpenBlock(pem: string): boolean {
  const [, ...blocks] = pem.split(/^-----BEGIN /m)
  return blocks.some((block) => !block.includes(`\n-----END ${block.split('-----', 1)[0]}-----`))
}

function fitsEnvoy({ asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject): boolean {
  if (type === 'rsa') return (details?.modulusLength ?? 0) >= rsaBitsMin
  return type === 'ec' && ['prime256v1', 'secp384r1', 'secp521r1'].includes(details?.namedCurve ?? '')
}

export function* inlineCertificateProblems({ certificate, privateKey }: InlineCertificate): Problems {
  if (privateKey === hiddenKey)
    yield `PrivateKey is "${hiddenKey}", as in answers that leave the key out; give the key in PEM`
  const key = parsed(() => createPrivateKey(privateKey))
  const first = firstCertificate(certificate)
  if (!key) yield 'PrivateKey is not a private key in PEM without a passphrase'
  else if (!fitsEnvoy(key))
    yield `PrivateKey is of no use to Envoy; it must be RSA with at least ${rsaBitsMin} bits, or ECDSA with P-256, P-384 or P-521`
  // Envoy would skip that certificate without a word, and callers would lack an issuer.
  else if (/[^\n]-----BEGIN CERTIFICATE-----/.test(certificate))
    yield 'Certificate has a byte order mark or other text before a -----BEGIN; let each begin its line'
  else if (!first) yield 'Certificate is not a certificate in PEM, or a chain of them'
  else if (hasOpenBlock(certificate))
    yield 'Certificate has a -----BEGIN without its -----END, which Envoy rejects; complete or remove that block'
  else if (!first.checkPrivateKey(key))
    yield 'Certificate does not begin with the certificate of PrivateKey; put that before its issuers'
  else yield* unloadable(first, privateKey)
}

/** The object identifiers `prime-field` and `id-pe-tlsfeature`, in DER. */
const explicitCurve = Buffer.from('06072a8648ce3d0101', 'hex')
const mustStaple = Buffer.from('06082b06010505070118', 'hex')

/** The extension `keyUsage` in DER, up to the byte whose highest bit is `digitalSignature`. */
const keyUsage = /^(?:..)*?0603551d0f(?:0101ff)?040[45]030[23]0[0-7](..)/

function maySign(raw: Buffer): boolean {
  const [, bits = '80'] = keyUsage.exec(raw.toString('hex')) ?? []
  return Number.parseInt(bits, 16) >= 0x80
}

/** OpenSSL reads these, and Envoy rejects them. It would keep the certificate before, and have none after its restart. */
function* unloadable(
  { subject, subjectAltName, raw, publicKey }: X509Certificate,
  privateKey: string,
): Problems {
  if (!/^-----BEGIN [A-Z ]*PRIVATE KEY-----/m.test(privateKey))
    yield 'PrivateKey has a byte order mark or other text before -----BEGIN; remove it'
  if (!subjectAltName && !/(?:^| \+ )CN=/m.test(subject))
    yield 'Certificate has neither a common name nor alternative names, and Envoy needs one of them'
  if (raw.includes(explicitCurve))
    yield 'Certificate has explicit curve parameters, which Envoy cannot read; have it issued for a key with a named curve'
  if (publicKey.asymmetricKeyType === 'ec' && !maySign(raw))
    yield 'Certificate has an ECDSA key that may not sign; have it issued with the key usage digitalSignature'
  if (raw.includes(mustStaple))
    yield 'Certificate demands OCSP stapling, which the gateway lacks; have it issued without must-staple'
}

export function* fileCertificateProblems({ certificate, privateKey }: FileCertificate): Problems {
  for (const [field, path] of Object.entries({ Certificate: certificate, PrivateKey: privateKey })) {
    yield* required(field, path)
    if (hasLineBreak(path) || path.includes('-----BEGIN'))
      yield `${field} must be the path of a file on the gateway's host; for its content, use an inline-certificate`
  }
}
