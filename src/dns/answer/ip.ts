/** IP addresses as they appear in names. */
import { parseIp } from '../../base/ip.ts'

/** Parses a label such as `0a000001`. */
export function ipOfHex(label: string): Buffer | undefined {
  return /^(?:[\da-f]{8}|[\da-f]{32})$/i.test(label) ? Buffer.from(label, 'hex') : undefined
}

/**
 * Parses the labels before `in-addr.arpa` or `ip6.arpa`. Returns
 * hexadecimal digits, which serve as keys for addresses.
 */
export function hexOfReversed(labels: readonly string[], isV4: boolean): string | undefined {
  if (!isV4) {
    const isWhole = labels.length === 32 && labels.every((label) => /^[\da-f]$/i.test(label))
    return isWhole ? labels.toReversed().join('').toLowerCase() : undefined
  }
  return parseIp(labels.toReversed().join('.'))?.toString('hex')
}

/** True if the labels are a proper prefix of an address, so that names exist below them. */
export function isReversedNet(labels: readonly string[], isV4: boolean): boolean {
  if (!isV4) return labels.length < 32 && labels.every((label) => /^[\da-f]$/i.test(label))
  return labels.length < 4 && labels.every((label) => /^\d{1,3}$/.test(label) && Number(label) < 256)
}
