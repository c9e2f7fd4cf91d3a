/** What all reads do about `?peer`, and about answers that come from a peering. */
import { badRequest, failure, type RegistryError } from '../../base/failure.ts'
import type { RouteFacts } from '../../ports/route.ts'
import type { Query } from '../../state/reader.ts'
import type { ServiceInstance } from '../../state/records.ts'

/** The state of the peering that an answer comes from. Under a plain name, it shows that the name is shared. */
export const peerStateHeader = 'X-Proconsul-Peer-State'

/**
 * Clients send their options everywhere, such as with the results of their own checks. A route about this agent or the
 * whole cluster cannot be taken for one about a peer.
 */
export const ignoresPeer = ({ namespaces, answeredBy }: RouteFacts): boolean =>
  namespaces === 'shared' || answeredBy === 'this-agent'

/** A route that ignored `?peer` would give the caller a local namesake, or write to one. */
export const peerRefusal = (): RegistryError =>
  badRequest(
    '?peer is not supported here: only /v1/health/service, /v1/catalog/service, /v1/catalog/services and /v1/catalog/node read from a peer; the mesh reaches no peers, so find their instances there and call them directly',
  )

/**
 * Returns the state of the query's peering, if it has one. Throws until the peer has sent the answer, because a
 * template or a cache would replace its good instances with the empty list.
 */
export function requireArrival(query: Pick<Query<unknown>, 'peering'>): string | undefined {
  const peering = query.peering?.()
  if (peering?.isAwaited) throw failure('peering.awaited', { peer: peering.name })
  return peering?.state
}

/** For `?near`. An imported node has no coordinate, and must not get that of a local node with its name. */
export const localNodeOf = ({ node, peer }: ServiceInstance): string => (peer ? '' : node.name)
