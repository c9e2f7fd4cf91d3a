/** Chooses the address at which callers reach a port of a container. Pure. */
import { type Address, isAnyAddress } from '../../base/address.ts'
import type { PortRule } from '../../domain/namespace.ts'
import type { Container, Network, Port } from './container.ts'
import type { Problems } from './labels.ts'

/** Where the agent runs. */
export interface Site {
  readonly nodeName: string
  /** The address for published ports and the host network. */
  readonly hostAddress: string
  /** Callers are on these networks, so a container's address there takes precedence over its published ports. */
  readonly networks: readonly string[]
  /** Where callers must name a namespace, so must containers. */
  readonly portRule?: PortRule
}

interface SiteSettings {
  readonly nodeName: string
  readonly advertiseHost: string
  readonly hostAddress: string | undefined
  readonly network: string | undefined
}

/**
 * `agentNetworks` are the networks of the container that has the advertised address. A containerized agent does not know
 * its host's address, and its callers are containers too, which reach the host through their gateway.
 */
export function siteOf(settings: SiteSettings, agentNetworks: readonly Network[]): Site {
  const { nodeName, advertiseHost, hostAddress, network } = settings
  const advertised = agentNetworks.find(({ addresses }) => addresses.includes(advertiseHost))
  const shared = advertised && !hostAddress ? [advertised, ...agentNetworks].map(({ name }) => name) : []
  return {
    nodeName,
    hostAddress: hostAddress ?? (advertised?.gateway || advertiseHost),
    networks: [...new Set([...(network ? [network] : []), ...shared])],
  }
}

const isIpv6 = (address: string): boolean => address.includes(':')
const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1'

export function addressOf(
  container: Container,
  port: Port,
  site: Site,
  problems: Problems,
): Address | undefined {
  if (container.usesHostNetwork) return { host: site.hostAddress, port: port.number }
  const on = (network: Network | undefined): Address | undefined => {
    const addresses = network?.addresses ?? []
    const host = addresses.find((each) => isIpv6(each) === isIpv6(site.hostAddress)) ?? addresses[0]
    return host === undefined ? undefined : { host, port: port.number }
  }
  const [shared] = site.networks.flatMap((name) => container.networks.filter((each) => each.name === name))
  const reachable = on(shared) ?? publishedAddress(port, site.hostAddress)
  if (reachable) return reachable
  const internal = on(container.networks[0])
  const [binding] = port.bindings
  if (container.isInRoutingMesh) problems.add(routingMeshProblem(port, container.networks[0]))
  else if (!internal) problems.add('it has no address; connect it to a network')
  else if (binding) {
    problems.add(
      `port ${port.number} is only published on ${binding.host}, so the service uses the container's address; ` +
        `publish the port on ${site.hostAddress} for callers on other hosts`,
    )
  }
  return internal
}

/** The routing mesh balances over all tasks, and task addresses in `ingress` accept only routing mesh traffic. */
function routingMeshProblem({ number }: Port, other: Network | undefined): string {
  const publish = `publish port ${number} with "mode: host"`
  return other
    ? `Swarm's routing mesh cannot address a single task, so the service uses its address on the network ${other.name}; ` +
        `${publish} for other callers, or set docker.network to the callers' network`
    : `it is only on Swarm's ingress network, where callers cannot reach it; ${publish}, ` +
        "or add it to its callers' network and set docker.network"
}

function publishedAddress({ bindings }: Port, hostAddress: string): Address | undefined {
  const coversHost = (host: string): boolean =>
    host === '' || host === hostAddress || (isAnyAddress(host) && isIpv6(host) === isIpv6(hostAddress))
  const onHost = bindings.find(({ host }) => coversHost(host))
  if (onHost) return { host: hostAddress, port: onHost.port }
  // A loopback address would send a caller on another host to its own host.
  return bindings.find(({ host }) => !isAnyAddress(host) && (!isLoopback(host) || isLoopback(hostAddress)))
}
