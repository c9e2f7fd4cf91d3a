/** Reads requests for certificates (PKCS #10). Import this only when needed, like `certificate.ts`. */
import { createPublicKey, verify, type KeyObject } from 'node:crypto'
import { AsnConvert, AsnProp, AsnPropTypes, AsnType, AsnTypeTypes } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'

class Content {
  version = 0
  subject = new x509.Name()
  publicKey = new x509.SubjectPublicKeyInfo()
  attributes: x509.Attribute[] = []
}

class Request {
  content = new Content()
  /** The bytes that are signed. */
  contentRaw?: ArrayBuffer
  algorithm = new x509.AlgorithmIdentifier()
  signature = new ArrayBuffer(0)
}

const sequence = AsnType({ type: AsnTypeTypes.Sequence })
sequence(Content)
AsnProp({ type: AsnPropTypes.Integer })(Content.prototype, 'version')
AsnProp({ type: x509.Name })(Content.prototype, 'subject')
AsnProp({ type: x509.SubjectPublicKeyInfo })(Content.prototype, 'publicKey')
AsnProp({ type: x509.Attribute, repeated: 'set', implicit: true, context: 0, optional: true })(
  Content.prototype,
  'attributes',
)
sequence(Request)
AsnProp({ type: Content, raw: true })(Request.prototype, 'content')
AsnProp({ type: x509.AlgorithmIdentifier })(Request.prototype, 'algorithm')
AsnProp({ type: AsnPropTypes.BitString })(Request.prototype, 'signature')

const extensionRequest = '1.2.840.113549.1.9.14'

/** Digests by signature algorithm, for ECDSA and RSA. Go uses these for larger curves. All others use SHA-256. */
const digests: ReadonlyMap<string, string> = new Map([
  ['1.2.840.10045.4.3.3', 'sha384'],
  ['1.2.840.10045.4.3.4', 'sha512'],
  ['1.2.840.113549.1.1.12', 'sha384'],
  ['1.2.840.113549.1.1.13', 'sha512'],
])

export interface SigningRequest {
  readonly publicKey: KeyObject
  readonly uris: readonly string[]
  readonly dnsNames: readonly string[]
  readonly ipAddresses: readonly string[]
}

/** Throws if the text is not such a request, or was not signed with its own key. */
export function readSigningRequest(pem: string): SigningRequest {
  const [, body = ''] = /-----BEGIN CERTIFICATE REQUEST-----([^-]*)-----END/.exec(pem) ?? []
  const request = AsnConvert.parse(Buffer.from(body, 'base64'), Request)
  const { content, contentRaw, algorithm, signature } = request
  const key = Buffer.from(AsnConvert.serialize(content.publicKey))
  const publicKey = createPublicKey({ key, format: 'der', type: 'spki' })
  const signed = contentRaw && Buffer.from(contentRaw)
  const digest =
    publicKey.asymmetricKeyType === 'ed25519' ? null : (digests.get(algorithm.algorithm) ?? 'sha256')
  if (!signed || !verify(digest, signed, publicKey, Buffer.from(signature)))
    throw new Error('the request is not signed with its own key')
  const names = namesIn(content)
  return {
    publicKey,
    uris: names.flatMap(({ uniformResourceIdentifier }) => uniformResourceIdentifier ?? []),
    dnsNames: names.flatMap(({ dNSName }) => dNSName ?? []),
    ipAddresses: names.flatMap(({ iPAddress }) => iPAddress ?? []),
  }
}

function namesIn({ attributes }: Content): readonly x509.GeneralName[] {
  const wanted = attributes.find(({ type }) => type === extensionRequest)?.values[0]
  const extensions = wanted ? AsnConvert.parse(wanted, x509.Extensions) : []
  const names = extensions.find(({ extnID }) => extnID === x509.id_ce_subjectAltName)
  if (!names) return []
  return [...AsnConvert.parse(names.extnValue.buffer, x509.SubjectAlternativeName)]
}
