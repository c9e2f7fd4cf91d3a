/** Creates the certificates of the mesh. Import this only when needed, like `rpc/certificate.ts`. */
import {
  createPrivateKey,
  createPublicKey,
  randomBytes,
  type KeyObject,
  type X509Certificate,
} from 'node:crypto'
import { newKeyPairInBackground } from '../../../net/tls/keys.ts'
import { createCertificate, ownIdOf, pathLengthOf } from '../../../rpc/certificate.ts'
import type { Unstamped } from '../../../state/index.ts'
import { bitsOf, supportedKeys, withColons, type Signer } from './authority.ts'
import { invalid, type Settings } from './configuration.ts'
import { certificatesIn, normalPem } from './pem.ts'
import type { StoredRoot } from './tables.ts'

/** Other clocks may be behind by this much. */
const toleranceMs = 60_000

export async function newKey({ PrivateKeyType, PrivateKeyBits }: Settings): Promise<KeyObject> {
  return (await newKeyPairInBackground(PrivateKeyType, PrivateKeyBits)).privateKey
}

export const pemOf = (key: KeyObject): string =>
  key.export({ type: key.type === 'private' ? 'pkcs8' : 'spki', format: 'pem' }).toString()

/** The signing key ID in the form that leaf certificates carry. */
export function signingKeyIdOf(certificate: X509Certificate): string {
  return withColons(Buffer.from(ownIdOf(certificate) ?? new ArrayBuffer(0)).toString('hex'))
}

/** Whether this CA may sign intermediate CAs. */
export const maySignAuthorities = ({ certificate }: Pick<Signer, 'certificate'>): boolean =>
  pathLengthOf(certificate) !== 0

interface Period {
  readonly notBefore: Date
  readonly notAfter: Date
}

/** No certificate outlives its issuer, so its own expiry is enough to schedule its renewal. */
function periodOf(nowMs: number, lifetimeMs: number, issuer?: X509Certificate): Period {
  const fromMs = nowMs - Math.min(toleranceMs, lifetimeMs / 10)
  const toMs = Math.min(fromMs + lifetimeMs, issuer?.validToDate.getTime() ?? Infinity)
  return { notBefore: new Date(fromMs), notAfter: new Date(toMs) }
}

/** Each CA gets a unique name, because some libraries find an issuer only by name. */
const authorityName = (role: string): { CN: string } => ({
  CN: `Proconsul ${role} ${randomBytes(6).toString('hex')}`,
})

export interface NewRoot {
  readonly root: Unstamped<StoredRoot>
  readonly key: KeyObject
}

/** Uses the key and certificate from the settings, and generates whichever is missing. Throws if they are unusable. */
export async function createRoot(settings: Settings, clusterId: string, nowMs: number): Promise<NewRoot> {
  const key = settings.PrivateKey === '' ? await newKey(settings) : givenKey(settings.PrivateKey)
  const name = authorityName('CA')
  const pem =
    settings.RootCert ||
    createCertificate({
      subject: name,
      publicKey: createPublicKey(key),
      issuer: { name, key },
      ...periodOf(nowMs, settings.RootCertTTL),
      // Kept short, because the API returns the serial number as a JSON number.
      serialNumber: Buffer.concat([Buffer.of(1), randomBytes(5)]),
      isAuthority: true,
      uris: [`spiffe://${clusterId}.consul`],
    })
  return { root: { ...rootRecordOf(usableRoot(pem, key, nowMs), clusterId), rootCert: normalPem(pem) }, key }
}

export function rootRecordOf(certificate: X509Certificate, clusterId: string): Unstamped<StoredRoot> {
  return {
    id: certificate.fingerprint.toLowerCase(),
    name: 'Proconsul CA Root Cert',
    serialNumber: Number(BigInt.asUintN(53, BigInt(`0x${certificate.serialNumber.replace('-', '')}`))),
    signingKeyId: signingKeyIdOf(certificate),
    externalTrustDomain: clusterId,
    notBeforeMs: certificate.validFromDate.getTime(),
    notAfterMs: certificate.validToDate.getTime(),
    rootCert: certificate.toString(),
    intermediateCerts: [],
    active: true,
    privateKeyType: certificate.publicKey.asymmetricKeyType ?? '',
    privateKeyBits: bitsOf(certificate.publicKey) ?? 0,
    rotatedOutAtMs: undefined,
  }
}

function givenKey(pem: string): KeyObject {
  const key = parsed(
    () => createPrivateKey(pem),
    'PrivateKey is not a private key in PEM without a passphrase',
  )
  if (bitsOf(key) === undefined) throw invalid(`PrivateKey must be ${supportedKeys}`)
  return key
}

function usableRoot(pem: string, key: KeyObject, nowMs: number): X509Certificate {
  const [certificate, ...others] = certificatesIn(pem)
  if (!certificate) throw invalid('RootCert is not a PEM-encoded certificate')
  if (others.includes(undefined))
    throw invalid(`certificate ${others.indexOf(undefined) + 2} in RootCert cannot be read; remove it`)
  const { validFromDate: from, validToDate: to } = certificate
  if (!certificate.checkPrivateKey(key)) throw invalid('RootCert does not match PrivateKey')
  if (!certificate.ca)
    throw invalid('RootCert may not sign certificates; it needs CA:TRUE and the key usage keyCertSign')
  if (!ownIdOf(certificate)) throw invalid('RootCert needs a subject key identifier')
  if (nowMs < from.getTime() || nowMs >= to.getTime())
    throw invalid(`RootCert is valid only from ${from.toISOString()} to ${to.toISOString()}`)
  return certificate
}

function parsed<T>(parse: () => T, problem: string): T {
  try {
    return parse()
  } catch {
    throw invalid(problem)
  }
}

/** Lets proxies that trust only the old root accept the leaves of the new one. */
export function crossSign(old: Signer, root: X509Certificate, nowMs: number, lifetimeMs: number): string {
  return createCertificate({
    subject: root,
    publicKey: root.publicKey,
    keyId: ownIdOf(root),
    issuer: old,
    ...periodOf(nowMs, lifetimeMs, old.certificate),
    isAuthority: true,
  })
}

interface Request {
  readonly publicKey: KeyObject
  readonly uri: string
  readonly nowMs: number
  readonly lifetimeMs: number
}

/** Signs another datacenter's intermediate CA, which can sign only leaves. */
export function signIntermediate(root: Signer, { publicKey, uri, nowMs, lifetimeMs }: Request): string {
  return createCertificate({
    subject: authorityName('intermediate CA'),
    publicKey,
    issuer: root,
    ...periodOf(nowMs, lifetimeMs, root.certificate),
    isAuthority: true,
    pathLength: 0,
    uris: [uri],
  })
}

export function signLeaf(
  signer: Signer,
  request: Request & { readonly dnsNames: readonly string[] },
): string {
  const { publicKey, uri, dnsNames, nowMs, lifetimeMs } = request
  return createCertificate({
    subject: {},
    publicKey,
    issuer: signer,
    ...periodOf(nowMs, lifetimeMs, signer.certificate),
    purposes: ['client', 'server'],
    dnsNames,
    uris: [uri],
  })
}
