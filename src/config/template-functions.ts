/** The values, functions and fields of address templates. Pure. */
import { reachable, selector, shifted, sorted, attributeOf, type Interface } from './interfaces.ts'

export type Value = string | number | boolean | Interface | readonly Interface[]
type Call = (args: readonly Value[], all: readonly Interface[]) => Value

export const isList = (value: Value | undefined): value is readonly Interface[] => Array.isArray(value)
export const isTrue = (value: Value | undefined): boolean =>
  isList(value) ? value.length > 0 : Boolean(value)

export function fieldOf(value: Value, name: string): Value {
  if (typeof value !== 'object' || isList(value))
    throw new Error(`.${name} needs a single address, as within range`)
  if (name === 'Interface') return value
  if (name === 'Name' || name === 'Flags') return attributeOf(value, name)
  if (name === 'SockAddr') return attributeOf(value, 'string')
  if (name !== 'MTU')
    throw new Error(`unknown field ${name}; expected one of Interface, Name, Flags, MTU, SockAddr`)
  if (value.mtu === undefined)
    throw new Error(`the MTU of ${value.name} is unknown on this system; select it by its name`)
  return value.mtu
}

export function invoke(name: string, args: readonly Value[], all: readonly Interface[]): Value {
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
  if (typeof value === 'object') return [value].flat()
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

function compare([a, b]: readonly (Value | undefined)[]): number {
  if (a === undefined || b === undefined || typeof a !== typeof b || typeof a === 'object')
    throw new Error('a comparison needs two numbers or two strings')
  return a === b ? 0 : a < b ? -1 : 1
}

function index(args: readonly Value[]): Interface {
  const [from, at] = [list(args, 0), text(args, 1)]
  const found = from[Number(at)]
  if (found) return found
  throw new Error(`index ${at} is out of range; there are ${from.length} addresses`)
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
  index,
  len: (args) => (typeof args[0] === 'string' ? args[0] : list(args, 0)).length,
  not: ([value]) => !isTrue(value),
  and: (args) => args.find((value) => !isTrue(value)) ?? args.at(-1) ?? false,
  or: (args) => args.find(isTrue) ?? args.at(-1) ?? false,
  eq: ([value, other, ...more]) => [other, ...more].some((each) => compare([value, each]) === 0),
  ne: (args) => compare(args) !== 0,
  lt: (args) => compare(args) < 0,
  le: (args) => compare(args) <= 0,
  gt: (args) => compare(args) > 0,
  ge: (args) => compare(args) >= 0,
  true: () => true,
  false: () => false,
}
