import type { Budget } from '../../base/budget.ts'

/** Limits the error message, because finding each position takes time. */
const faultsMax = 20

/** The budget cost of each parsing step. It includes compilation, except for regular expressions. */
const units = { attempt: 0.15, character: 0.01, escape: 1 } as const

interface Fault {
  readonly at: number
  readonly text: string
}

/**
 * Reads text from left to right, with backtracking. It records the furthest position and what was expected there, which
 * produces the same error messages as Consul's parser generator.
 */
export class Scanner {
  at = 0
  readonly text: string
  readonly #budget: Budget
  /** The errors, keyed by position and text. */
  readonly #faults = new Map<string, Fault>()
  #furthest = 0
  /** What was expected at the furthest position: literal words and character classes. */
  #wanted: (string | { readonly shown: string })[] = []

  constructor(text: string, budget: Budget) {
    this.text = text
    this.#budget = budget
  }

  /** True if the text continues with this word, which is then consumed. */
  word(word: string): boolean {
    this.#budget.spend(units.attempt)
    if (!this.text.startsWith(word, this.at)) return this.#miss(word)
    this.at += word.length
    return true
  }

  /** Consumes what a sticky expression matches, which may be nothing. `shown` is the notation for the class in error messages. */
  some(fitting: RegExp, shown: string): string {
    const from = this.at
    fitting.lastIndex = from
    if (fitting.test(this.text)) this.at = fitting.lastIndex
    this.#budget.spend(units.attempt + units.character * (this.at - from))
    this.#miss({ shown })
    return this.text.slice(from, this.at)
  }

  /** For the content of a string, before it is unquoted. */
  spendOn(content: string): void {
    this.#budget.spend(units.character * content.length)
    for (let at = content.indexOf('\\'); at >= 0; at = content.indexOf('\\', at + 2))
      this.#budget.spend(units.escape)
  }

  space(): boolean {
    return this.some(/[ \t\r\n]*/y, '[ \\t\\r\\n]') !== ''
  }

  ended(): boolean {
    return this.at === this.text.length || this.#miss({ shown: 'EOF' })
  }

  /** Records an error that no alternative can resolve. `rule` is the grammar rule it was read as. */
  fault(rule: string, reason: string, at = this.at): void {
    const text = `rule "${rule}": ${reason}`
    if (this.#faults.size < faultsMax) this.#faults.set(`${at} ${text}`, { at, text })
  }

  get faulty(): boolean {
    return this.#faults.size > 0
  }

  /** Whether further parsing would leave the error message unchanged. */
  get hasAllFaults(): boolean {
    return this.#faults.size === faultsMax
  }

  /** The error message for an invalid expression. */
  errorMessage(): string {
    if (this.faulty)
      return [...this.#faults.values()].map(({ at, text }) => `${this.#place(at)}: ${text}`).join('\n')
    const all = new Set(
      this.#wanted.map((each) => (typeof each === 'string' ? JSON.stringify(each) : each.shown)),
    )
    const wanted = [...all].filter((each) => each !== 'EOF').toSorted()
    if (all.has('EOF')) wanted.push('EOF')
    const last = wanted.pop()
    const list = wanted.length === 0 ? last : `${wanted.join(', ')} or ${last}`
    return `${this.#place(this.#furthest)}: no match found, expected: ${list}`
  }

  #miss(wanted: string | { readonly shown: string }): false {
    if (this.at > this.#furthest) {
      this.#furthest = this.at
      this.#wanted = []
    }
    if (this.at === this.#furthest) this.#wanted.push(wanted)
    return false
  }

  /** Line, column in characters, and offset in bytes. A line end counts as column 0 of the next line. */
  #place(at: number): string {
    this.#budget.spend(units.character * 2 * at)
    const before = this.text.slice(0, at)
    const lines = `${before}${this.text[at] === '\n' ? '\n' : ' '}`.split('\n')
    return `${lines.length}:${Array.from(lines.at(-1) ?? '').length} (${Buffer.byteLength(before)})`
  }
}
