/** Converts IP addresses between text and network bytes. */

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

/** Written by hand for speed: the gossip state sent to another member contains thousands of addresses. */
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
  const lastColon = text.lastIndexOf(':')
  const ipv4 = text.includes('.') ? parseIpv4(text.slice(lastColon + 1)) : undefined
  if (text.includes('.') && !ipv4) return undefined
  const hex = ipv4 ? `${text.slice(0, lastColon + 1)}${ipv4.toString('hex').replace(/^.{4}/, '$&:')}` : text
  const halves = hex.split('::')
  const [head = [], tail = []] = halves.map((half) => (half === '' ? [] : half.split(':')))
  const missing = 8 - head.length - tail.length
  if (halves.length > 2 || (halves.length === 2 ? missing < 1 : missing !== 0)) return undefined
  const groups = [...head, ...Array<string>(missing).fill('0'), ...tail]
  if (!groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return undefined
  return Buffer.from(groups.map((group) => group.padStart(4, '0')).join(''), 'hex')
}

/** The shortest form, as in URLs. Returns undefined unless there are 4 or 16 bytes. */
export function formatIp(given: Uint8Array): string | undefined {
  const bytes = unmapped(given)
  if (bytes.length === 4) return bytes.join('.')
  if (bytes.length !== 16) return undefined
  const groups = Array.from(
    { length: 8 },
    (_, at) => ((bytes[2 * at] as number) << 8) | (bytes[2 * at + 1] as number),
  )
  const zeros = longestZeroRun(groups)
  const hex = groups.map((group) => group.toString(16))
  if (zeros.length < 2) return hex.join(':')
  return `${hex.slice(0, zeros.start).join(':')}::${hex.slice(zeros.start + zeros.length).join(':')}`
}

function longestZeroRun(groups: readonly number[]): { start: number; length: number } {
  let best = { start: 0, length: 0 }
  for (let start = 0; start < groups.length; start++) {
    let end = start
    while (groups[end] === 0) end += 1
    if (end - start > best.length) best = { start, length: end - start }
  }
  return best
}
