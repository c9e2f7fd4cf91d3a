/** Finds out whether proxies can use a root. Import this only when needed, like `certificates.ts`. */
import type { X509Certificate } from 'node:crypto'
import { AsnConvert } from '@peculiar/asn1-schema'
import { id_ce_nameConstraints, NameConstraints } from '@peculiar/asn1-x509'
import { newKeyPair } from '../../../net/tls/keys.ts'
import { handshakeWithItself } from '../../../net/tls/self-check.ts'
import { contentOf } from '../../../rpc/certificate.ts'
import { serviceUri } from '../names.ts'
import type { Signer } from './authority.ts'
import { pemOf, signLeaf } from './certificates.ts'
import { joinPem } from './records.ts'

export interface Trial {
  readonly signer: Signer
  readonly trustDomain: string
  readonly nowMs: number
}

/** Why some proxies would reject this root's leaves. Undefined if all accept them. */
export async function rootProblem(trial: Trial): Promise<string | undefined> {
  const { certificate } = trial.signer
  return encodingProblem(certificate) ?? chainProblem(trial, { chain: [], trusted: certificate.toString() })
}

/** OpenSSL accepts these encodings, but Envoy or Go (and so Traefik and Consul's proxies) do not. */
export function encodingProblem(certificate: X509Certificate): string | undefined {
  const { subjectPublicKeyInfo: key, serialNumber, extensions } = contentOf(certificate)
  const firstByte = (bytes: ArrayBuffer | null | undefined): number =>
    (bytes && new Uint8Array(bytes)[0]) ?? 0
  const [objectIdentifier, uncompressed] = [0x06, 0x04]
  const isOrdinary =
    firstByte(key.algorithm.parameters) === objectIdentifier &&
    firstByte(key.subjectPublicKey) === uncompressed
  if (certificate.publicKey.asymmetricKeyType === 'ec' && !isOrdinary)
    return (
      'its key has explicit curve parameters or a compressed point; convert the key with ' +
      "'openssl ec -param_enc named_curve -conv_form uncompressed', and have its certificate issued again"
    )
  if (firstByte(serialNumber) >= 0x80)
    return 'its serial number is negative; have it issued again with a positive one'
  const found = extensions?.find(({ extnID, critical }) => critical && extnID === id_ce_nameConstraints)
  const constraints = found && AsnConvert.parse(found.extnValue.buffer, NameConstraints)
  const names = [...(constraints?.permittedSubtrees ?? []), ...(constraints?.excludedSubtrees ?? [])]
  const isKnown = names.every(
    ({ base }) =>
      (base.dNSName ?? base.iPAddress ?? base.rfc822Name ?? base.uniformResourceIdentifier) !== undefined,
  )
  return isKnown
    ? undefined
    : 'its critical name constraints cover more than DNS names, IP addresses, e-mail addresses and URIs; have it issued again without the others'
}

export interface Path {
  /** The certificates that follow the leaf, and the certificates that the peer trusts, in PEM. */
  readonly chain: readonly string[]
  readonly trusted: string
}

/** Dates are checked elsewhere, by the clock that the leaves get. */
const dateCodes: ReadonlySet<string> = new Set(['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'])

/** Signs a leaf, and verifies it as a client and as a server. */
export async function chainProblem(
  { signer, trustDomain, nowMs }: Trial,
  { chain, trusted }: Path,
): Promise<string | undefined> {
  const { publicKey, privateKey } = newKeyPair()
  const uri = serviceUri({ trustDomain, datacenter: 'trial', service: 'trial' })
  const leaf = signLeaf(signer, { publicKey, uri, dnsNames: [], nowMs, lifetimeMs: 3_600_000 })
  const options = { cert: joinPem([leaf, ...chain]), key: pemOf(privateKey), ca: trusted }
  return handshakeProblem(options, trustDomain)
}

/** `options` holds a leaf with its chain, its key, and the peer's trusted CAs, in PEM. */
export async function handshakeProblem(
  options: { readonly cert: string; readonly key: string; readonly ca: string },
  trustDomain: string,
): Promise<string | undefined> {
  const verdict = await handshakeWithItself(options).catch(({ message }: Error) => ({
    client: message,
    server: message,
  }))
  const roles = (['client', 'server'] as const).filter(
    (role) => verdict[role] && !dateCodes.has(verdict[role]),
  )
  const code = roles[0] && verdict[roles[0]]
  return (
    code &&
    `a test leaf certificate was rejected as ${roles.join(' and as ')} (${code}); ${remedyFor(code, trustDomain)}`
  )
}

function remedyFor(code: string, trustDomain: string): string {
  if (code === 'INVALID_PURPOSE')
    return 'an extended key usage of the root must include both clientAuth and serverAuth'
  // Node.js has no error code for name constraints or unknown extensions.
  return `name constraints of the root must permit URIs with the host ${trustDomain}, and it may have no unusual critical extension`
}
