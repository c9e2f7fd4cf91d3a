/** The views below `peers/`. */
import type { ComponentChildren } from 'preact'
import { ImportedService } from './imported-service.tsx'
import { PeerList } from './peer-list.tsx'
import { PeerDetail } from './peer.tsx'

export function PeersView({ rest }: { rest: readonly string[] }): ComponentChildren {
  const [peer, service] = rest.map(decodeURIComponent)
  if (!peer) return <PeerList />
  return service ? <ImportedService peer={peer} name={service} /> : <PeerDetail name={peer} />
}
