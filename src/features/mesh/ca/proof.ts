/**
 * Proves possession of a private key with a certificate request (PKCS #10) without names, because Vault does not
 * sign bare public keys. Only the key and signature vary, so agents need no ASN.1 library.
 */
import { createPublicKey, type KeyObject } from 'node:crypto'
import { signatureOf } from '../../../net/tls/keys.ts'

/** A key for which a certificate is requested. */
export interface ProvenKey {
  readonly publicKey: KeyObject
  /** A certificate request with that key, in PEM. Its names are ignored. */
  readonly proof: string
}

const [sequence, bitString] = [0x30, 0x03]
const versionAndSubject = Buffer.from('0201003000', 'hex')
const noAttributes = Buffer.from('a000', 'hex')
const ecdsaWithSha256 = Buffer.from('300a06082a8648ce3d040302', 'hex')
const rsaWithSha256 = Buffer.from('300d06092a864886f70d01010b0500', 'hex')

/** Takes an EC or RSA key, and returns PEM. */
export function proofOf(key: KeyObject): string {
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const content = element(sequence, versionAndSubject, publicKey, noAttributes)
  const algorithm = key.asymmetricKeyType === 'rsa' ? rsaWithSha256 : ecdsaWithSha256
  const signature = element(bitString, Buffer.of(0), signatureOf(content, key))
  const text = element(sequence, content, algorithm, signature).toString('base64')
  return `-----BEGIN CERTIFICATE REQUEST-----\n${text.replace(/.{1,64}/g, '$&\n')}-----END CERTIFICATE REQUEST-----\n`
}

/** Encodes a DER element of less than 64 KiB. */
function element(tag: number, ...parts: readonly Buffer[]): Buffer {
  const size = parts.reduce((sum, { length }) => sum + length, 0)
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff]
  return Buffer.concat([Buffer.of(tag, ...length), ...parts])
}
