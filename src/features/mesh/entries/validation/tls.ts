/** Validation of TLS versions and cipher suites. Envoy accepts settings with which no handshake can succeed. */
import { curves } from '../../../../config/tls.ts'
import type { GatewayTls } from '../kinds/ingress-gateway.ts'
import type { MeshEntry, MeshTls } from '../kinds/mesh.ts'
import { oneOf, type Problems } from './rules.ts'

const versions = ['TLSv1_0', 'TLSv1_1', 'TLSv1_2', 'TLSv1_3']
const tls12 = 2
const tls13 = 3

const ciphers = ['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'AES_128_CBC_SHA', 'AES_256_CBC_SHA']
const cipherSuites = [
  ...['ECDSA', 'RSA'].flatMap((key) =>
    [...ciphers, 'CHACHA20_POLY1305_SHA256'].map((cipher) => `TLS_ECDHE_${key}_WITH_${cipher}`),
  ),
  ...ciphers.map((cipher) => `TLS_RSA_WITH_${cipher}`),
]

const isCbc = (suite: string): boolean => suite.includes('_CBC_')
/** Leaf certificate keys are always ECDSA. */
export const fitsLeaves = (suite: string): boolean => suite.includes('_ECDSA_')
const envoySuites = cipherSuites.filter((suite) => suite.includes('_ECDHE_') && !isCbc(suite))

export function* tlsProblems(tls: MeshTls | undefined): Problems {
  if (!tls) return
  const { tlsMinVersion: min, tlsMaxVersion: max } = tls
  yield* oneOf('TLSMinVersion', min, ['TLS_AUTO', ...versions])
  yield* oneOf('TLSMaxVersion', max, ['TLS_AUTO', ...versions])
  if (versions.includes(max) && versions.indexOf(max) < versions.indexOf(min))
    yield `TLSMaxVersion "${max}" is below TLSMinVersion "${min}"; raise it`
  if (min === 'TLSv1_3' && tls.cipherSuites.length > 0)
    yield 'CipherSuites only apply to TLS 1.2 and older, and TLSMinVersion is "TLSv1_3"; remove them'
  for (const suite of tls.cipherSuites) yield* oneOf('CipherSuites', suite || ' ', cipherSuites)
  const { ecdhCurves = [] } = tls
  for (const curve of ecdhCurves) yield* oneOf('ECDHCurves', curve || ' ', curves)
  if (new Set(ecdhCurves).size < ecdhCurves.length) yield 'ECDHCurves names a curve twice; name each once'
}

/** What one side of a connection offers, including Envoy's defaults. Versions are indexes into the version list. */
export interface Offer {
  readonly min: number
  readonly max: number
  readonly suites: readonly string[]
}

function offerOf(tls: MeshTls | undefined, defaultMax = tls13): Offer {
  const version = (name = '', fallback = 0): number =>
    versions.includes(name) ? versions.indexOf(name) : fallback
  return {
    min: version(tls?.tlsMinVersion, tls12),
    max: version(tls?.tlsMaxVersion, defaultMax),
    suites: tls?.cipherSuites.length ? tls.cipherSuites : envoySuites,
  }
}

const rangeOf = ({ min, max }: Offer): string => `from ${versions[min]} to ${versions[max]}`

/** Both sides use their highest common version. Cipher suites only matter below TLS 1.3. */
function suiteFault(version: number, suites: readonly string[], hasLeaf: boolean): string | undefined {
  if (version === tls13) return undefined
  const isUsable = (suite: string): boolean =>
    (!hasLeaf || fitsLeaves(suite)) && (version === tls12 || isCbc(suite))
  if (suites.some(isUsable)) return undefined
  const example = `TLS_ECDHE_ECDSA_WITH_AES_128_${version === tls12 ? 'GCM_SHA256' : 'CBC_SHA'}`
  return `CipherSuites leave no suite for ${versions[version]}${hasLeaf ? ' and the ECDSA keys of the mesh' : ''}; add ${example}`
}

/** Cipher suites are only configurable up to TLS 1.2, so a calling Envoy then stays at 1.2 unless either side requires 1.3. */
export function staysBelow13(tls: MeshEntry['tls']): boolean {
  const sides = [tls?.incoming, tls?.outgoing]
  return (
    sides.some((side) => side?.cipherSuites.length) &&
    !sides.some((side) => side?.tlsMinVersion === 'TLSv1_3')
  )
}

export function envoyOffer(tls: MeshEntry['tls'], direction: 'incoming' | 'outgoing'): Offer {
  return offerOf(tls?.[direction], direction === 'outgoing' && staysBelow13(tls) ? tls12 : tls13)
}

/** The built-in proxy supports nothing below TLS 1.2. */
export function builtInOffer(tls: MeshEntry['tls'], direction: 'incoming' | 'outgoing'): Offer {
  const { min, max, suites } = offerOf(tls?.[direction])
  return { min: Math.max(min, tls12), max: Math.max(max, tls12), suites }
}

/** Why no handshake between two Envoys could succeed. */
export function meshHandshakeFault(tls: MeshEntry['tls']): string | undefined {
  const server = envoyOffer(tls, 'incoming')
  const client = envoyOffer(tls, 'outgoing')
  const version = Math.min(server.max, client.max)
  if (version < Math.max(server.min, client.min))
    return `Incoming allows versions ${rangeOf(server)}, and Outgoing ${rangeOf(client)}; set TLSMinVersion and TLSMaxVersion so that they share one`
  const shared = server.suites.filter((suite) => client.suites.includes(suite))
  const fault = suiteFault(version, shared, true)
  return fault ? `${fault} to Incoming and Outgoing` : curveFault(tls, version)
}

/** The curves that every supported Envoy offers by default. */
const envoyCurves = ['X25519', 'P-256']

function curveFault(tls: MeshEntry['tls'], version: number): string | undefined {
  const accepted = tls?.incoming?.ecdhCurves ?? envoyCurves
  const offered = tls?.outgoing?.ecdhCurves ?? envoyCurves
  const isUsable = (curve: string): boolean => version === tls13 || curve !== 'X25519MLKEM768'
  if (!accepted.some((curve) => offered.includes(curve) && isUsable(curve)))
    return `ECDHCurves of Incoming and Outgoing share no curve for ${versions[version]}; add X25519 to both`
  // Below TLS 1.3, the caller's list also limits the curve of the certificate's key.
  if (version < tls13 && !offered.includes('P-256'))
    return `with ${versions[version]}, callers need the curve of the mesh's keys; add P-256 to ECDHCurves of Outgoing`
  return undefined
}

/** Each listener setting overrides the gateway's setting. */
export function listenerTls(gateway: GatewayTls, own: GatewayTls = gateway): MeshTls {
  return {
    tlsMinVersion: own.tlsMinVersion || gateway.tlsMinVersion,
    tlsMaxVersion: own.tlsMaxVersion || gateway.tlsMaxVersion,
    cipherSuites: own.cipherSuites.length > 0 ? own.cipherSuites : gateway.cipherSuites,
  }
}

/** Why no caller could connect to a listener. `hasLeaf` means that it presents only its mesh leaf certificate. */
export function listenerHandshakeFault(tls: MeshTls, hasLeaf: boolean): string | undefined {
  const offer = offerOf(tls)
  if (offer.max < offer.min)
    return `it allows versions ${rangeOf(offer)}; lower TLSMinVersion, or raise TLSMaxVersion`
  return suiteFault(offer.max, offer.suites, hasLeaf)
}
