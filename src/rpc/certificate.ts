/** Creates X.509 certificates. Import this only when needed, because the library takes 70 ms and 16 MiB. */
import { createHash, createPublicKey, randomBytes, type KeyObject, X509Certificate } from 'node:crypto'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'
import { signatureOf } from '../net/tls/keys.ts'

/** The parts of a name, such as the common name, by their usual abbreviations. */
export type CertificateName = Readonly<Partial<Record<keyof typeof nameParts, string>>>

export interface CertificateRequest {
  /** The subject's name, or a certificate whose subject is used. */
  readonly subject: CertificateName | X509Certificate
  /** Public key of the certificate's owner. */
  readonly publicKey: KeyObject
  /** Identifies that key. Derived from it by default. */
  readonly keyId?: ArrayBuffer | undefined
  /** Name or certificate of the CA. A CA signs its own certificate. */
  readonly issuer: ({ readonly name: CertificateName } | { readonly certificate: X509Certificate }) & {
    readonly key: KeyObject
  }
  readonly notBefore: Date
  readonly notAfter: Date
  /** Up to 20 bytes. Random by default. */
  readonly serialNumber?: Buffer
  /** May sign other certificates. */
  readonly isAuthority?: boolean
  /** The maximum number of intermediate CAs below this CA. Unlimited by default. */
  readonly pathLength?: number
  /** The domains that a CA may sign certificates for. All by default. */
  readonly permittedDomains?: readonly string[]
  /** What the certificate may be used for. Ignored for CAs. */
  readonly purposes?: readonly ('server' | 'client')[]
  readonly dnsNames?: readonly string[]
  readonly ipAddresses?: readonly string[]
  readonly uris?: readonly string[]
}

const nameParts = {
  C: '2.5.4.6',
  ST: '2.5.4.8',
  L: '2.5.4.7',
  street: '2.5.4.9',
  postalCode: '2.5.4.17',
  O: '2.5.4.10',
  CN: '2.5.4.3',
} as const

const purposeIds = { server: x509.id_kp_serverAuth, client: x509.id_kp_clientAuth } as const

const ecdsaWithSha256 = new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' })

/** The signature algorithm for each type of key. Others use ECDSA. */
const algorithms: Readonly<Record<string, x509.AlgorithmIdentifier>> = {
  ed25519: new x509.AlgorithmIdentifier({ algorithm: '1.3.101.112' }),
  rsa: new x509.AlgorithmIdentifier({
    algorithm: '1.2.840.113549.1.1.11',
    parameters: Uint8Array.of(0x05, 0x00).buffer,
  }),
}

/**
 * Returns PEM. The issuer's key determines the signature algorithm: Ed25519, or ECDSA or RSA with SHA-256.
 */
export function createCertificate(request: CertificateRequest): string {
  const { issuer, subject, publicKey, notBefore, notAfter } = request
  const algorithm = algorithms[issuer.key.asymmetricKeyType ?? ''] ?? ecdsaWithSha256
  const spki = spkiOf(publicKey)
  const content = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: arrayOf(positive(request.serialNumber ?? randomBytes(16))),
    signature: algorithm,
    issuer: 'name' in issuer ? nameOf(issuer.name) : contentOf(issuer.certificate).subject,
    validity: new x509.Validity({ notBefore, notAfter }),
    subject: subject instanceof X509Certificate ? contentOf(subject).subject : nameOf(subject),
    subjectPublicKeyInfo: AsnConvert.parse(spki, x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(extensionsOf(request, request.keyId ?? keyIdOf(spki))),
  })
  return pemOf(content, (bytes) => signatureOf(bytes, issuer.key))
}

/** Returns PEM in which the certificate names itself as its issuer. The signature is no longer valid, so it serves only as a trust anchor. */
export function asSelfIssued(certificate: X509Certificate): string {
  const { tbsCertificate: content, signatureValue } = AsnConvert.parse(certificate.raw, x509.Certificate)
  const kept = content.extensions?.filter(({ extnID }) => extnID !== x509.id_ce_authorityKeyIdentifier)
  content.issuer = content.subject
  content.signature = algorithms[certificate.publicKey.asymmetricKeyType ?? ''] ?? ecdsaWithSha256
  content.extensions = new x509.Extensions(kept)
  return pemOf(content, () => Buffer.from(signatureValue))
}

