/**
 * Filters, sorts and formats lists of host addresses with the functions of address templates, which follow the rules of
 * go-sockaddr. Pure. Throws an error with an explanation for unknown words.
 */
import { compareText } from '../base/order.ts'
import { contains, formatIp, hostMask, networkOf, type Network } from './network.ts'

export interface Interface extends Network {
  readonly name: string
  readonly flags: readonly string[]
  readonly mtu?: number | undefined
  /** Whether this interface has the default route. */
  readonly isDefault: boolean
}

type Test = (address: Interface) => boolean

/** Networks by the number of the RFC that defines them. */
const rfcs: Readonly<Record<string, string>> = {
  919: '255.255.255.255/32',
  1112: '224.0.0.0/4',
  1122: '0.0.0.0/8 127.0.0.0/8',
  1918: '10.0.0.0/8 172.16.0.0/12 192.168.0.0/16',
  2544: '198.18.0.0/15',
  3849: '2001:db8::/32',
  3927: '169.254.0.0/16',
  4193: 'fc00::/7',
  4291: '::/128 ::1/128 ::/96 ::ffff:0:0/96 fe80::/10 fec0::/10 ff00::/8',
  5737: '192.0.2.0/24 198.51.100.0/24 203.0.113.0/24',
  6598: '100.64.0.0/10',
  6890:
    '0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 ' +
    '192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 240.0.0.0/4 ' +
    '::1/128 ::/128 64:ff9b::/96 ::ffff:0:0/96 100::/64 2001::/16 2002::/16 fc00::/7 fe80::/10',
}

const within = (nets: string): Test => {
  const networks = nets.split(' ').map((net) => networkOf(net))
  return (address) => networks.some((network) => contains(network, address))
}

const isReserved = within(rfcs[6890] as string)
const isFixed = within(
  '0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 192.0.0.0/24 192.0.2.0/24 198.51.100.0/24 203.0.113.0/24 240.0.0.0/4 ' +
    '::1/128 ::/128 ::ffff:0:0/96 2001:db8::/32 2001:10::/28 fe80::/10',
)

const isLocal = within(
  '0.0.0.0/32 127.0.0.0/8 169.254.0.0/16 224.0.0.0/4 255.255.255.255/32 ::/127 fe80::/10 ff00::/8',
)

/** Properties that `flags` can test, in addition to the flags of the interface. */
const traits: Readonly<Record<string, Test>> = {
  forwardable: (address) => !isFixed(address),
  'global unicast': (address) => !isLocal(address),
  'interface-local multicast': within('ff01::/16'),
  'link-local multicast': within('224.0.0.0/24 ff02::/16'),
  'link-local unicast': within('169.254.0.0/16 fe80::/10'),
  loopback: within('127.0.0.0/8 ::1/128'),
  multicast: within('224.0.0.0/4 ff00::/8'),
  unspecified: within('0.0.0.0/32 ::/128'),
}
const interfaceFlags = new Set(['up', 'broadcast', 'loopback', 'point-to-point', 'multicast'])

const words = (text: string): string[] => text.toLowerCase().split('|')

function refuse(what: string, word: string, known: Iterable<string>): never {
  throw new Error(`unknown ${what} "${word}"; expected one of ${[...known].join(', ')}`)
}

function hasFlags(text: string): Test {
  const wanted = words(text)
  const unknown = wanted.find(
    (word) => word !== 'down' && !interfaceFlags.has(word) && !Object.hasOwn(traits, word),
  )
  if (unknown !== undefined)
    refuse('flag', unknown, new Set([...interfaceFlags, 'down', ...Object.keys(traits)]))
  const flags = wanted.filter((word) => interfaceFlags.has(word))
  const requested = wanted.flatMap((word) => traits[word] ?? [])
  const asksFlags = flags.length > 0 || wanted.includes('down')
  // As in go-sockaddr, either all flags or one property must match.
  return (address) =>
    (asksFlags && flags.every((flag) => address.flags.includes(flag))) ||
    requested.some((test) => test(address))
}

function hasType(text: string): Test {
  const widths = words(text).map((word) => {
    const width = { ip: 0, ipv4: 32, ipv6: 128, unix: -1 }[word]
    return width ?? refuse('type', word, ['ip', 'ipv4', 'ipv6', 'unix'])
  })
  return ({ width }) => widths.includes(0) || widths.includes(width)
}

function isOfRfc(text: string): Test {
  const tests = words(text).map((word) =>
    within(Object.hasOwn(rfcs, word) ? (rfcs[word] as string) : refuse('RFC', word, Object.keys(rfcs))),
  )
  return (address) => tests.some((test) => test(address))
}

const selectors: Readonly<Record<string, (text: string) => Test>> = {
  address: (text) => (address) => new RegExp(text).test(attributeOf(address, 'string')),
  flag: hasFlags,
  flags: hasFlags,
  name: (text) => (address) => new RegExp(text).test(address.name),
  network: (text) => within(text.replaceAll('|', ' ')),
  port: (text) => () => text === '0',
  rfc: isOfRfc,
  rfcs: isOfRfc,
  size: (text) => (address) => address.bits === Number(text),
  type: hasType,
}

