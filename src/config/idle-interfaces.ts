/**
 * Lets address templates see interfaces without a carrier. After a reboot, docker0 has none until the first container
 * starts, and an agent that omitted it would never serve those containers. These interfaces only fill the parts of a
 * template that select nothing, and extend lists, so an unplugged one never displaces an address that works. Pure.
 */
import { expand, type Expansion } from './address-template.ts'
import { allAddressesOf, isOnContainerBridge, type Host, type HostAddress } from './host.ts'

/** `own`: the one address that an agent or a gateway binds or advertises. `list`: any number of addresses. */
export type AddressUse = 'own' | 'list'

/** Throws an error with an explanation if the template is invalid. */
export function fillIn(template: string, host: Host, use: AddressUse = 'list'): Expansion {
  let best = attempt(template, host, host.addresses)
  const candidates = isComplete(best, use) ? [] : idleCandidates(template, host, use)
  const widen = (addresses: readonly HostAddress[]): void => {
    const wider = attempt(template, host, addresses)
    if (!(wider instanceof Error)) best = best instanceof Error ? wider : merge(best, wider, fillsGap)
  }
  for (const idle of candidates) widen([...host.addresses, ...idle])
  for (const idle of [[], ...candidates])
    if (!isComplete(best, use)) widen([...host.addresses, ...idle].map(withoutLabel))
  if (best instanceof Error) throw best
  const all = use === 'list' ? attempt(template, host, allAddressesOf(host)) : best
  if (!(all instanceof Error)) best = merge(best, all, extendsList)
  return { text: textOf(best), emptyParts: best.flatMap(({ emptyParts }) => emptyParts) }
}

/** Node.js lists an address with the label `eth0:1` under that name. In Go, it belongs to `eth0`. */
const withoutLabel = (address: HostAddress): HostAddress => ({
  ...address,
  on: address.on.split(':')[0] as string,
})

/** A valid template can fail too, if it takes an index of a list that is too short. */
type Attempt = readonly Expansion[] | Error

function attempt(template: string, { name, defaultRoute }: Host, addresses: readonly HostAddress[]): Attempt {
  try {
    return expand(template, { name, defaultRoute, addresses })
  } catch (error) {
    return error as Error
  }
}

const textOf = (parts: readonly Expansion[]): string => parts.map(({ text }) => text).join('')

/** A port that has lost its address is none. */
const addressesOf = (parts: readonly Expansion[]): readonly string[] =>
  (textOf(parts).match(/\S+/g) ?? []).filter((word) => !/^(?:\[\])?:\d+$/.test(word))

/** Two parts of which only one selects something are a way to write alternatives, so one address is enough for `own`. */
function isComplete(parts: Attempt, use: AddressUse): boolean {
  if (parts instanceof Error) return false
  if (parts.every(({ emptyParts }) => emptyParts.length === 0)) return true
  return use === 'own' && addressesOf(parts).length > 0
}

/**
 * The sets of idle addresses to try, in order. Before DHCP has answered, docker0 may be the only interface with a
 * private address. No other host can reach it, so it never becomes an agent's own address unless the template names it.
 * A list may also select it by its network, or in any way once the host has its default route.
 */
function idleCandidates(template: string, host: Host, use: AddressUse): readonly (readonly HostAddress[])[] {
  const idle = host.idleAddresses ?? []
  /** For each part, whether it selects this address on a host that has no other. */
  const selections = (address: HostAddress): readonly boolean[] => {
    const parts = attempt(template, host, [address])
    return parts instanceof Error ? [] : parts.map(({ text }) => text.includes(address.ip))
  }
  // A part means a bridge if it selects it, but not an anonymous interface in its place.
  const isMeant = (bridge: HostAddress): boolean => {
    const anonymous = selections({ ...bridge, on: '', ...(use === 'list' && { ip: otherPrivateIp(bridge) }) })
    return selections(bridge).some((isSelected, at) => isSelected && !anonymous[at])
  }
  const preferred = idle.filter((each) => !isOnContainerBridge(each) || isMeant(each))
  return use === 'list' && host.defaultRoute !== undefined ? [preferred, idle] : [preferred]
}

function otherPrivateIp({ ip }: HostAddress): string {
  if (ip.includes(':')) return 'fdff:ffff::1'
  return ip.startsWith('10.') ? '192.168.255.1' : '10.255.255.1'
}

type IsBetter = (other: Expansion, part: Expansion) => boolean

const fillsGap: IsBetter = (other, part) => other.emptyParts.length < part.emptyParts.length

/** The gaps that are left are those that no idle interface may fill. */
const extendsList: IsBetter = (other, part) =>
  other.emptyParts.length === part.emptyParts.length &&
  addressesOf([other]).length > addressesOf([part]).length

/** No address is lost by this, for example by being joined to a second one in `{{ … }}{{ … }}`. */
function merge(
  parts: readonly Expansion[],
  wider: readonly Expansion[],
  isBetter: IsBetter,
): readonly Expansion[] {
  return wider.reduce((best, other, at) => {
    if (!isBetter(other, best[at] as Expansion)) return best
    const filled = best.with(at, other)
    const addresses = new Set(addressesOf(filled))
    return addressesOf(best).every((address) => addresses.has(address)) ? filled : best
  }, parts)
}
