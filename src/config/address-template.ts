/**
 * Evaluates templates such as `{{ GetPrivateIP }}` or `{{ GetAllInterfaces | include "name" "^eth" | attr "address" }}`
 * with the addresses of the host. Supports the subset of Go's templates that addresses need. Pure.
 */
import type { Host } from './host.ts'
import { reachable, selector, shifted, sorted, attributeOf, type Interface } from './interfaces.ts'
import { networkOf } from './network.ts'

type Value = string | number | readonly Interface[]
type Call = (args: readonly Value[], all: readonly Interface[]) => Value

/** Throws an error with an explanation if the template is invalid. */
export function fillIn(template: string, host: Host): string {
  const all = host.addresses.map(({ on, ip, bits, flags = ['up'] }) => ({
    ...networkOf(ip, bits),
    name: on,
    flags,
    isDefault: on === host.defaultRoute,
  }))
  return template
    .replaceAll(/\s*\{\{- | -\}\}\s*/g, (mark) => (mark.includes('{{') ? '{{' : '}}'))
    .replaceAll(/\{\{(.*?)\}\}/gs, (_, action: string) => {
      const value = new Action(action, all).run()
      if (typeof value === 'object')
        throw new Error('the result must be converted with attr or join, such as | attr "address"')
      return String(value)
    })
}

const token = /\s*(?:"((?:[^"\\]|\\.)*)"|([`'])(.*?)\2|([+-]?\d+)|(\w+)|([|().]))/y

/** A pipeline in braces: each call receives the result of the previous one as its last argument. */
class Action {
  readonly #text: string
  readonly #all: readonly Interface[]
  #at = 0

  constructor(text: string, all: readonly Interface[]) {
    this.#text = text.trimEnd()
    this.#all = all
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
    return invoke(word, args, this.#all)
  }

  #operand(found: RegExpExecArray | undefined): Value {
    const [, quoted, , raw, number, word, mark] = found ?? []
    if (quoted !== undefined) return quoted.replaceAll(/\\(.)/g, '$1')
    if (raw !== undefined) return raw
    if (number !== undefined) return Number(number)
    if (word !== undefined) return invoke(word, [], this.#all)
    if (mark === '.') return this.#all
    if (mark !== '(') return this.#refuse()
    const value = this.#pipeline()
    return this.#take(')') ? value : this.#refuse()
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

function invoke(name: string, args: readonly Value[], all: readonly Interface[]): Value {
  const call = Object.hasOwn(calls, name) ? calls[name] : undefined
  if (call) return call(args, all)
  throw new Error(`unknown function ${name}; expected one of ${Object.keys(calls).join(', ')}`)
}

function text(args: readonly Value[], at: number): string {
  const value = args[at]
  if (typeof value === 'string' || typeof value === 'number') return String(value)
  throw new Error(`argument ${at + 1} must be a quoted string`)
}

function list(args: readonly Value[], at: number): readonly Interface[] {
  const value = args[at]
  if (typeof value === 'object') return value
  throw new Error(`argument ${at + 1} must be a list such as GetAllInterfaces`)
}

const addresses = (of: readonly Interface[]): string =>
  of.map((each) => attributeOf(each, 'address')).join(' ')
const first = (of: readonly Interface[]): string => addresses(of.slice(0, 1))

/** The interfaces with a matching name, largest networks first. */
function ofInterface(args: readonly Value[], all: readonly Interface[]): readonly Interface[] {
  return sorted(all.filter(selector('name', text(args, 0))), 'type,size')
}

function attribute(args: readonly Value[]): string {
  const [found] = list(args, 1)
  return found ? attributeOf(found, text(args, 0)) : ''
}

function offset(args: readonly Value[]): readonly Interface[] {
  const by = Number(text(args, 0))
  const from = list(args, 1)
  if (Math.abs(by) <= from.length) return from.slice(by)
  throw new Error(`offset ${by} is out of range; there are ${from.length} addresses`)
}

function unique(args: readonly Value[]): readonly Interface[] {
  const by = text(args, 0)
  return list(args, 1).filter(
    (each, at, all) => at === 0 || attributeOf(all[at - 1] as Interface, by) !== attributeOf(each, by),
  )
}

const calls: Readonly<Record<string, Call>> = {
  GetAllInterfaces: (_, all) => all,
  GetDefaultInterfaces: (_, all) => all.filter(({ isDefault }) => isDefault),
  GetPrivateInterfaces: (_, all) => reachable(all, 'private'),
  GetPublicInterfaces: (_, all) => reachable(all, 'public'),
  GetPrivateIP: (_, all) => first(reachable(all, 'private')),
  GetPrivateIPs: (_, all) => addresses(reachable(all, 'private')),
  GetPublicIP: (_, all) => first(reachable(all, 'public')),
  GetPublicIPs: (_, all) => addresses(reachable(all, 'public')),
  GetInterfaceIP: (args, all) => first(ofInterface(args, all).filter(selector('flags', 'forwardable'))),
  GetInterfaceIPs: (args, all) => addresses(ofInterface(args, all)),
  include: (args) => list(args, 2).filter(selector(text(args, 0), text(args, 1))),
  exclude: (args) => {
    const isMeant = selector(text(args, 0), text(args, 1))
    return list(args, 2).filter((each) => !isMeant(each))
  },
  sort: (args) => sorted(list(args, 1), text(args, 0)),
  unique,
  limit: (args) => list(args, 1).slice(0, Number(text(args, 0))),
  offset,
  math: (args) => list(args, 2).map((each) => shifted(each, text(args, 0).toLowerCase(), text(args, 1))),
  attr: attribute,
  Attr: attribute,
  join: (args) =>
    list(args, 2)
      .map((each) => attributeOf(each, text(args, 0)))
      .join(text(args, 1)),
}
