/**
 * Decides when network coordinates are worth a write. Users only see the distances between nodes, so these are compared, and not
 * the coordinates: all nodes together drift and rotate forever, which does not change their distances.
 */
import { roundTripMs, type Coordinate } from '../../domain/coordinate.ts'

/** The coordinate of a node in the catalog, and the one that it has now. */
export interface CoordinateChange {
  readonly known: Coordinate
  readonly now: Coordinate
}

/** Measurements alone change the distances from a node by about a third. A host that moves changes them by more. */
const changeMin = 0.4
/** Each node is compared with this many others, so that the time grows linearly with the number of nodes. */
const comparedMax = 16

/** Whether the distances from at least one node have changed considerably. */
export function haveDistancesChanged(places: readonly CoordinateChange[]): boolean {
  const compared = Math.min(comparedMax, places.length - 1)
  return places.some((place, at) => {
    let [changeMs, totalMs] = [0, 0]
    for (let step = 1; step <= compared; step++) {
      const other = places[(at + step) % places.length] as CoordinateChange
      const knownMs = roundTripMs(place.known, other.known) ?? 0
      const nowMs = roundTripMs(place.now, other.now) ?? 0
      changeMs += Math.abs(nowMs - knownMs)
      totalMs += Math.max(nowMs, knownMs)
    }
    return changeMs > changeMin * totalMs
  })
}
