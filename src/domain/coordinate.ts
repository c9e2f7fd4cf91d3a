/**
 * A position in a space in which distances are round-trip times (Vivaldi: Dabek, Cox, Kaashoek, Morris 2004).
 */
export interface Coordinate {
  /** Eight dimensions, in seconds like all numbers here. */
  readonly vec: readonly number[]
  /** How uncertain the position is, from 0 to 1.5. */
  readonly error: number
  /** A correction for what the space cannot express, added at both ends of a distance. */
  readonly adjustment: number
  /** Time from the member to the network core, which is part of every round trip. */
  readonly height: number
}

/** Returns the estimated round-trip time, or undefined if the coordinates have different dimensions. */
export function roundTripMs(a: Coordinate, b: Coordinate): number | undefined {
  if (a.vec.length !== b.vec.length) return undefined
  const plain = rawDistance(a, b)
  const adjusted = plain + a.adjustment + b.adjustment
  return 1_000 * (adjusted > 0 ? adjusted : plain)
}

/** The distance without the adjustments, in seconds. */
export function rawDistance(a: Coordinate, b: Coordinate): number {
  let squares = 0
  for (let at = 0; at < a.vec.length; at++) squares += ((a.vec[at] as number) - (b.vec[at] as number)) ** 2
  return Math.sqrt(squares) + a.height + b.height
}
