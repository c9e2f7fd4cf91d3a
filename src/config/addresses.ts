/** Chooses the addresses of an agent from its settings and the addresses of the host. */
import { BlockList, isIP, isIPv4 } from 'node:net'
import { isLoopback } from '../net/dial/loopback.ts'
import { plainHost } from '../base/ip.ts'
import type { Expansion } from './address-template.ts'
import { allAddressesOf, isOnContainerBridge, type Host, type HostAddress } from './host.ts'
import { fillIn, type AddressUse } from './idle-interfaces.ts'
import type { Resolver } from './resolver.ts'

const linkLocal = new BlockList()
linkLocal.addSubnet('169.254.0.0', 16)
linkLocal.addSubnet('fe80::', 10, 'ipv6')

/** Not routed on the internet: private networks, carrier-grade NAT, and networks for tests and documentation. */
const inside = new BlockList()
for (const [net, prefix] of [
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['100.64.0.0', 10],
  ['192.0.2.0', 24],
  ['198.18.0.0', 15],
  ['198.51.100.0', 24],
  ['203.0.113.0', 24],
] as const) {
  inside.addSubnet(net, prefix)
}
inside.addSubnet('fc00::', 7, 'ipv6')

const isIn = (list: BlockList, ip: string): boolean => list.check(ip, isIPv4(ip) ? 'ipv4' : 'ipv6')

/** Such as `10.0.0.0/8`. */
export function isNetwork(text: string): boolean {
  const [, ip = '', bits] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? []
  return isIP(ip) !== 0 && Number(bits) <= (isIPv4(ip) ? 32 : 128)
}

/** An address, or the reason why there is none. */
export type Choice = { readonly ip: string } | Problem

interface Problem {
  readonly problem: string
}

type FromTemplate = Omit<Expansion, 'text'>

/** Reads an address or a template; see `address-template.ts`. */
export function readAddress(text: string, host: Host): (FromTemplate & { readonly ip: string }) | Problem {
  const found = readAddresses(text, host, 'own')
  if ('problem' in found) return found
  const [ip, ...others] = found.ips
  if (ip === undefined) return { problem: noMatch(text, host) }
  if (isSocket(ip)) return { problem: 'cannot be a unix socket' }
  if (others.length === 0) return { ...found, ip }
  return { problem: `multiple addresses found: ${found.ips.join(' ')}; choose one, such as ${ip}` }
}

function noMatch(template: string, host: Host): string {
  const asList = readAddresses(template, { ...host, addresses: allAddressesOf(host), idleAddresses: [] })
  const bridge = host.idleAddresses?.find(({ ip }) => 'ips' in asList && asList.ips.includes(ip))
  const problem = `${template} matches no address on this host`
  return bridge
    ? `${problem}, except that of the container bridge ${bridge.on}; start the agent when the network is up, or name the bridge`
    : problem
}

/** The address in a setting; undefined if it is not set or invalid, in which case a problem is reported. */
export function oneAddress(text: string | undefined, resolver: Resolver, key: string): string | undefined {
  if (!text) return undefined
  const choice = readAddress(text, resolver.host)
  if ('problem' in choice) {
    resolver.problems.push(`${key}${choice.problem.startsWith('cannot') ? '' : ':'} ${choice.problem}`)
    return undefined
  }
  warnOfEmptyParts(choice, resolver, key)
  // `GetPrivateIP` prefers the interface with the default route.
  if (text.includes('{{') && resolver.host.defaultRoute === undefined)
    resolver.hostReadings.push({ kind: 'routeless', key, template: text, ip: choice.ip })
  return choice.ip
}

export function warnOfEmptyParts({ emptyParts }: FromTemplate, { warnings }: Resolver, key: string): void {
  for (const part of emptyParts) {
    warnings.push(
      `${key}: ${part} selects no address on this host and is ignored; correct it, or restart the agent when that address exists`,
    )
  }
}

/** Warns of empty parts, and records the reading: an address may appear later, as docker0 does when Docker's daemon starts. */
export function noteListenerGaps(
  found: FromTemplate & { readonly template: string; readonly ips: readonly string[] },
  resolver: Resolver,
  key: string,
): void {
  const { template, ips } = found
  warnOfEmptyParts(found, resolver, key)
  if (template.includes('{{')) resolver.hostReadings.push({ kind: 'listeners', key, template, ips })
}

