/** Decides which checks servers may run for other hosts, and at which addresses. Pure. */
import { isIP } from 'node:net'
import { targetOf } from '../../agent/local/probes/dial.ts'
import { addressFilter } from '../../gossip/index.ts'
import type { AddressGuard, CheckAction } from '../../ports/local-services.ts'

/** An empty list of networks allows no address. */
export function guardOf(networks: readonly string[]): AddressGuard {
  const ipv4 = filterOf(networks.filter((network) => !network.includes(':')))
  const ipv6 = filterOf(networks.filter((network) => network.includes(':')))
  // An IPv4-mapped IPv6 address reaches the IPv4 host, so `::/0` must not allow it.
  const isIpv4 = filterOf(['0.0.0.0/0'])
  return (address) => (isIpv4(address) ? ipv4 : ipv6)(address)
}

function filterOf(networks: readonly string[]): AddressGuard {
  return networks.length === 0 ? () => false : addressFilter(networks)
}

export type NetworkAction = Extract<CheckAction, { kind: 'http' | 'tcp' | 'udp' | 'grpc' | 'h2ping' }>

const networkKinds: ReadonlySet<string> = new Set(['http', 'tcp', 'udp', 'grpc', 'h2ping'])

/** Servers run only network checks. Other kinds would execute commands or read state on the server's own host. */
export function isNetworkAction(action: CheckAction): action is NetworkAction {
  return networkKinds.has(action.kind)
}

/** Why a cluster service cannot have this check; undefined if it can. Hostnames are checked at each run, after they are resolved. */
export function checkFault(action: CheckAction, guard: AddressGuard): string | undefined {
  if (action.kind === 'ttl') return undefined
  if (!isNetworkAction(action))
    return `servers run no ${action.kind} checks for other hosts; use HTTP, TCP, UDP, GRPC, H2PING or TTL, or an agent on that host`
  const host = hostOf(action)
  const addresses = host === 'localhost' ? ['127.0.0.1', '::1'] : [host].filter((each) => isIP(each))
  if (addresses.length === 0 || addresses.some((address) => guard(address))) return undefined
  return `it targets ${host}, which is outside cluster_services.allowed_cidrs; servers run this check, so give it the address of the service`
}

/** Returns an empty string if the address is invalid. Each run then reports the error. */
function hostOf(action: NetworkAction): string {
  if (action.kind === 'http') return URL.parse(action.url)?.hostname.replace(/^\[|\]$/g, '') ?? ''
  const target = targetOf(action.address.replace(/\/.*/s, ''))
  return typeof target === 'string' ? '' : target.host.toLowerCase()
}
