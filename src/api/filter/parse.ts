import { unlimited, type Budget } from '../../base/budget.ts'
import type { Expression, Operator } from './expression.ts'
import { unquote } from './go-string.ts'
import { Scanner } from './scanner.ts'

/** Deeper nesting would overflow the stack. */
const depthMax = 200

type Spelling = readonly [Operator, ...(readonly string[])]

const symbols: readonly Spelling[] = [
  ['Equal', '=='],
  ['Not Equal', '!='],
]
const orderings: readonly Spelling[] = [
  ['At Most', '<='],
  ['At Least', '>='],
  ['Less', '<'],
  ['Greater', '>'],
]
const words: readonly Spelling[] = [
  ['In', 'contains'],
  ['Not In', 'not', 'contains'],
  ['Matches', 'matches'],
  ['Not Matches', 'not', 'matches'],
]
const endings: readonly Spelling[] = [
  ['Is Empty', 'is', 'empty'],
  ['Is Not Empty', 'is', 'not', 'empty'],
]
const reversed: readonly Spelling[] = [
  ['In', 'in'],
  ['Not In', 'not', 'in'],
]

export class SyntaxFault extends Error {}

/** Throws a `SyntaxFault` with the position of the error, or `limits.too-costly`. */
export function parse(text: string, budget: Budget = unlimited, { canOrder = false } = {}): Expression {
  const scanner = new Scanner(text, budget)
  const found = new Parser(scanner, canOrder ? [...symbols, ...orderings] : symbols).whole()
  if (!found || scanner.faulty) throw new SyntaxFault(scanner.errorMessage())
  return found
}

/**
 * One method per grammar rule. Each returns undefined if the rule does not match, and then leaves the scanner
 * unchanged.
 */
class Parser {
  readonly #scanner: Scanner
  readonly #symbols: readonly Spelling[]
  #depth = 0

  constructor(scanner: Scanner, known: readonly Spelling[]) {
    this.#symbols = known
    this.#scanner = scanner
  }

  whole(): Expression | undefined {
    this.#scanner.space()
    const found = this.#or()
    if (!found) return undefined
    this.#scanner.space()
    return this.#scanner.ended() ? found : undefined
  }

