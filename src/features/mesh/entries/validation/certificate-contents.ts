/** The rules for gateway certificates that need the ASN.1 library. Import this only when needed: loading it takes 70 ms and 16 MiB. */
import { id_ce_keyUsage, KeyUsage, type TBSCertificate } from '@peculiar/asn1-x509'
import { contentOf, extensionIn } from '../../../../rpc/certificate.ts'
import type { EntryData } from '../entry.ts'
import { firstCertificate, parsed } from './gateway-certificates.ts'

/** `id-pe-tlsfeature`, with which a certificate demands OCSP stapling. */
const tlsFeatureId = '1.3.6.1.5.5.7.1.24'
/** The DER tag of a sequence. A named curve is an object identifier instead. */
const sequenceTag = 0x30

function hasExplicitCurve({ subjectPublicKeyInfo: { algorithm } }: TBSCertificate): boolean {
  return new Uint8Array(algorithm.parameters ?? new ArrayBuffer(0))[0] === sequenceTag
}

function maySign(content: TBSCertificate): boolean {
  const usage = parsed(() => extensionIn(content, id_ce_keyUsage, KeyUsage))
  return usage?.toJSON().includes('digitalSignature') ?? true
}

/** What OpenSSL tolerates in an otherwise valid entry, but Envoy rejects. A certificate that only OpenSSL can parse is accepted. */
export function contentProblem(entry: EntryData): string | undefined {
  const certificate = entry.kind === 'inline-certificate' ? firstCertificate(entry.certificate) : undefined
  const content = certificate && parsed(() => contentOf(certificate))
  if (!content) return undefined
  const isEc = certificate.publicKey.asymmetricKeyType === 'ec'
  if (isEc && hasExplicitCurve(content))
    return 'Certificate has explicit curve parameters, which Envoy cannot read; have it issued for a key with a named curve'
  if (isEc && !maySign(content))
    return 'Certificate has an ECDSA key that may not sign; have it issued with the key usage digitalSignature'
  if (content.extensions?.some(({ extnID }) => extnID === tlsFeatureId))
    return 'Certificate requires OCSP stapling, which the gateway does not support; have it issued without must-staple'
  return undefined
}
