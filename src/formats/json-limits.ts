/**
 * Checks the shape of JSON before it is parsed. Three bytes of text become an object of sixty, and readers make several
 * more of each, so the size of a body alone does not bound its memory.
 */

export const jsonLimits = {
  depth: 128,
  listItems: 16_384,
  objectMembers: 4_096,
  /** The total number of array items and object members. */
  values: 262_144,
  /** A lower limit for requests that need no permissions, whose legitimate bodies have only a few fields. */
  fewValues: 8_192,
  /** Converting long integers takes more than linear time. */
  numberDigits: 512,
} as const

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const colon = 0x3a
const listStart = 0x5b
const listEnd = 0x5d
const objectStart = 0x7b
const objectEnd = 0x7d
const zero = 0x30
const nine = 0x39

/** A list or an object whose end was not reached yet. */
interface Container {
  readonly isList: boolean
  commas: number
  /** Position of the name of the current member, without quotes. */
  nameStart: number
  nameEnd: number
}

/**
 * Returns which limit the first value of the text exceeds, or undefined. Invalid JSON is left to the parser, which stops at
 * the first error.
 */
export function jsonExcess(json: Buffer, valuesMax: number = jsonLimits.values): string | undefined {
  const open: Container[] = []
  let inner: Container | undefined
  let [values, digits, stringStart, stringEnd] = [0, 0, 0, 0]
  for (let at = 0; at < json.length; at++) {
    const byte = json[at] as number
    digits = byte >= zero && byte <= nine ? digits + 1 : 0
    if (byte === quote) {
      stringStart = at + 1
      at = stringEnd = endOfString(json, stringStart)
    } else if (byte === colon && inner) {
      inner.nameStart = stringStart
      inner.nameEnd = stringEnd
    } else if (byte === comma && inner) {
      const max = inner.isList ? jsonLimits.listItems : jsonLimits.objectMembers
      if (++inner.commas >= max) return `${pathOf(json, open.slice(0, -1))} has more than ${max} entries`
      values += 1
    } else if (byte === listStart || byte === objectStart) {
      inner = { isList: byte === listStart, commas: 0, nameStart: 0, nameEnd: 0 }
      if (open.push(inner) > jsonLimits.depth) {
        return `exceeded max depth: ${pathOf(json, open.slice(0, 3))} is nested more than ${jsonLimits.depth} levels deep`
      }
      values += 1
    } else if (byte === listEnd || byte === objectEnd) {
      open.pop()
      inner = open.at(-1)
      if (!inner) return undefined
    } else if (digits > jsonLimits.numberDigits) {
      return `${pathOf(json, open)} has more than ${jsonLimits.numberDigits} digits`
    }
    if (values > valuesMax) return `the JSON has more than ${valuesMax} values`
  }
  return undefined
}

/** The position of the closing quote, or the end of the text. */
function endOfString(json: Buffer, start: number): number {
  let at = start
  while (at < json.length && json[at] !== quote) at += json[at] === backslash ? 2 : 1
  return at
}

const shownBytesMax = 64

/** Such as `Checks[2].Definition`. */
function pathOf(json: Buffer, containers: readonly Container[]): string {
  const steps = containers.map(({ isList, commas, nameStart, nameEnd }) =>
    isList
      ? `[${commas}]`
      : `.${json.toString('utf8', nameStart, Math.min(nameEnd, nameStart + shownBytesMax))}`,
  )
  return steps.join('').replace(/^\./, '') || 'the JSON'
}
