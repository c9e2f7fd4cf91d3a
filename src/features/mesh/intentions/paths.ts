/**
 * Patterns for the other spellings of a path. Envoy resolves `.` and `..` before it checks a request, but applications
 * go further: they merge slashes, decode `%2F`, take `\` for `/`, or drop `;parameters`. These patterns let a deny cover
 * that, while allowed requests reach the application as they were sent.
 */

const slash = String.raw`(?:/|\\|%2[Ff]|%5[Cc])`
const dot = String.raw`(?:\.|%2[Ee])`
const parameters = '(?:;[^/]*)?'
const separator = `${parameters}${slash}(?:${dot}?${parameters}${slash})*`

/** Matches a `..` segment that Envoy did not recognize, so the path may lead anywhere. */
export const hiddenParent: string = `.*${slash}${dot}${dot}(?:(?:${slash}|;).*)?`

/** Matches a path that can be interpreted in more than one way. */
export const ambiguousPath: string = String.raw`.*(?://|\\|%2[Ff]|%5[Cc]|;).*`

export function spellingsOf(path: string, kind: 'exact' | 'prefix'): string {
  // Many applications treat a path with and without a trailing slash as the same.
  const stem = kind === 'exact' ? path.replace(/(?<=.)\/$/s, '') : path
  const pattern = stem.replace(/%[\dA-F]{2}|./gisu, (part) => {
    if (part === '/') return separator
    if (/^[\dA-Za-z]$/.test(part)) return part
    const escapes = part.length === 3 ? [part.slice(1)] : [...Buffer.from(part)].map(hex)
    const plain = part.length === 3 ? decoded(part) : part
    return `(?:${literal(plain)}|${escapes.map((digits) => `%${anyCase(digits)}`).join('')})`
  })
  return pattern + (kind === 'prefix' ? '.*' : `(?:${separator}${dot}?)?${parameters}`)
}

const literal = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')

const hex = (byte: number): string => byte.toString(16).padStart(2, '0')

const anyCase = (digits: string): string =>
  digits.replace(/[a-f]/gi, (digit) => `[${digit.toUpperCase()}${digit.toLowerCase()}]`)

/** Only printable ASCII can also appear unescaped in a path. */
function decoded(escape: string): string {
  const code = Number.parseInt(escape.slice(1), 16)
  return code > 0x20 && code < 0x7f ? String.fromCodePoint(code) : escape
}
