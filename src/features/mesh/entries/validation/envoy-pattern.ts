/**
 * The differences between Envoy's regular expressions and Go's, which we can compile. Envoy treats the
 * pattern and the text as bytes, and supports fewer Unicode classes. Pure.
 */
import { checkPattern } from '../../../../formats/pattern.ts'

/** Each byte of the text's UTF-8 as one character. */
export const asBytes = (text: string): string => Buffer.from(text).toString('latin1')

const escapes = /\\(?:Q.*?(?:\\E|$)|x\{([\dA-Fa-f]+)\}|([0-7]{3})|[pP]\{\^?(\w+)\}|.)/gs

const category = /^(?:Any|C[cfos]?|L[lmotu]?|M[cen]?|N[dlo]?|P[cdefios]?|S[ckmo]?|Z[lps]?)$/

/** Scripts that RE2 lacks, most of them because they are newer than Unicode 15. */
const lackedScripts = new Set(
  `Beria_Erfe Garay Gurung_Khema Kirat_Rai Ol_Onal Sidetic Sunuwar Tai_Yo Todhri Tolong_Siki Tulu_Tigalari
  Unknown`.split(/\s+/),
)

function isScript(name: string): boolean {
  try {
    return !lackedScripts.has(name) && new RegExp(`\\p{Script=${name}}`, 'u').unicode
  } catch {
    return false
  }
}

const encodedRemedy = String.raw`match the percent-encoded form that clients send, such as (%[0-9A-F]{2})+`

/** Returns undefined if Envoy accepts the pattern. The check takes at most a few milliseconds. */
export function whyEnvoyRejects(pattern: string): string | undefined {
  const bytes = asBytes(pattern)
  const syntax = syntaxFault(pattern)
  if (syntax !== undefined) return `it is not a regular expression in the syntax of RE2: ${syntax}`
  for (const [escape, hex, octal, name] of pattern.matchAll(escapes)) {
    if (Number.parseInt(hex ?? '0', 16) > 0xff || Number.parseInt(octal ?? '0', 8) > 0xff)
      return `Envoy matches bytes, so ${escape} is out of range; ${encodedRemedy}`
    if (name !== undefined && !category.test(name) && !isScript(name))
      return `Envoy does not know the class ${escape}; list the characters, or use a general category such as \\pL`
  }
  if (bytes === pattern || syntaxFault(bytes) === undefined) return undefined
  return `Envoy reads it as bytes, and then it is invalid or too large; ${encodedRemedy}`
}

function syntaxFault(pattern: string): string | undefined {
  try {
    checkPattern(pattern)
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

/** For a pattern that Envoy accepts: why part of it would not match the intended characters. */
export function whyEnvoyMisreads(pattern: string): string | undefined {
  const isWide = (name: string | undefined): boolean =>
    name !== undefined && !category.test(name) && name !== 'Latin' && name !== 'Common'
  const [script] = [...pattern.matchAll(escapes)].find((match) => isWide(match[3])) ?? []
  if (script !== undefined) return `Envoy matches bytes, so ${script} matches nothing; ${encodedRemedy}`
  if (asBytes(pattern) === pattern) return undefined
  return `Envoy matches bytes, and not the characters outside ASCII; ${encodedRemedy}`
}
