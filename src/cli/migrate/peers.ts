/** What `migrate` reports about the peers of a Consul cluster. Pure. */
import type { Omission } from '../../archive/consul-state.ts'
import { about, type Finding } from '../../archive/finding.ts'

export function aboutPeers(omissions: readonly Omission[]): readonly Finding[] {
  const peers = omissions.filter(({ type }) => type === 'peering').map(({ name }) => name)
  return [
    ...about(
      omissions.flatMap(entryWithPeer),
      'solve',
      'The mesh does not cross a peering, so its calls from and to peers would fail. Join the clusters as datacenters, or call these services outside the mesh, and then remove the peers from',
    ),
    ...about(
      peers,
      'different',
      'Exports and prepared queries keep their peers, but the links are not copied. After the last copy and before you admit agents, peer again under the same names, with a new token for each of',
    ),
    ...about(
      peers,
      'different',
      'Reading an import needs service:read and node:read for its names; service:write on another service is not enough. Check the tokens that read from',
    ),
  ]
}

/** The conversion has removed the reference, and keeps the original entry as `data`. */
function entryWithPeer({ type, name, data }: Omission): readonly string[] {
  if (type === 'reference to a peer in config entry') return [name]
  if (type !== 'source in a peer or namespace of service-intentions') return []
  const { Sources } = data as { readonly Sources: readonly ({ readonly Peer?: string } | null)[] }
  return Sources.some((source) => source?.Peer) ? [`service-intentions/${name}`] : []
}
