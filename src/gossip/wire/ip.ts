/**
 * IP addresses in gossip messages. IPv4 always takes 4 bytes, even if it is mapped into IPv6, because peers compare the
 * bytes.
 */
import * as ip from '../../base/net/ip.ts'

const mappedPrefix = Buffer.from('00000000000000000000ffff', 'hex')

function unmapped(bytes: Uint8Array): Uint8Array {
  return bytes.length === 16 && mappedPrefix.equals(bytes.subarray(0, 12)) ? bytes.subarray(12) : bytes
}

/** Returns undefined unless there are 4 or 16 bytes. */
export function formatIp(bytes: Uint8Array): string | undefined {
  return ip.formatIp(unmapped(bytes))
}

/** Returns undefined if the text is not an IP address. */
export function parseIp(text: string): Buffer | undefined {
  const bytes = ip.parseIp(text)
  return bytes && (unmapped(bytes) as Buffer)
}
