/** The TLS settings of the proxy, and the identity of its peers. */
import type { SecureContextOptions, SecureVersion, TLSSocket } from 'node:tls'
import { suites } from '../../../config/tls.ts'
import { trustedPem } from '../ca/records.ts'
import { builtInOffer } from '../entries/validation/tls.ts'
import { parseServiceUri, type ServiceIdentity } from '../names.ts'
import type { SidecarState } from '../watch/proxy-state.ts'

export type Credentials = Pick<SidecarState, 'leaf' | 'roots' | 'mesh'>

export function sameCredentials(a: Credentials, b: Credentials): boolean {
  return a.leaf === b.leaf && a.roots === b.roots && a.mesh === b.mesh
}

/** AES-128 comes first because it is the fastest. */
const tls13Suites = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256'
const versionOf = (minor: number): SecureVersion => (minor === 3 ? 'TLSv1.3' : 'TLSv1.2')

export function contextOptions(
  { leaf, roots, mesh }: Credentials,
  direction: 'incoming' | 'outgoing',
): SecureContextOptions {
  const offer = builtInOffer(mesh?.tls, direction)
  const allowed = offer.suites.flatMap((name) => suites[name] ?? [])
  return {
    cert: leaf.certPem,
    key: leaf.privateKeyPem,
    ca: trustedPem(roots),
    minVersion: versionOf(offer.min),
    maxVersion: versionOf(offer.max),
    ciphers: [tls13Suites, ...allowed].join(':'),
    // The default list starts with a post-quantum key exchange, which makes every handshake much slower.
    ecdhCurve: mesh?.tls?.[direction]?.ecdhCurves?.join(':') ?? 'X25519:P-256:P-384',
  }
}

export interface Peer {
  /** The peer's names, for messages. */
  readonly names: string
  /** Undefined unless the certificate has exactly one URI, and that URI is a service identity. */
  readonly identity: ServiceIdentity | undefined
  readonly expiresAtMs: number
}

/** Only meaningful if the socket has verified the chain. */
export function peerOf(socket: TLSSocket): Peer {
  const certificate = socket.getPeerX509Certificate()
  const names = certificate?.subjectAltName ?? ''
  // Node.js writes a name with a comma or a quote as JSON, with the comma escaped.
  const uris = names.split(', ').flatMap((name) => (name.startsWith('URI:') ? name.slice(4) : []))
  const [uri = ''] = uris.length === 1 ? uris : []
  return {
    names,
    identity: parseServiceUri(uri.startsWith('"') ? (JSON.parse(uri) as string) : uri),
    expiresAtMs: certificate?.validToDate.getTime() ?? 0,
  }
}

export function isIdentity({ identity }: Peer, uri: string): boolean {
  const wanted = parseServiceUri(uri)
  return (
    identity !== undefined &&
    identity.trustDomain === wanted?.trustDomain &&
    identity.datacenter === wanted.datacenter &&
    identity.service === wanted.service
  )
}

/** OpenSSL's messages start with addresses and end with its source file names. */
export function reasonOf(error: Error & { readonly reason?: string }): string {
  return error.reason ?? (error.message || String((error as NodeJS.ErrnoException).code))
}
