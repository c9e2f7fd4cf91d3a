/** What the state that another agent has sent tells about its cluster. Pure. */
import { formatAddress } from '../../../base/address.ts'
import type { Meeting } from '../../../gossip/index.ts'
import { clusterOf, serverOf, shortId, type ServerMember } from '../tags.ts'

/** A cluster with live servers. */
export interface Sighting {
  readonly cluster: string
  readonly servers: readonly ServerMember[]
  /** The gossip addresses of those servers. */
  readonly addresses: readonly string[]
  /** Measured by that cluster's own clocks, so that offsets between hosts cancel. Infinite if it does not tell. */
  readonly ageMs: number
  /** It is behind a join address. */
  readonly isNamed: boolean
}

export function sightingIn({ from, mark, nowMs, members, isNamed }: Meeting): Sighting | undefined {
  // Consul's agents mark nothing, and their pool may have two clusters.
  const contact = mark
    ? undefined
    : members.find(({ host, port }) => host === from.host && port === from.port)
  const named = mark || (contact && clusterOf(contact))
  const live = members.flatMap((member) => {
    const server = serverOf(member)
    const isOfIt = server?.cluster && !server.yields && (!named || shortId(server.cluster) === named)
    return isOfIt ? { server, address: formatAddress(member) } : []
  })
  const servers = live.map(({ server }) => server)
  const cluster = servers[0]?.cluster
  if (!cluster || servers.some((server) => server.cluster !== cluster)) return undefined
  const founded = Math.max(...servers.map((server) => server.founded))
  const ageMs = nowMs && founded ? nowMs - founded * 1_000 : Infinity
  return { cluster, servers, addresses: live.map(({ address }) => address), ageMs, isNamed }
}

export const hasAdopted = ({ servers }: Sighting, cluster: string): boolean =>
  servers.some(({ adopts }) => adopts?.includes(shortId(cluster)))

/** The cluster behind most addresses, and then that with most servers. Undefined for a tie. */
export function leading(sightings: readonly Sighting[]): Sighting | undefined {
  const serversIn = (group: readonly Sighting[]): number => group[0]?.servers.length ?? 0
  const compare = (a: readonly Sighting[], b: readonly Sighting[]): number =>
    b.length - a.length || serversIn(b) - serversIn(a)
  const [first, second] = [...Map.groupBy(sightings, ({ cluster }) => cluster).values()].toSorted(compare)
  if (first && second && compare(first, second) === 0) return undefined
  // Consul's agents tell no age.
  return first?.find(({ ageMs }) => ageMs < Infinity) ?? first?.[0]
}