/** Wraps the bytes that were signed, because the library would encode the content a second time. */
function pemOf(content: x509.TBSCertificate, sign: (bytes: Buffer) => Buffer): string {
  const bytes = Buffer.from(AsnConvert.serialize(content))
  const algorithm = Buffer.from(AsnConvert.serialize(content.signature))
  const signature = tagged(bitStringTag, [Buffer.of(0), sign(bytes)])
  const certificate = tagged(sequenceTag, [bytes, algorithm, signature])
  const lines = certificate.toString('base64').match(/.{1,64}/g) ?? []
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`
}

const [bitStringTag, sequenceTag] = [0x03, 0x30]

/** A value in DER: its tag, its length, and the parts. A length from 128 begins with the number of its bytes. */
function tagged(tag: number, parts: readonly Buffer[]): Buffer {
  const value = Buffer.concat(parts)
  const digits: number[] = []
  for (let rest = value.length; rest > 0; rest >>= 8) digits.unshift(rest & 0xff)
  const length = value.length < 0x80 ? [value.length] : [0x80 | digits.length, ...digits]
  return Buffer.concat([Buffer.of(tag, ...length), value])
}

/** Parsing the issuer's certificate takes as long as creating a leaf. */
const contents = new WeakMap<X509Certificate, x509.TBSCertificate>()

/** All callers share the result, so none may change it. */
export function contentOf(certificate: X509Certificate): x509.TBSCertificate {
  return contents.getOrInsertComputed(
    certificate,
    () => AsnConvert.parse(certificate.raw, x509.Certificate).tbsCertificate,
  )
}

/**
 * Returns the only valid encoding of a positive integer: without leading zeros, except for one if the first bit
 * is set, which would otherwise mean a negative number.
 */
function positive(bytes: Buffer): Buffer {
  const digits = bytes.subarray(bytes.findIndex((byte) => byte !== 0))
  return (digits[0] ?? 0) < 0x80 ? digits : Buffer.concat([Buffer.of(0), digits])
}

function nameOf(name: CertificateName): x509.Name {
  const parts = Object.entries(name).map(([part, text]) => {
    // A country consists of two letters, with a more restricted encoding.
    const value = new x509.AttributeValue(part === 'C' ? { printableString: text } : { utf8String: text })
    const type = nameParts[part as keyof typeof nameParts]
    return new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type, value })])
  })
  return new x509.Name(parts)
}

function extensionsOf(request: CertificateRequest, keyId: ArrayBuffer): x509.Extension[] {
  const { issuer, isAuthority = false, purposes = [], permittedDomains = [] } = request
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags
  const usage = new x509.KeyUsage(isAuthority ? keyCertSign | cRLSign : digitalSignature)
  const issuerId = 'name' in issuer ? keyIdOf(spkiOf(issuer.key)) : ownIdOf(issuer.certificate)
  const keyIdentifier = issuerId && new x509.KeyIdentifier(issuerId)
  const names = alternativeNames(request)
  const { subject, pathLength } = request
  const constraints = new x509.BasicConstraints({
    cA: isAuthority,
    ...(pathLength !== undefined && { pathLenConstraint: pathLength }),
  })
  // RFC 5280 requires this, and Java enforces it.
  const hasNoSubject = !(subject instanceof X509Certificate) && Object.keys(subject).length === 0
  return [
    extension(x509.id_ce_basicConstraints, constraints, 'critical'),
    extension(x509.id_ce_keyUsage, usage, 'critical'),
    extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyId)),
    ...(keyIdentifier
      ? [extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier }))]
      : []),
    ...(permittedDomains.length > 0
      ? [extension(x509.id_ce_nameConstraints, permitOnly(permittedDomains), 'critical')]
      : []),
    ...(purposes.length > 0
      ? [
          extension(
            x509.id_ce_extKeyUsage,
            new x509.ExtendedKeyUsage(purposes.map((name) => purposeIds[name])),
          ),
        ]
      : []),
    ...(names.length > 0
      ? [
          extension(
            x509.id_ce_subjectAltName,
            new x509.SubjectAlternativeName(names),
            hasNoSubject ? 'critical' : undefined,
          ),
        ]
      : []),
  ]
}

function permitOnly(domains: readonly string[]): x509.NameConstraints {
  const subtrees = domains.map(
    (dNSName) => new x509.GeneralSubtree({ base: new x509.GeneralName({ dNSName }) }),
  )
  return new x509.NameConstraints({ permittedSubtrees: new x509.GeneralSubtrees(subtrees) })
}

function alternativeNames({
  dnsNames = [],
  ipAddresses = [],
  uris = [],
}: CertificateRequest): x509.GeneralName[] {
  return [
    ...dnsNames.map((dNSName) => new x509.GeneralName({ dNSName })),
    ...ipAddresses.map((ip) => new x509.GeneralName({ iPAddress: inHex(ip) })),
    ...uris.map((uniformResourceIdentifier) => new x509.GeneralName({ uniformResourceIdentifier })),
  ]
}

/** The library misreads IPv6 addresses that end in an IPv4 address. */
const inHex = (ip: string): string =>
  /:[^:]*\./.test(ip) ? new URL(`http://[${ip}]`).hostname.slice(1, -1) : ip

function extension(extnID: string, value: object, importance?: 'critical'): x509.Extension {
  const extnValue = new OctetString(AsnConvert.serialize(value))
  return new x509.Extension({ extnID, critical: importance === 'critical', extnValue })
}

/** Returns the key identifier in a certificate. Other tools compute it differently, and OpenSSL requires an exact match. */
export function ownIdOf(certificate: X509Certificate): ArrayBuffer | undefined {
  return extensionIn(contentOf(certificate), x509.id_ce_subjectKeyIdentifier, x509.SubjectKeyIdentifier)
    ?.buffer
}

/** Returns how many further CAs may follow this one; undefined for any number. */
export function pathLengthOf(certificate: X509Certificate): number | undefined {
  return extensionIn(contentOf(certificate), x509.id_ce_basicConstraints, x509.BasicConstraints)
    ?.pathLenConstraint
}

export function alternativeNamesOf(certificate: X509Certificate): x509.GeneralName[] {
  return [
    ...(extensionIn(contentOf(certificate), x509.id_ce_subjectAltName, x509.SubjectAlternativeName) ?? []),
  ]
}

/** The parsed value of the extension with this object identifier, if the certificate has it. */
export function extensionIn<T>(
  { extensions }: x509.TBSCertificate,
  id: string,
  type: new () => T,
): T | undefined {
  const found = extensions?.find(({ extnID }) => extnID === id)
  return found && AsnConvert.parse(found.extnValue.buffer, type)
}

function keyIdOf(spki: Buffer): ArrayBuffer {
  return arrayOf(createHash('sha256').update(spki).digest().subarray(0, 20))
}

function spkiOf(key: KeyObject): Buffer {
  return (key.type === 'private' ? createPublicKey(key) : key).export({ type: 'spki', format: 'der' })
}

/** Copies the bytes, because the memory of a `Buffer` may also contain other data. */
function arrayOf(bytes: Buffer): ArrayBuffer {
  return new Uint8Array(bytes).buffer
}
