/** Converts IP addresses between text and network bytes. */
import ipaddr from 'ipaddr.js'

const mappedPrefix = Buffer.from('00000000000000000000ffff', 'hex')

/** Dual-stack sockets report the IPv4 address 10.0.0.4 as `::ffff:10.0.0.4`. */
function unmapped<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  const isMapped = bytes.length === 16 && mappedPrefix.equals(bytes.subarray(0, 12))
  return isMapped ? (bytes.subarray(12) as Bytes) : bytes
}

/**
 * Returns 4 bytes for IPv4 in any notation, 16 for IPv6 with or without brackets, and undefined if the text is not an
 * address, for example a host name.
 */
export function parseIp(text: string): Buffer | undefined {
  const isBracketed = text.startsWith('[') && text.endsWith(']') && text.includes(':')
  const bytes = parseIpAsWritten(isBracketed ? text.slice(1, -1) : text)
  return bytes && unmapped(bytes)
}

/** The usual notation of an IP address, with its zone. Any other text is returned as it is. */
export function plainHost(text: string): string {
  const bytes = text.includes(':') ? parseIp(text) : undefined
  if (!bytes) return text
  const zone = bytes.length === 16 ? (/%[^\]]*/.exec(text)?.[0] ?? '') : ''
  return `${formatIp(bytes)}${zone}`
}

/** For networks and socket calls, where `::ffff:10.0.0.4` has 16 bytes. */
export function parseIpAsWritten(text: string): Buffer | undefined {
  return text.includes(':') ? parseIpv6(text.replace(/^([^%]*)%.*$/, '$1')) : parseIpv4(text)
}

/** The library takes ten times as long, and the gossip state that is sent to another member has thousands of addresses. */
function parseIpv4(text: string): Buffer | undefined {
  const bytes = Buffer.alloc(4)
  let [at, digits] = [0, 0]
  for (let place = 0; place < text.length; place++) {
    const digit = text.charCodeAt(place) - 48
    if (digit >= 0 && digit <= 9 && digits < 3) {
      const value = (bytes[at] as number) * 10 + digit
      if (value > 255) return undefined
      bytes[at] = value
      digits += 1
    } else if (text[place] === '.' && digits > 0 && at < 3) {
      at += 1
      digits = 0
    } else return undefined
  }
  return at === 3 && digits > 0 ? bytes : undefined
}

function parseIpv6(text: string): Buffer | undefined {
  // In a dotted ending, the library would accept hexadecimal numbers, and read `::10.0.0.4` as `::ffff:10.0.0.4`.
  const start = text.slice(0, text.lastIndexOf(':') + 1)
  const ending = parseIpv4(text.slice(start.length))?.toString('hex').replace(/^.{4}/, '$&:')
  const hex = ending ? start + ending : text
  if (hex.includes('.') || !ipaddr.IPv6.isValid(hex)) return undefined
  return Buffer.from(ipaddr.IPv6.parse(hex).toByteArray())
}

/** The shortest form, as in URLs. Returns undefined unless there are 4 or 16 bytes. */
export function formatIp(given: Uint8Array): string | undefined {
  const bytes = unmapped(given)
  if (bytes.length === 4) return bytes.join('.')
  return bytes.length === 16 ? new ipaddr.IPv6([...bytes]).toRFC5952String() : undefined
}