/** The test for `include` and `exclude`. */
export function selector(name: string, text: string): Test {
  const make = selectors[name.toLowerCase()] ?? refuse('selector', name, Object.keys(selectors))
  return make(text)
}

type Order = (a: Interface, b: Interface) => number

const first = (a: boolean, b: boolean): number => Number(b) - Number(a)

const orders: Readonly<Record<string, Order>> = {
  address: (a, b) => (a.width !== b.width || a.address === b.address ? 0 : a.address < b.address ? -1 : 1),
  default: (a, b) => first(a.isDefault, b.isDefault),
  name: (a, b) => compareText(a.name, b.name),
  port: () => 0,
  private: (a, b) => first(isReserved(a), isReserved(b)),
  size: (a, b) => (a.width === b.width ? a.bits - b.bits : 0),
  type: (a, b) => a.width - b.width,
}

/** Sorts by a list such as `default,-type,size`. Later criteria apply to equal elements. */
export function sorted(list: readonly Interface[], by: string): Interface[] {
  const rules = by.split(',').map((word): Order => {
    const [, sign, name = ''] = /^([+-]?)(.*)$/.exec(word.trim().toLowerCase()) as RegExpExecArray
    const order = orders[name] ?? refuse('order', word, Object.keys(orders))
    return sign === '-' ? (a, b) => order(b, a) : order
  })
  return list.toSorted((a, b) => rules.reduce((found, rule) => found || rule(a, b), 0))
}

/** Addresses that other hosts can reach, best first: `GetPrivateInterfaces` and `GetPublicInterfaces`. */
export function reachable(list: readonly Interface[], kind: 'private' | 'public'): Interface[] {
  const found = list.filter((address) => !isFixed(address) && isReserved(address) === (kind === 'private'))
  return sorted(found, 'default,type,size')
}

const withAddress = (from: Network, address: bigint): Network => ({ ...from, address, bits: from.width })

const attributes: Readonly<Record<string, (from: Interface) => string>> = {
  address: formatIp,
  binary: ({ address, width }) => address.toString(2).padStart(width, '0'),
  broadcast: (from) => formatIp(withAddress(from, from.address | hostMask(from))),
  first_usable: (from) => formatIp(withAddress(from, firstOf(from) + spare(from))),
  flags: ({ flags }) => flags.join('|'),
  hex: ({ address, width }) => address.toString(16).padStart(width / 4, '0'),
  host: formatIp,
  last_usable: (from) => formatIp(withAddress(from, (from.address | hostMask(from)) - spare(from))),
  mask_bits: ({ bits }) => String(bits),
  name: ({ name }) => name,
  netmask: (from) => formatIp(withAddress(from, (1n << BigInt(from.width)) - 1n - hostMask(from))),
  network: (from) => formatIp(withAddress(from, firstOf(from))),
  octets: ({ address, width }) => octets(address, width).join(' '),
  port: () => '0',
  size: (from) => String(hostMask(from) + 1n),
  string: (from) => `${formatIp(from)}${from.bits === from.width ? '' : `/${from.bits}`}`,
  type: ({ width }) => (width === 32 ? 'IPv4' : 'IPv6'),
  uint32: ({ address }) => String(address),
  uint128: ({ address }) => String(address),
}

const firstOf = (from: Network): bigint => from.address & ~hostMask(from)
/** The first and the last address of an IPv4 network do not belong to single hosts. */
const spare = ({ width, bits }: Network): bigint => (width === 32 && bits < 31 ? 1n : 0n)

function octets(address: bigint, width: number): bigint[] {
  return Array.from({ length: width / 8 }, (_, at) => (address >> BigInt(width - 8 * (at + 1))) & 0xffn)
}

/** The text for `attr` and `join`. */
export function attributeOf(address: Interface, attribute: string): string {
  const read = attributes[attribute.toLowerCase()] ?? refuse('attribute', attribute, Object.keys(attributes))
  return read(address)
}

/** `math "network" "+2"`: another address, relative to this one or to the start or end of its network. */
export function shifted(from: Interface, what: string, text: string): Interface {
  if (!/^[+-]?\d{1,39}$/.test(text)) throw new Error(`math needs a number such as "+2", got "${text}"`)
  const by = BigInt(text)
  const all = (1n << BigInt(from.width)) - 1n
  if (what === 'address') return { ...from, address: (from.address + by) & all }
  if (what === 'network') {
    const offset = (by < 0n ? by + hostMask(from) + 1n : by) & hostMask(from)
    return { ...from, address: firstOf(from) + offset }
  }
  if (what !== 'mask') refuse('operation', what, ['address', 'network', 'mask'])
  const bits = Number(text)
  if (bits < 0 || bits > from.width) throw new Error(`a mask has 0 to ${from.width} bits, not ${text}`)
  return { ...from, address: firstOf({ ...from, bits }), bits: Math.min(bits, from.bits) }
}
