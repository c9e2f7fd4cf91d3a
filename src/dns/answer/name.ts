/** Names in wire format: each label follows its length, and an empty label ends the name. */

/** A larger length byte is either a pointer or invalid. */
export const labelBytesMax = 63
export const nameBytesMax = 255
/** The question always follows the header. */
export const questionAt = 12

/** Converts text to a string with one character per byte, so that labels can be compared as strings. */
function byteString(text: string): string {
  // oxlint-disable-next-line no-control-regex
  return /^[\0-\x7F]*$/.test(text) ? text : Buffer.from(text).toString('latin1')
}

/** Converts a label back to text. */
export function labelText(bytes: string): string {
  // oxlint-disable-next-line no-control-regex
  return /^[\0-\x7F]*$/.test(bytes) ? bytes : Buffer.from(bytes, 'latin1').toString()
}

/** Only ASCII letters are converted. Other bytes are parts of characters. */
export function inLowerCase(bytes: string): string {
  return /[\xC0-\xDE]/.test(bytes)
    ? bytes.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())
    : bytes.toLowerCase()
}

/** Splits a valid name, given without its final empty label. */
export function splitName(wire: string): string[] {
  const labels: string[] = []
  for (let at = 0; at < wire.length; at += 1 + wire.charCodeAt(at)) {
    labels.push(wire.slice(at + 1, at + 1 + wire.charCodeAt(at)))
  }
  return labels
}

/**
 * Encodes a name such as `web.service.consul`. If the labels of the query are given, a common ending is
 * replaced by a pointer into the query. Returns undefined if the name is not valid in DNS.
 */
export function encodeName(name: string, question?: readonly string[]): Buffer | undefined {
  const labels = byteString(name).split('.')
  if (labels.at(-1) === '') labels.pop()
  return encodeLabels(labels, question)
}

/** Like `encodeName`, for labels in wire format. */
export function encodeLabels(labels: readonly string[], question?: readonly string[]): Buffer | undefined {
  const bytes = labels.reduce((sum, label) => sum + 1 + label.length, 1)
  if (bytes > nameBytesMax || labels.some((label) => label === '' || label.length > labelBytesMax))
    return undefined
  const shared = question ? sharedLabels(labels, question) : 0
  const own = labels.slice(0, labels.length - shared)
  const start = own.map((label) => String.fromCharCode(label.length) + label).join('')
  if (shared === 0) return Buffer.from(`${start}\0`, 'latin1')
  const skipped = (question ?? []).slice(0, -shared)
  const at = skipped.reduce((sum, label) => sum + 1 + label.length, questionAt)
  return Buffer.from(start + String.fromCharCode(0xc0 | (at >> 8), at & 0xff), 'latin1')
}

/** Whether the text can be the name of a host. URLs, ports and names that end with a number are excluded. */
export function isHostName(text: string): boolean {
  return /^[\p{L}\p{M}\p{N}_-]+(?:\.[\p{L}\p{M}\p{N}_-]+)*\.?$/u.test(text) && !/(?:^|\.)\d+\.?$/.test(text)
}

/** Number of equal labels at the end, ignoring case. */
function sharedLabels(a: readonly string[], b: readonly string[]): number {
  const most = Math.min(a.length, b.length)
  for (let count = 0; count < most; count++) {
    if (a[a.length - 1 - count]?.toLowerCase() !== b[b.length - 1 - count]?.toLowerCase()) return count
  }
  return most
}

/** Returns the position after the name at `at`, or -1 if it is malformed. Pointers are not followed. */
export function skipName(packet: Buffer, at: number): number {
  for (let next = at; next < packet.length;) {
    const length = packet[next] as number
    if (length === 0) return next + 1
    if (length >= 0xc0) return next + 2 <= packet.length ? next + 2 : -1
    if (length > labelBytesMax) return -1
    next += 1 + length
  }
  return -1
}

/**
 * Returns the position after a name without pointers, or -1. Nothing precedes
 * the question that a pointer could refer to.
 */
export function endOfWholeName(packet: Buffer, at: number): number {
  const last = Math.min(packet.length, at + nameBytesMax)
  for (let next = at; next < last;) {
    const length = packet[next] as number
    if (length === 0) return next + 1
    if (length > labelBytesMax) return -1
    next += 1 + length
  }
  return -1
}