  #or(): Expression | undefined {
    return this.#joined('or', () => this.#joined('and', () => this.#not()))
  }

  #joined(kind: 'and' | 'or', part: () => Expression | undefined): Expression | undefined {
    const first = part()
    if (!first) return undefined
    const parts = [first]
    for (;;) {
      const next = this.#attempt(() => (this.#words([kind], true) ? part() : undefined))
      if (!next || this.#scanner.hasAllFaults) return parts.length === 1 ? first : { kind, parts }
      parts.push(next)
    }
  }

  #not(): Expression | undefined {
    const part = this.#attempt(() =>
      this.#scanner.word('not') && this.#scanner.space() ? this.#deeper(() => this.#not()) : undefined,
    )
    return part ? { kind: 'not', part } : (this.#attempt(() => this.#group()) ?? this.#comparison())
  }

  #group(): Expression | undefined {
    const scanner = this.#scanner
    if (!scanner.word('(')) return undefined
    scanner.space()
    const inner = this.#deeper(() => this.#or())
    if (!inner) return undefined
    scanner.space()
    if (scanner.word(')')) return inner
    scanner.fault('grouping', 'Unmatched parentheses')
    return undefined
  }

  #deeper(part: () => Expression | undefined): Expression | undefined {
    if (this.#depth === depthMax) {
      this.#scanner.fault('grouping', `nested more than ${depthMax} levels deep`)
      return undefined
    }
    this.#depth++
    const found = part()
    this.#depth--
    return found
  }

  #comparison(): Expression | undefined {
    return (
      this.#attempt(() => this.#selectorFirst()) ??
      this.#attempt(() => {
        const value = this.#value()
        const operator = value === undefined ? undefined : this.#spelled(reversed, true)
        if (!operator) return undefined
        const selector = this.#selector()
        if (selector) return { kind: 'comparison', selector, operator, value }
        this.#scanner.fault('match', 'Invalid selector')
        return undefined
      })
    )
  }

  #selectorFirst(): Expression | undefined {
    const selector = this.#selector()
    if (!selector) return undefined
    const compared = this.#attempt(() => {
      const operator = this.#symbol() ?? this.#spelled(words, true)
      const value = operator && this.#value()
      return value === undefined ? undefined : ({ operator, value } as const)
    })
    const operator = compared ? compared.operator : this.#spelled(endings, false)
    return operator && { kind: 'comparison', selector, operator, value: compared?.value }
  }

  #symbol(): Operator | undefined {
    const scanner = this.#scanner
    for (const [operator, symbol = ''] of this.#symbols) {
      const found = this.#attempt(() => {
        scanner.space()
        return scanner.word(symbol) || undefined
      })
      if (!found) continue
      scanner.space()
      return operator
    }
    return undefined
  }

  /** `open`: a space and another token must follow. */
  #spelled(spellings: readonly Spelling[], open: boolean): Operator | undefined {
    const found = spellings.find(([, ...spelling]) =>
      this.#attempt(() => this.#words(spelling, open) || undefined),
    )
    return found?.[0]
  }

  #words(spelling: readonly string[], open: boolean): boolean {
    const scanner = this.#scanner
    return spelling.every((word) => scanner.space() && scanner.word(word)) && (!open || scanner.space())
  }

  #selector(): readonly string[] | undefined {
    const first = this.#identifier()
    if (first === undefined) return undefined
    const path = [first]
    for (;;) {
      const next =
        this.#attempt(() => (this.#scanner.word('.') ? this.#identifier() : undefined)) ??
        this.#attempt(() => this.#index())
      if (next === undefined) return path
      path.push(next)
    }
  }

  #identifier(): string | undefined {
    const { text, at } = this.#scanner
    if (!/[a-z]/i.test(text.charAt(at))) {
      this.#scanner.some(/[a-z]*/iy, '[a-zA-Z]')
      return undefined
    }
    return this.#scanner.some(/\w*/y, '[a-zA-Z0-9_]')
  }

  #index(): string | undefined {
    const scanner = this.#scanner
    if (!scanner.word('[')) return undefined
    scanner.space()
    const key = this.#string()
    if (key === undefined) {
      scanner.fault('index', 'Invalid index')
      return undefined
    }
    scanner.space()
    if (scanner.word(']')) return key
    scanner.fault('index', 'Unclosed index expression')
    return undefined
  }

  #value(): string | undefined {
    return this.#selector()?.join('.') ?? this.#attempt(() => this.#number()) ?? this.#string()
  }

  #number(): string | undefined {
    const scanner = this.#scanner
    const from = scanner.at
    scanner.word('-')
    if (!scanner.word('0')) {
      if (!/[1-9]/.test(scanner.text.charAt(scanner.at))) {
        scanner.some(/[1-9]*/y, '[1-9]')
        return undefined
      }
      scanner.some(/\d*/y, '[0-9]')
    }
    this.#attempt(() => (scanner.word('.') && scanner.some(/\d*/y, '[0-9]')) || undefined)
    if (/^[ \t\r\n)]?$/.test(scanner.text.charAt(scanner.at))) return scanner.text.slice(from, scanner.at)
    scanner.fault('number', 'Invalid number literal')
    return undefined
  }

  #string(): string | undefined {
    const scanner = this.#scanner
    const from = scanner.at
    const quote = ['`', '"'].find((each) => scanner.word(each))
    if (quote === undefined) return undefined
    const end = scanner.text.indexOf(quote, scanner.at)
    if (end < 0) {
      scanner.fault('string', 'Unterminated string literal', scanner.text.length)
      scanner.at = from
      return undefined
    }
    const content = scanner.text.slice(from + 1, end)
    scanner.spendOn(content)
    const meant = quote === '`' ? content.replaceAll('\r', '') : unquote(content)
    if (meant === undefined) scanner.fault('string', 'invalid syntax', from)
    scanner.at = end + 1
    return meant ?? ''
  }

  /** Restores the scanner if the part does not match. */
  #attempt<T>(part: () => T | undefined): T | undefined {
    const { at } = this.#scanner
    const found = part()
    if (found === undefined) this.#scanner.at = at
    return found
  }
}