/** Reads any number of addresses, templates and `unix://PATH`, separated by spaces. */
export function readAddresses(
  text: string,
  host: Host,
  use?: AddressUse,
): (FromTemplate & { readonly ips: readonly string[] }) | Problem {
  const found = readWords(text, host, use)
  if ('problem' in found) return found
  const ips = found.words.map((word) => plainHost(word.replace(/^\[(.*)\]$/, '$1')))
  const socket = ips.find(isSocket)
  if (socket && host.unsupported?.unixSockets)
    return { problem: `${socket}: ${host.unsupported.unixSockets}` }
  const wrong = ips.find((ip) => isIP(ip) === 0 && !isSocket(ip))
  if (wrong === undefined) return { ...found, ips: [...new Set(ips)] }
  const isInterface = allAddressesOf(host).some(({ on }) => on === wrong)
  const remedy = isInterface ? `; for the address of this interface use {{ GetInterfaceIP "${wrong}" }}` : ''
  return { problem: `invalid ip address: ${wrong}${remedy}` }
}

/** Evaluates templates and splits the text at spaces. Addresses may have ports. */
export function readWords(
  text: string,
  host: Host,
  use?: AddressUse,
): (FromTemplate & { readonly words: readonly string[] }) | Problem {
  try {
    const filled = text.includes('{{') ? fillIn(text, host, use) : { text, emptyParts: [] }
    return { ...filled, words: filled.text.match(/\S+/g) ?? [] }
  } catch (error) {
    return { problem: `${text}: ${(error as Error).message}` }
  }
}

export const isSocket = (address: string): boolean => address.startsWith('unix:')

/**
 * The address to advertise when the agent listens on all addresses: the only private IPv4 address, or the only IPv6
 * address when it listens on `::`. The loopback address if the host has no other.
 */
export function chooseAdvertised(bindHost: string, host: Host): Choice {
  const inV4 = isIPv4(bindHost)
  const reachable = candidates(host, (ip) => isIPv4(ip) === inV4)
  const suitable = inV4 ? reachable.filter(isPrivate) : reachable
  const ofHost = suitable.filter((address) => !isOnContainerBridge(address))
  const found = ofHost.length > 0 ? ofHost : suitable
  if (found.length === 1) return { ip: (found[0] as HostAddress).ip }
  const example = found[0] ?? reachable[0]
  if (!example) return { ip: inV4 ? '127.0.0.1' : '::1' }
  const family = inV4 ? 'private IPv4' : 'IPv6'
  const finding = found.length > 0 ? `Multiple ${family} addresses found.` : `No ${family} address found.`
  if (lacksNetwork(bindHost, host)) {
    const remedy =
      "start the agent when the network is up, or configure an address with 'bind' and/or 'advertise'"
    return {
      problem: `${finding} This host has only those of container bridges, ${describe(reachable)}; ${remedy}`,
    }
  }
  const problem =
    `${finding} Please configure one with 'bind' and/or 'advertise', ` +
    `such as -bind=${example.ip}. This host has ${describe(reachable)}`
  return { problem }
}

/**
 * Whether the host has no address of this family at which another host could reach it. Containers may start before DHCP
 * has answered, so their bridge counts only if it has the default route.
 */
export function lacksNetwork(bindHost: string, host: Host): boolean {
  return candidates(host, (ip) => isIPv4(ip) === isIPv4(bindHost)).every(
    (address) => isOnContainerBridge(address) && address.on !== host.defaultRoute,
  )
}

/** Behind a load balancer with direct routing, every host has the balancer's address on its loopback interface. */
function candidates(host: Host, ofFamily: (ip: string) => boolean): HostAddress[] {
  return host.addresses.filter(
    ({ ip, flags }) =>
      ofFamily(ip) && !flags?.includes('loopback') && !isLoopback(ip) && !isIn(linkLocal, ip),
  )
}

export const isPrivate = ({ ip }: Pick<HostAddress, 'ip'>): boolean => isIn(inside, ip)

const describe = (addresses: readonly HostAddress[]): string =>
  addresses.map(({ on, ip }) => `${ip} (${on})`).join(', ')
