/** Secrets as users copy them: a prefix that tells their kind, then base64url with a checksum. */
import { hash } from 'node:crypto'

const checksumBytes = 4

const checksumOf = (bytes: Buffer): Buffer => hash('sha256', bytes, 'buffer').subarray(0, checksumBytes)

export const toCheckedText = (prefix: string, bytes: Buffer): string =>
  prefix + Buffer.concat([bytes, checksumOf(bytes)]).toString('base64url')

/** Undefined if the text has another prefix, or was altered. */
export function fromCheckedText(prefix: string, text: string): Buffer | undefined {
  const bytes = Buffer.from(text.slice(prefix.length), 'base64url').subarray(0, -checksumBytes)
  return toCheckedText(prefix, bytes) === text ? bytes : undefined
}
