import type { PeerOrigin } from '../state/records.ts'

/** Adds `PeerName` to an imported record. If it has a `Datacenter`, that becomes the exporter's. */
export function withPeer<Json extends object>(json: Json, peer: PeerOrigin | undefined): Json {
  if (peer === undefined) return json
  return Object.assign(json, { PeerName: peer.name }, 'Datacenter' in json && { Datacenter: peer.datacenter })
}
