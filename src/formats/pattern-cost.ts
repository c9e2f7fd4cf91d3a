/**
 * Estimates the cost of compiling a regular expression, in `Budget` units. Length is a poor guide: `a{1000}` has a thousand instructions,
 * and `(?i)[B-𞤀]` folds the case of 125,000 characters.
 */

const units = {
  pattern: 50,
  character: 2,
  instruction: 1.5,
  /** Such as `\pL`: sorting its ranges once, and copying them for each repetition. */
  unicodeClass: 350,
  unicodeInstruction: 30,
  foldedCharacter: 0.05,
  /** The compiler merges the characters that may follow each choice of an anchored expression, from each other choice. */
  mergedRange: 0.01,
} as const

/** The number of ranges in the largest Unicode classes. */
const unicodeRanges = 700
const lastFoldedCodePoint = 0x1_e9_43
/** The parser rejects higher counts. */
const repetitionsMax = 1_000

const escape = String.raw`\\(?:[pPx]\{[^{}]*\}|[pP].|x..|[0-7]{1,3}|.)`
const member = String.raw`\[:\^?[a-z]+:\]|${escape}`
const tokens = new RegExp(
  String.raw`\\Q.*?(?:\\E|$)|${escape}|\[\^?\]?(?:${member}|[^\]])*\]?|\(\?[a-zA-Z-]*[:)]|\(\?P?<\w*>|\{\d+(?:,\d*)?\}|.`,
  'gsu',
)
const ranges = new RegExp(`(${member}|.)(?:-(${escape}|[^\\]]))?`, 'gsu')

/** The compiled size of a part of an expression. */
interface Size {
  readonly instructions: number
  /** The number of instructions that test a Unicode class. */
  readonly unicode: number
  readonly choices: number
}

const nothing: Size = { instructions: 0, unicode: 0, choices: 0 }
const character: Size = { ...nothing, instructions: 1 }
const choice: Size = { ...character, choices: 1 }

const plus = (a: Size, b: Size, times = 1): Size => ({
  instructions: a.instructions + b.instructions * times,
  unicode: a.unicode + b.unicode * times,
  choices: a.choices + b.choices * times,
})

/** Invalid expressions get some estimate too. */
export function patternCost(source: string): number {
  const parts: readonly string[] = source.match(tokens) ?? []
  const size = sizeOf(parts)
  const unicodeClasses = source.match(/\\[pP]/g)?.length ?? 0
  const folded = parts.some((part) => /^\(\?[a-zA-Z]*i/.test(part)) ? foldedIn(parts) : 0
  // Choices with a character in common end the merging.
  const distinct = new Set(source).size + (source.match(/\\[pPx0-7]/g)?.length ?? 0)
  const isAnchored = parts.includes('^') || parts.includes('\\A')
  const choices = isAnchored ? Math.min(size.choices, distinct) : 0
  return (
    units.pattern +
    units.character * source.length +
    units.instruction * size.instructions +
    units.unicodeClass * unicodeClasses +
    units.unicodeInstruction * size.unicode +
    units.foldedCharacter * folded +
    units.mergedRange * choices ** 2 * (distinct + unicodeRanges * Math.min(unicodeClasses, 4))
  )
}

function sizeOf(parts: readonly string[]): Size {
  const outer: Size[] = []
  /** `last` is what a repetition would apply to, and `before` the rest of its group. */
  let [before, last] = [nothing, nothing]
  for (const part of parts) {
    const [, min, comma, max] = /^\{(\d+)(?:(,)(\d*))?\}$/.exec(part) ?? []
    if (min !== undefined) {
      const times = Math.min(Math.max(1, Number(max || min)), repetitionsMax)
      const optional = comma ? Math.max(1, times - Number(min)) : 0
      last = plus(plus(nothing, last, times), choice, optional)
      // Nested repetitions beyond that are a syntax error too, and must not overflow here.
      if (last.instructions > Number.MAX_SAFE_INTEGER) return last
    } else if ('*+?'.includes(part)) last = plus(last, choice)
    else if (part === ')') [before, last] = [outer.pop() ?? nothing, plus(before, last)]
    else if (part.startsWith('(')) {
      // Flags alone, such as `(?i)`, open no group.
      if (part.endsWith(')')) continue
      outer.push(plus(before, last))
      ;[before, last] = [plus(nothing, character, part.endsWith(':') ? 0 : 2), nothing]
    } else [before, last] = [plus(before, last), atom(part)]
  }
  return outer.reduce((sum, each) => plus(sum, each), plus(before, last))
}

function atom(part: string): Size {
  if (part === '|') return choice
  if (part.startsWith('\\Q')) return { ...nothing, instructions: part.length }
  // A class of many characters takes as long to copy.
  return {
    ...character,
    unicode: /\\[pP]/.test(part) ? 1 : part.length > 50 ? part.length / unicodeRanges : 0,
  }
}

/** The number of characters in all ranges. */
function foldedIn(parts: readonly string[]): number {
  let sum = 0
  for (const part of parts.filter((each) => each.startsWith('[')))
    for (const [, from = '', to] of part.slice(1).matchAll(ranges))
      if (to) sum += Math.max(0, Math.min(codePointOf(to), lastFoldedCodePoint) - codePointOf(from))
  return sum
}

/** Other escapes stand for small code points, like their backslash. */
function codePointOf(text: string): number {
  return text.startsWith('\\x') ? parseInt(text.replace(/^\\x\{?/, ''), 16) || 0 : (text.codePointAt(0) ?? 0)
}
