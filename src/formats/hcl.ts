/**
 * Parses version 1 of HCL, like Consul: `key = value`, blocks, comments, heredocs. Pure. The result has the
 * form of parsed JSON. A block is an object, and repeated blocks are a list of objects.
 */

import { placeAt } from './text.ts'
import type { Member, ObjectBuilder } from './members.ts'

type HclObject = Readonly<Record<string, unknown>>

interface HclRules {
  /** Reject a second `name = value` with the same name. Blocks can always be repeated. */
  readonly refusesRepeats?: boolean
  /** Reject a comment that hides further lines, because only LF ends it and they end with a bare CR. */
  readonly refusesHiddenLines?: boolean
}

/** Throws a `SyntaxError` for invalid HCL, which starts with the position, as in `At 3:7: …`. */
export function parseHcl(text: string, rules: HclRules = {}): HclObject {
  return buildHcl(text, joinMembers, rules) as HclObject
}

/** Like `parseHcl`, but `build` constructs the value of each block. */
export function buildHcl(text: string, build: ObjectBuilder, rules: HclRules = {}): unknown {
  return new Parser(text.replaceAll('\r\n', '\n'), build, rules).parse()
}

/** More than any configuration needs, and few enough for the stack. */
const depthMax = 100

const blank = /[ \t\r\n]+|#[^\n]*|\/\/[^\n]*|\/\*[^]*?\*\//y
const name = /[\p{L}_][\p{L}\p{Nd}_.-]*/uy
const number = /-?(?:0x[\da-f]+|\d+(?:\.\d*)?(?:e[+-]?\d+)?|\.\d+(?:e[+-]?\d+)?)/iy
const plain = /[^"\\\n$]+/y
const escape = /\\(?:([abfnrtv\\"])|([4-7][0-7]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8}))/y
const byteEscapes = /(?:\\(?:[0-3][0-7]{2}|x[\da-fA-F]{2}))+/y
const heredoc = /<<(-?)([\p{L}\p{Nd}_]+)\n/uy

const escaped: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}

/** As in Go, the escapes are the bytes of UTF-8. A string cannot hold other bytes, so those count as Latin-1. */
function textOfBytes(escapes: string): string {
  const byteOf = (digits: string): number => Number(digits.startsWith('x') ? `0${digits}` : `0o${digits}`)
  const bytes = Buffer.from(escapes.split('\\').slice(1).map(byteOf))
  const text = bytes.toString()
  return bytes.equals(Buffer.from(text)) ? text : bytes.toString('latin1')
}

class Parser {
  readonly #text: string
  readonly #build: ObjectBuilder
  readonly #rules: HclRules
  #at = 0
  #depth = 0

  constructor(text: string, build: ObjectBuilder, rules: HclRules) {
    this.#build = build
    this.#text = text
    this.#rules = rules
  }

  parse(): unknown {
    return this.#entries(undefined)
  }

  /** Parses entries up to `end`, or to the end of the text. */
  #entries(end: '}' | undefined): unknown {
    const members: Member[] = []
    const names = new Set<string>()
    for (;;) {
      this.#skipBlanks()
      if (end === undefined ? this.#at === this.#text.length : this.#take('}')) {
        return this.#build(members)
      }
      const start = this.#at
      const [key, ...labels] = this.#keys() as [string, ...string[]]
      const isArgument = this.#text[this.#at - 1] === '='
      const value = labels.reduceRight<unknown>(
        (inner, label) => this.#build([[label, inner]]),
        this.#value(),
      )
      if (names.has(key) && isArgument && this.#rules.refusesRepeats) {
        this.#at = start
        this.#fail(`the argument ${JSON.stringify(key)} was set before; each can only be set once`)
      }
      names.add(key)
      members.push([key, value])
      this.#skipBlanks()
      this.#take(',')
    }
  }

  /** Parses the name of a value, or of a block with its labels. Stops before the value. */
  #keys(): string[] {
    const keys: string[] = []
    for (;;) {
      this.#skipBlanks()
      const here = this.#text[this.#at]
      if (here === '{' && keys.length > 0) return keys
      if (here === '=' && keys.length === 1) {
        this.#at++
        return keys
      }
      const key = here === '"' ? this.#quoted() : this.#match(name)?.[0]
      if (key === undefined) this.#refuse(['a name', '= or {'][keys.length] ?? '{')
      keys.push(key)
    }
  }

  #value(): unknown {
    this.#skipBlanks()
    const here = this.#text[this.#at]
    if (here === '{' || here === '[') return this.#nested(here)
    if (here === '"') return this.#quoted()
    if (here === '<') return this.#heredoc()
    const word = this.#match(name)?.[0]
    if (word === 'true' || word === 'false') return word === 'true'
    if (word !== undefined) {
      this.#at -= word.length
      this.#refuse('a value; put strings in quotes')
    }
    return this.#number()
  }

  #nested(opening: string): unknown {
    if (++this.#depth > depthMax) this.#fail(`this is nested more than ${depthMax} levels deep`)
    this.#at++
    const value = opening === '{' ? this.#entries('}') : this.#list()
    this.#depth--
    return value
  }

  #list(): unknown[] {
    const list: unknown[] = []
    for (;;) {
      this.#skipBlanks()
      if (this.#take(']')) return list
      if (this.#take(',')) continue
      list.push(this.#value())
      this.#skipBlanks()
      if (this.#text[this.#at] !== ']' && !this.#take(',')) this.#refuse(', or ]')
    }
  }

  #number(): number {
    const text = this.#match(number)?.[0]
    if (text === undefined) this.#refuse('a value')
    const unit = this.#match(name)?.[0]
    if (unit !== undefined) {
      this.#at -= text.length + unit.length
      this.#fail('put quotes around a number with a unit, such as "10s"')
    }
    // Octal, as in C and Go, for file modes.
    if (/^-?0[0-7]+$/.test(text)) return Number.parseInt(text, 8)
    return text.startsWith('-') ? -Number(text.slice(1)) : Number(text)
  }

  #quoted(): string {
    const opening = this.#at++
    let value = ''
    for (;;) {
      value += this.#match(plain)?.[0] ?? ''
      const here = this.#text[this.#at]
      if (here === '"') {
        this.#at++
        return value
      }
      if (here === undefined || here === '\n') {
        this.#at = opening
        this.#fail('the closing quote is missing')
      }
      value += here === '\\' ? this.#escape() : this.#dollar()
    }
  }

  #escape(): string {
    const bytes = this.#match(byteEscapes)
    if (bytes) return textOfBytes(bytes[0])
    const match = this.#match(escape)
    if (!match) this.#fail('unknown escape; a backslash itself is written \\\\')
    const [, letter, octal, ...hex] = match
    if (letter !== undefined) return escaped[letter] ?? letter
    const code = octal === undefined ? Number.parseInt(hex.join(''), 16) : Number.parseInt(octal, 8)
    if (code > 0x10ffff) this.#fail('this is not a Unicode character')
    return String.fromCodePoint(code)
  }

  /** `${…}` is evaluated later. Quotes and backslashes have no special meaning in it. */
  #dollar(): string {
    const from = this.#at++
    if (this.#text[this.#at] !== '{') return '$'
    let open = 0
    do {
      const here = this.#text[this.#at++]
      if (here === '{') open++
      else if (here === '}') open--
      else if (here === undefined) {
        this.#at = from
        this.#fail('the } after ${ is missing')
      }
    } while (open > 0)
    return this.#text.slice(from, this.#at)
  }

  #heredoc(): string {
    const from = this.#at
    const match = this.#match(heredoc)
    if (!match) this.#fail('a multi-line string starts with <<NAME at the end of a line')
    const [, dash, marker] = match
    const end = new RegExp(`^([ \\t]*)${marker}$`, 'mu')
    const body = this.#text.slice(this.#at)
    const last = end.exec(body)
    if (!last) {
      this.#at = from
      this.#fail(`the line ${marker} that ends this string is missing`)
    }
    this.#at += last.index + last[0].length
    const lines = body.slice(0, last.index)
    const indent = last[1] as string
    if (!dash) return lines + indent
    const isIndented = lines
      .split('\n')
      .every((line, at, all) => at === all.length - 1 || line.startsWith(indent))
    return isIndented ? lines.replaceAll(new RegExp(`^${indent}`, 'gm'), '') : lines
  }

  #skipBlanks(): void {
    for (let found; (found = this.#match(blank));) {
      if (!this.#rules.refusesHiddenLines || !hidesLines(found[0])) continue
      this.#at = found.index
      this.#fail(
        'this comment hides the lines after it, because a bare CR does not end it; use LF or CRLF line ends',
      )
    }
    if (this.#text.startsWith('/*', this.#at)) this.#fail('the end of this comment is missing')
  }

  #take(mark: string): boolean {
    if (this.#text[this.#at] !== mark) return false
    this.#at++
    return true
  }

  #match(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#at
    const match = pattern.exec(this.#text) ?? undefined
    if (match) this.#at += match[0].length
    return match
  }

  /** The error quotes no words from the input, because any of them may be an unquoted secret. */
  #refuse(wanted: string): never {
    const rest = this.#text.slice(this.#at, this.#at + 2)
    const [mark] = /^[^\p{L}\p{Nd}]/u.exec(rest) ?? []
    const got = rest === '' ? ', got the end of the text' : mark ? `, got ${JSON.stringify(mark)}` : ''
    this.#fail(`expected ${wanted}${got}`)
  }

  #fail(reason: string): never {
    throw new SyntaxError(`${placeAt(this.#text, this.#at)}: ${reason}`)
  }
}

function hidesLines(skipped: string): boolean {
  const isComment = (line: string): boolean => /^\s*(?:#|\/\/)/.test(line)
  return isComment(skipped) && skipped.split('\r').some((line) => line.trim() !== '' && !isComment(line))
}

function joinMembers(members: readonly Member[]): HclObject {
  const byName = Map.groupBy(members, ([key]) => key)
  return Object.fromEntries([...byName].map(([key, same]) => [key, join(same.map(([, value]) => value))]))
}

/**
 * Combines the values of a repeated name: lists and blocks are joined, and
 * any other value replaces the previous ones.
 */
function join(values: readonly unknown[]): unknown {
  const isSingle = (value: unknown): boolean => typeof value !== 'object' || value === null
  const added = values.slice(values.findLastIndex(isSingle) + 1)
  return added.length > 1 ? added.flat() : values.at(-1)
}
