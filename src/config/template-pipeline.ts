/** Evaluates the expressions of address templates. Pure. */
import type { Interface } from './interfaces.ts'
import { fieldOf, invoke, type Value } from './template-functions.ts'

export interface Scope {
  readonly all: readonly Interface[]
  readonly dot: Value
  /** Inner scopes share the cells, so that they can assign to them. */
  readonly variables: Map<string, { value: Value }>
}

export const evaluate = (pipeline: string, scope: Scope): Value => new Action(pipeline, scope).run()

export function variable(name: string, { variables }: Scope): { value: Value } {
  const found = variables.get(name)
  if (found) return found
  throw new Error(`unknown variable ${name}; declare it with ${name} := VALUE`)
}

const token =
  /\s*(?:"((?:[^"\\]|\\.)*)"|([`'])(.*?)\2|([+-]?\d+)|(\w+)|([|()])|(\$\w*(?:\.\w+)*|(?:\.\w+)+|\.))/y

/** A pipeline in braces: each call receives the result of the previous one as its last argument. */
class Action {
  readonly #text: string
  readonly #scope: Scope
  #at = 0

  constructor(text: string, scope: Scope) {
    this.#text = text.trimEnd()
    this.#scope = scope
  }

  run(): Value {
    const value = this.#pipeline()
    if (this.#at < this.#text.length) this.#refuse()
    return value
  }

  #pipeline(): Value {
    let value = this.#call(undefined)
    while (this.#take('|')) value = this.#call(value)
    return value
  }

  #call(piped: Value | undefined): Value {
    const name = this.#next()
    if (!name) return this.#refuse()
    const [, , , , , word] = name
    if (word === undefined) return this.#operand(name)
    const args: Value[] = []
    while (this.#at < this.#text.length && !/^\s*[|)]/.test(this.#text.slice(this.#at))) {
      args.push(this.#operand(this.#next()))
    }
    if (piped !== undefined) args.push(piped)
    return invoke(word, args, this.#scope.all)
  }

  #operand(found: RegExpExecArray | undefined): Value {
    const [, quoted, , raw, number, word, mark, path] = found ?? []
    if (quoted !== undefined) return quoted.replaceAll(/\\(.)/g, '$1')
    if (raw !== undefined) return raw
    if (number !== undefined) return Number(number)
    if (word !== undefined) return invoke(word, [], this.#scope.all)
    if (path !== undefined) return this.#read(path)
    if (mark !== '(') return this.#refuse()
    const value = this.#pipeline()
    return this.#take(')') ? value : this.#refuse()
  }

  #read(path: string): Value {
    const [name, ...fields] = path.split('.')
    return fields.filter(Boolean).reduce(fieldOf, name ? variable(name, this.#scope).value : this.#scope.dot)
  }

  #next(): RegExpExecArray | undefined {
    token.lastIndex = this.#at
    const found = token.exec(this.#text) ?? undefined
    if (found) this.#at = token.lastIndex
    return found
  }

  #take(mark: string): boolean {
    const before = this.#at
    if (this.#next()?.[6] === mark) return true
    this.#at = before
    return false
  }

  #refuse(): never {
    throw new Error(`{{${this.#text} }} cannot be read after ${this.#at} characters`)
  }
}
