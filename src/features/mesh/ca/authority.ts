/** Reads the stored CA, and derives the next one. Nothing here signs. */
import { X509Certificate, createHash, createPrivateKey, type KeyObject } from 'node:crypto'
import type { StateReader, Unstamped } from '../../../state/index.ts'
import { builtInProvider, settingsIn, type Settings } from './configuration.ts'
import { certificatesIn } from './pem.ts'
import { configurationTable, keyTable, rootTable, tables, versionOf } from './tables.ts'
import type { Authority, StoredConfiguration, StoredKey, StoredRoot } from './tables.ts'
import { removalMsOf } from './validity.ts'

export interface StoredAuthority extends Authority {
  readonly configuration: StoredConfiguration
  readonly roots: readonly StoredRoot[]
}

type State = Pick<StateReader, 'table'>

/** Undefined until the leader has stored a configuration. A secondary datacenter may have one and no roots yet. */
export function authorityIn(state: State): StoredAuthority | undefined {
  const [configuration] = state.table(configurationTable).rows().all()
  if (!configuration) return undefined
  return {
    configuration,
    roots: state.table(rootTable).rows().all(),
    keys: state.table(keyTable).rows().all(),
  }
}

/** The version to pass in `SetAuthorityCommand`. */
export function versionIn(state: State): number {
  return versionOf(...tables.map((each) => state.table(each).rows().all()))
}

export function activeRootOf(authority: Authority | undefined): Unstamped<StoredRoot> | undefined {
  return authority?.roots.find(({ active }) => active)
}

export const trustDomainOf = ({ configuration }: Authority): string =>
  `${configuration.clusterId}.consul`.toLowerCase()

export const withColons = (hex: string): string => hex.toLowerCase().replace(/..(?!$)/g, '$&:')

/**
 * Consul looks up a configuration's key by this hash, so it must match in a snapshot that is restored
 * into Consul. Newer Consul releases hash more fields, but also look for this form.
 */
export function keyIdOf({ PrivateKey, RootCert }: Settings, isPrimary: boolean): string {
  return withColons(createHash('sha256').update([PrivateKey, RootCert, isPrimary].join(',')).digest('hex'))
}

const curveBits: ReadonlyMap<string | undefined, number> = new Map([
  ['secp224r1', 224],
  ['prime256v1', 256],
  ['secp384r1', 384],
  ['secp521r1', 521],
])

export const supportedKeys = 'EC with P-224, P-256, P-384 or P-521, or RSA with 2048 to 8192 bits'

/** Undefined unless the key is one of `supportedKeys`. */
export function bitsOf({
  asymmetricKeyType: type,
  asymmetricKeyDetails: details,
}: KeyObject): number | undefined {
  const bits = details?.modulusLength ?? 0
  if (type === 'rsa') return bits >= 2048 && bits <= 8192 ? bits : undefined
  return type === 'ec' ? curveBits.get(details?.namedCurve) : undefined
}

/** The certificate that signs this datacenter's leaves: the active root, or an intermediate below it. */
export interface Issuer {
  readonly certificate: X509Certificate
  readonly isRoot: boolean
}

export interface Signer extends Issuer {
  readonly key: KeyObject
}

/** Returns the issuer, regardless of where its key is stored. */
export function issuerOf(authority: Authority | undefined): Issuer | undefined {
  if (!authority?.configuration.usesVault) return signerOf(authority)
  const root = activeRootOf(authority)
  const [certificate] = certificatesIn(root?.intermediateCerts.at(-1) ?? '')
  const [anchor] = certificatesIn(root?.rootCert ?? '')
  if (!certificate || !anchor || certificate.publicKey.equals(anchor.publicKey)) return undefined
  return { certificate, isRoot: false }
}

const signers = new WeakMap<object, Signer | undefined>()

/** Undefined if the cluster has no key for its active root, as with Vault. */
export function signerOf(authority: Authority | undefined): Signer | undefined {
  const root = activeRootOf(authority)
  if (!root || authority?.configuration.provider !== builtInProvider) return undefined
  const belongs = ({ rootCert, intermediateCert }: Unstamped<StoredKey>): boolean =>
    intermediateCert === ''
      ? rootCert.trim() === root.rootCert.trim()
      : intermediateCert.trim() === root.intermediateCerts.at(-1)?.trim()
  for (const stored of authority.keys.filter(belongs)) {
    const signer = signers.getOrInsertComputed(stored, () => parseSigner(stored))
    if (signer) return signer
  }
  return undefined
}

