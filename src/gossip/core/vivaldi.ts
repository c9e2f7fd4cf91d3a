/**
 * Vivaldi network coordinates (Dabek, Cox, Kaashoek, Morris 2004): the position of each member is derived from the round
 * trip times of probes. Constants and extensions are those of serf, since all members must compute compatible coordinates.
 */
import { rawDistance, roundTripMs, type Coordinate } from '../../domain/coordinate.ts'
import type { Random } from '../../base/random.ts'

const dimensions = 8
const errorMax = 1.5
/** How much a single measurement may change the error and the position. */
const errorWeight = 0.25
const positionWeight = 0.25
const heightMin = 1e-5
/** Smaller values count as zero, both in seconds and as a ratio. */
const zeroThreshold = 1e-6
/** Pulls all coordinates towards the origin, which prevents a drift of the whole pool. */
const gravityRho = 150

/** The coordinate before the first measurement. */
export const origin: Coordinate = {
  vec: Array<number>(dimensions).fill(0),
  error: errorMax,
  adjustment: 0,
  height: heightMin,
}

export function isUsable({ vec, error, adjustment, height }: Coordinate): boolean {
  return vec.length === dimensions && [...vec, error, adjustment, height].every(Number.isFinite)
}

/**
 * Moves our own coordinate after a round trip of `seconds` to
 * `other`. The less certain of the two moves more.
 */
export function afterRoundTrip(
  own: Coordinate,
  { other, seconds, random }: { other: Coordinate; seconds: number; random: Random },
): Coordinate {
  const distance = (roundTripMs(own, other) ?? 0) / 1_000
  const measured = Math.max(seconds, zeroThreshold)
  const wrong = Math.abs(distance - measured) / measured
  const weight = own.error / Math.max(own.error + other.error, zeroThreshold)
  const error = errorWeight * weight * wrong + own.error * (1 - errorWeight * weight)
  const force = positionWeight * weight * (measured - distance)
  return push({ ...own, error: Math.min(errorMax, error) }, { force, from: other, random })
}

export function afterGravity(own: Coordinate, random: Random): Coordinate {
  const distance = (roundTripMs(origin, own) ?? 0) / 1_000
  return push(own, { force: -((distance / gravityRho) ** 2), from: origin, random })
}

/** Moves a coordinate away from another one by `force`, or towards it if the force is negative. */
export function push(
  own: Coordinate,
  { force, from, random }: { force: number; from: Coordinate; random: Random },
): Coordinate {
  const away = own.vec.map((at, dimension) => at - (from.vec[dimension] as number))
  const distance = lengthOf(away)
  const direction = distance > zeroThreshold ? away : own.vec.map(() => random.next() - 0.5)
  const scale = force / lengthOf(direction)
  const vec = own.vec.map((at, dimension) => at + scale * (direction[dimension] as number))
  if (distance <= zeroThreshold) return { ...own, vec }
  const height = Math.max(heightMin, ((own.height + from.height) * force) / distance + own.height)
  return { ...own, vec, height }
}

/**
 * The part of a measurement, in seconds, that the distance does not explain. Each
 * of the two members accounts for half of it.
 */
export function unexplainedSeconds(own: Coordinate, other: Coordinate, seconds: number): number {
  return seconds - rawDistance(own, other)
}

function lengthOf(vec: readonly number[]): number {
  return Math.sqrt(vec.reduce((sum, at) => sum + at * at, 0))
}
