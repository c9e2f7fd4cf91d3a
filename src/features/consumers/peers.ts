/** The peers and namespaces that get a service. Their readers are not recorded here, so each counts as one consumer. */
import type { Rights } from '../../api/rights.ts'
import type { StateReader } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import { otherHalfOf, peeringsExporting } from '../peering/core/dependents.ts'
import type { Place } from '../peering/core/entry-in-effect.ts'
import type { Peering } from '../peering/state/peerings.ts'
import type { Consumer } from './listing.ts'

export interface PeerView {
  readonly state: StateReader
  readonly place: Place
  /** Of all namespaces. */
  readonly states: ReadonlyMap<string, StateReader>
  readonly rights: Pick<Rights, 'allows' | 'authorizerIn'>
  readonly wallNowMs: number
}

/** The caller may read the service. The result is `hidden` if there are some, but it may not read peerings. */
export function peersGetting(service: string, view: PeerView): readonly Consumer[] | 'hidden' {
  const { state, place, states, rights, wallNowMs } = view
  const peerings = peeringsExporting(state, place, service)
  if (peerings.length > 0 && !rights.allows('peering', 'read')) return 'hidden'
  // The shared names belong to the other namespace. Without a right there, a share looks like any export.
  const isShared = (own: Peering): boolean =>
    Boolean(otherHalfOf(states, own)?.sharedNames.includes(foldCase(service))) &&
    (rights.authorizerIn(own.pairedNamespace)?.allows('service', 'read', service) ?? true)
  return peerings.map((peering) => {
    const isActive = peering.state === 'ACTIVE'
    return {
      Node: '',
      Address: '',
      AccessorID: '',
      Via: isShared(peering) ? 'share' : 'export',
      LastSeen: new Date(isActive ? wallNowMs : peering.stateSinceMs).toISOString(),
      Watching: isActive,
      Peer: peering.name,
      ...(peering.pairedNamespace !== '' && { PeerNamespace: peering.pairedNamespace }),
    }
  })
}
