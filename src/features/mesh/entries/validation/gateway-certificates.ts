/** Rules for the certificates of API gateways. No message shows a value that may be a key. */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto'
import { hiddenKey } from '../keys.ts'
import type { FileCertificate, InlineCertificate } from '../kinds/api-gateway.ts'
import { hasLineBreak } from './http.ts'
import { required, type Problems } from './rules.ts'

const rsaBitsMin = 2_048

export function parsed<T>(parse: () => T): T | undefined {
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

/** Envoy also parses PEM blocks that are not certificates. */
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
    yield `PrivateKey is "${hiddenKey}", as in responses that omit the key; provide the PEM-encoded key`
  const key = parsed(() => createPrivateKey(privateKey))
  const first = firstCertificate(certificate)
  if (!key) yield 'PrivateKey is not a private key in PEM without a passphrase'
  else if (!fitsEnvoy(key))
    yield `PrivateKey cannot be used by Envoy; it must be RSA with at least ${rsaBitsMin} bits, or ECDSA with P-256, P-384 or P-521`
  // Envoy would silently skip that certificate, and callers would be missing an issuer.
  else if (/[^\n]-----BEGIN CERTIFICATE-----/.test(certificate))
    yield 'Certificate has a byte order mark or other text before a -----BEGIN; each must start its own line'
  else if (!first) yield 'Certificate is not a PEM-encoded certificate, or a chain of them'
  else if (hasOpenBlock(certificate))
    yield 'Certificate has a -----BEGIN without its -----END, which Envoy rejects; complete or remove that block'
  else if (!first.checkPrivateKey(key))
    yield 'Certificate does not begin with the certificate of PrivateKey; put that before its issuers'
  else yield* unloadable(first, privateKey)
}

/** Problems that OpenSSL tolerates but Envoy rejects. Envoy would keep its previous certificate, and have none after a restart. */
function* unloadable({ subject, subjectAltName }: X509Certificate, privateKey: string): Problems {
  if (!/^-----BEGIN [A-Z ]*PRIVATE KEY-----/m.test(privateKey))
    yield 'PrivateKey has a byte order mark or other text before -----BEGIN; remove it'
  if (!subjectAltName && !/(?:^| \+ )CN=/m.test(subject))
    yield 'Certificate has neither a common name nor alternative names, and Envoy needs one of them'
}

export function* fileCertificateProblems({ certificate, privateKey }: FileCertificate): Problems {
  for (const [field, path] of Object.entries({ Certificate: certificate, PrivateKey: privateKey })) {
    yield* required(field, path)
    if (hasLineBreak(path) || path.includes('-----BEGIN'))
      yield `${field} must be the path of a file on the gateway's host; for its content, use an inline-certificate`
  }
}
