/** Where DNS expects a datacenter, `east.peer` stands for the peer `east`. No datacenter's label contains a dot. */
const suffix = '.peer'

export const placeOfPeer = (peer: string): string => peer + suffix

/** Undefined for a datacenter. */
export const peerAt = (place: string | undefined): string | undefined =>
  place?.endsWith(suffix) ? place.slice(0, -suffix.length) : undefined

export const isPeer = (place: string | undefined): boolean => peerAt(place) !== undefined
