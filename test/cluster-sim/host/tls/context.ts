/** `SecureContext` of `node:tls`, and how OpenSSL judges a chain if any trusted certificate may end it. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import { wallMs } from '../kernel/clock.ts'

export interface SecureContext {
  /** The own certificate comes first. Empty without a key. */
  readonly chain: readonly X509Certificate[]
  readonly trusted: readonly X509Certificate[]
}

export type Purpose = keyof typeof purposeIds

const purposeIds = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const

const messages = {
  CERT_HAS_EXPIRED: 'certificate has expired',
  CERT_NOT_YET_VALID: 'certificate is not yet valid',
  CERT_SIGNATURE_FAILURE: 'certificate signature failure',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'self-signed certificate',
  INVALID_PURPOSE: 'unsuitable certificate purpose',
  SELF_SIGNED_CERT_IN_CHAIN: 'self-signed certificate in certificate chain',
  UNABLE_TO_GET_ISSUER_CERT: 'unable to get issuer certificate',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'unable to get local issuer certificate',
} as const

type Fault = keyof typeof messages

export const tlsError = (code: string, message: string): NodeJS.ErrnoException =>
  Object.assign(new Error(message), { code })

/** Handshakes prove nothing here, so this is what ties a certificate to its key. */
export function createSecureContext({ cert, key, ca }: SecureContextOptions = {}): SecureContext {
  const chain = key === undefined ? [] : certificatesIn(cert)
  if (chain[0]?.checkPrivateKey(createPrivateKey(key as string)) === false)
    throw tlsError('ERR_OSSL_X509_KEY_VALUES_MISMATCH', 'key values mismatch')
  return { chain, trusted: certificatesIn(ca) }
}

function certificatesIn(pem: SecureContextOptions['ca']): X509Certificate[] {
  const text = [pem ?? []].flat().join('\n')
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
  return blocks.map((block) => new X509Certificate(block))
}

/** Node.js lets OpenSSL go on after a fault, and reports only the last one. So an expired forgery counts as expired. */
export function verifyChain(
  presented: readonly X509Certificate[],
  { trusted }: SecureContext,
  purpose: Purpose,
): NodeJS.ErrnoException | undefined {
  const path = pathOf(presented, trusted)
  const faults = [
    trustFault(path, trusted),
    path.some((each, depth) => !suits(each, depth, purpose)) ? 'INVALID_PURPOSE' : undefined,
    ...path.map((each, depth) => dateFault(each) ?? signatureFault(each, path[depth + 1])).toReversed(),
  ] as const
  const last = faults.findLast((fault) => fault !== undefined)
  return last && tlsError(last, messages[last])
}

const isAmong = (certificate: X509Certificate, all: readonly X509Certificate[]): boolean =>
  all.some(({ raw }) => raw.equals(certificate.raw))

/** From the first certificate upwards. Trusted issuers are preferred. */
function pathOf(
  presented: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): X509Certificate[] {
  const path: X509Certificate[] = []
  for (let next = presented[0]; next;) {
    const last: X509Certificate = next
    path.push(last)
    if (isAmong(last, trusted)) break
    next = [...trusted, ...presented].find((each) => !path.includes(each) && last.checkIssued(each))
  }
  return path
}

function trustFault(
  path: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): Fault | undefined {
  const top = path.at(-1)
  if (!top) return 'UNABLE_TO_GET_ISSUER_CERT'
  if (isAmong(top, trusted)) return undefined
  if (top.issuer !== top.subject) return 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'
  return path.length === 1 ? 'DEPTH_ZERO_SELF_SIGNED_CERT' : 'SELF_SIGNED_CERT_IN_CHAIN'
}

function suits({ ca, keyUsage }: X509Certificate, depth: number, purpose: Purpose): boolean {
  return (depth === 0 || ca) && (keyUsage === undefined || keyUsage.includes(purposeIds[purpose]))
}

function dateFault({ validFromDate, validToDate }: X509Certificate): Fault | undefined {
  if (wallMs() < validFromDate.getTime()) return 'CERT_NOT_YET_VALID'
  return wallMs() > validToDate.getTime() ? 'CERT_HAS_EXPIRED' : undefined
}

function signatureFault(
  certificate: X509Certificate,
  issuer: X509Certificate | undefined,
): Fault | undefined {
  return issuer && !certificate.verify(issuer.publicKey) ? 'CERT_SIGNATURE_FAILURE' : undefined
}