/** Consul may store a new key before its certificate, so the two do not always match. */
function parseSigner({ privateKey, rootCert, intermediateCert }: Unstamped<StoredKey>): Signer | undefined {
  try {
    const certificate = new X509Certificate(intermediateCert || rootCert)
    const key = createPrivateKey(privateKey)
    return certificate.checkPrivateKey(key)
      ? { certificate, key, isRoot: intermediateCert === '' }
      : undefined
  } catch {
    return undefined
  }
}

/** Returns the unexpired certificates in which an earlier root cross-signs this root. */
export function crossCertsOf(
  root: Pick<StoredRoot, 'rootCert' | 'intermediateCerts'>,
  nowMs: number,
): string[] {
  if (root.intermediateCerts.length === 0) return []
  const { publicKey } = new X509Certificate(root.rootCert)
  return root.intermediateCerts.filter((pem) => {
    const certificate = new X509Certificate(pem)
    return certificate.publicKey.equals(publicKey) && certificate.validToDate.getTime() > nowMs
  })
}

/** Together with the leaf and an intermediate, this stays below Java's limit of eight certificates. */
export const crossCertsMax = 5

/**
 * Returns the cross-signed certificates that lead from the active root back through its predecessors, so that a proxy which has
 * missed several rotations accepts a new leaf too.
 */
export function crossChainOf(authority: Authority, nowMs: number): string[] {
  const active = activeRootOf(authority)
  if (!active) return []
  const newestFirst = authority.roots.toSorted(
    (a, b) => (b.rotatedOutAtMs ?? Number.MAX_VALUE) - (a.rotatedOutAtMs ?? Number.MAX_VALUE),
  )
  const unused = new Set(
    newestFirst.flatMap((root) => crossCertsOf(root, nowMs)).map((pem) => new X509Certificate(pem)),
  )
  if (unused.size === 0) return []
  const chain = [new X509Certificate(active.rootCert)]
  for (const below of chain) {
    const vouches = (cross: X509Certificate): boolean =>
      below === chain[0] ? isSameAuthority(cross, below) : below.checkIssued(cross)
    for (const cross of unused) if (vouches(cross) && unused.delete(cross)) chain.push(cross)
  }
  return chain.slice(1, 1 + crossCertsMax).map((cross) => cross.toString())
}

/** Whether both certificates verify the same leaves, as a root and its renewal do. */
export const isSameAuthority = (a: X509Certificate, b: X509Certificate): boolean =>
  a.subject === b.subject && a.publicKey.equals(b.publicKey)

/** Makes `root` the active one. The others stay trusted until `withoutOldRoots` removes them. */
export function withActiveRoot(
  { configuration, roots }: Authority,
  { root, key }: { readonly root: Unstamped<StoredRoot>; readonly key?: Unstamped<StoredKey> | undefined },
  nowMs: number,
): Authority {
  const others = roots
    .filter(({ id }) => id !== root.id)
    .map((old) => (old.active ? { ...old, active: false, rotatedOutAtMs: nowMs } : old))
  return { configuration, roots: [...others, root], keys: key ? [key] : [] }
}

/** Removes earlier roots that have expired or whose leaves have all expired. Returns the same object if there are none. */
export function withoutOldRoots(authority: Authority, nowMs: number): Authority {
  const { config, earlierLeavesEndMs } = authority.configuration
  const retentionMs = 2 * settingsIn(config).LeafCertTTL
  const roots = authority.roots
    .filter((root) => nowMs < removalMsOf(root))
    .filter(
      ({ active, rotatedOutAtMs = 0 }) =>
        active || nowMs < Math.max(rotatedOutAtMs + retentionMs, earlierLeavesEndMs),
    )
  if (roots.length === authority.roots.length) return authority
  if (roots.some(({ active }) => !active)) return { ...authority, roots }
  // No proxy still trusts only an earlier root, so leaves no longer need a cross-signed certificate.
  const alone = roots.map((root) => {
    const crossCerts = crossCertsOf(root, 0)
    return { ...root, intermediateCerts: root.intermediateCerts.filter((pem) => !crossCerts.includes(pem)) }
  })
  return { ...authority, roots: alone }
}
