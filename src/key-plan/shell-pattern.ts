/**
 * Patterns whose segments mean what they mean in bash. Any other syntax is refused.
 *
 * Libraries have their own dialects, and never refuse a pattern. picomatch reads `[!t]` as its opposite,
 * `{1..12}` as a set of characters and `(prod)` as a group, so `-prune` deleted keys that were excluded.
 */

/** The message is the remedy. */
export class PatternError extends Error {}

const alternativesMax = 1_000
const tooMany = `its braces give more than ${alternativesMax} names; use * instead`

/** Matches whole paths. `withoutExtension` matches them as they are named after `-strip-extension`. */
export function shellPattern(pattern: string, withoutExtension = false): (path: string) => boolean {
  const sources = expandBraces(pattern).flatMap((alternative) => {
    const segments = normalized(alternative).split('/').map(tokensOf)
    const last = segments.at(-1) as string[]
    if (withoutExtension) {
      const dot = last.lastIndexOf('.')
      if (dot > 0) last.length = dot
      // Without its extension, `*.md` would match every key.
      if (last.every(isStars)) return []
    }
    return segments.map(segmentSource).join('')
  })
  const expression = new RegExp(`^(?:${sources.join('|')})$`, 'u')
  return (path) => path !== '' && expression.test(`/${path}`)
}

/** Drops a final slash and repeated `**`. A whole pattern such as `**.md` also reaches into folders. */
const normalized = (pattern: string): string =>
  pattern
    .replace(/\/$/, '')
    .replaceAll(/(?<=^|\/)\*\*(?:\/\*\*)+(?=$|\/)/g, '**')
    .replace(/^\*\*(?=(?:\.\w+)+$)/, '**/*')

function expandBraces(pattern: string): string[] {
  const group = firstGroup(pattern)
  if (!group) return [pattern]
  const { before, parts, after } = group
  const middles = parts.length > 1 ? parts.flatMap(expandBraces) : sequenceOf(parts.join(''))
  const ends = expandBraces(after)
  if (middles.length * ends.length > alternativesMax) throw new PatternError(tooMany)
  return middles.flatMap((middle) => ends.map((end) => before + middle + end))
}

/** The parts between the commas of the first pair of braces. */
function firstGroup(pattern: string): { before: string; parts: string[]; after: string } | undefined {
  const parts: string[] = []
  let [depth, start, from] = [0, 0, 0]
  for (const { 0: mark, index } of pattern.matchAll(/\\.|[{},]/gs)) {
    if (mark === '{' && depth++ === 0) [start, from] = [index, index + 1]
    if (depth === 1 && (mark === ',' || mark === '}')) {
      parts.push(pattern.slice(from, index))
      from = index + 1
    }
    if (mark === '}' && --depth <= 0) break
  }
  if (depth !== 0) throw new PatternError('pair its braces, or write \\{ and \\} for those in a name')
  return parts.length > 0 ? { before: pattern.slice(0, start), parts, after: pattern.slice(from) } : undefined
}

/** For braces without a comma. */
function sequenceOf(text: string): string[] {
  if (!/\.\.|\{/.test(text)) return [`{${text}}`]
  if (/^(?:[a-z]\.\.[a-z]|[A-Z]\.\.[A-Z])$/.test(text))
    return between(text.charCodeAt(0), text.charCodeAt(3)).map((code) => String.fromCharCode(code))
  const [, first, last] = /^(\d{1,9})\.\.(\d{1,9})$/.exec(text) ?? []
  if (!first || !last) throw new PatternError('write braces as {a,b}, {1..12} or {a..f}')
  const width = /(?:^|\.)0\d/.test(text) ? Math.max(first.length, last.length) : 0
  return between(Number(first), Number(last)).map((number) => String(number).padStart(width, '0'))
}

function between(first: number, last: number): number[] {
  const length = Math.abs(last - first) + 1
  if (length > alternativesMax) throw new PatternError(tooMany)
  return Array.from({ length }, (_, at) => Math.min(first, last) + at)
}

/** An escaped character, a set in brackets, the start of an extended pattern, stars, or one character. */
const tokenSyntax =
  /\\[^\p{L}\d]|\[(?:[!^]|(?![!^]))(?:\[:\w+:\]|.)(?:\[:\w+:\]|[^\]])*\]|(?:\*+|[?+@!])\(|\*+|./gsu

const remedies: ReadonlyMap<string, string> = new Map([
  ['\\', 'separate folders with /, and put \\ only before punctuation'],
  ['[', 'close its bracket, or write \\[ for one in a name'],
  ['|', 'write alternatives as {a,b}, or \\| for a bar in a name'],
  [',', 'repeat the flag for each pattern, or write [,] for a comma in a name'],
])

function tokensOf(segment: string): string[] {
  const tokens = [...(segment.match(tokenSyntax) ?? [])]
  for (const token of tokens) {
    if (remedies.has(token)) throw new PatternError(remedies.get(token))
    if (/^[^\\]+\($/.test(token))
      throw new PatternError('write alternatives as {a,b}, or \\( for a parenthesis in a name')
  }
  return tokens
}

const isStars = (token: string): boolean => token.startsWith('*')

function segmentSource(tokens: readonly string[], at: number, all: readonly (readonly string[])[]): string {
  const text = tokens.join('')
  // After a star, a final `**` stands for the contents of folders. Otherwise it would also match every file.
  const needsContents = at === all.length - 1 && all[at - 1]?.at(-1) === '*'
  if (text === '**') return `(?:/[^/]*)${needsContents ? '+' : '*'}`
  // A star covers the empty segment of `a//b`, but `a/*` does not match the folder's own key, `a/`.
  if (text === '*') return '/(?!$)[^/]*(?:/$)?'
  // A name that was copied from a plan, such as `hosts[0]`, must protect that key.
  const itself = text.includes('[') ? `|${RegExp.escape(text)}` : ''
  return `/(?:${tokens.map(tokenSource).join('')}${itself})`
}

function tokenSource(token: string): string {
  if (isStars(token)) return '[^/]*'
  if (token === '?') return '[^/]'
  if (!token.startsWith('[')) return RegExp.escape(token.replace(/^\\/, ''))
  const isNegated = /^\[[!^]/.test(token)
  const members = token.slice(isNegated ? 2 : 1, -1).replaceAll(/\[:\w+:\]|.-.|./gsu, memberSource)
  return `(?!/)[${isNegated ? '^' : ''}${members}]`
}

const classes: ReadonlyMap<string, string> = new Map([
  ['[:digit:]', '\\d'],
  ['[:alpha:]', '\\p{Alphabetic}'],
  ['[:alnum:]', '\\p{Alphabetic}\\d'],
  ['[:lower:]', '\\p{Lowercase}'],
  ['[:upper:]', '\\p{Uppercase}'],
])

/** One character, range or class of a set. */
function memberSource(member: string): string {
  const named = classes.get(member)
  if (named) return named
  const [first = '', , last = first] = member
  const isDescending = (first.codePointAt(0) as number) > (last.codePointAt(0) as number)
  if (isDescending || /[[\\]/.test(member))
    throw new PatternError(
      `within brackets, write ascending ranges, characters other than [ and \\, or ${[...classes.keys()].join(', ')}`,
    )
  return `${RegExp.escape(first)}-${RegExp.escape(last)}`
}
