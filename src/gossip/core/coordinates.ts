import type { Coordinate } from '../../domain/coordinate.ts'
import type { Random } from '../../base/random.ts'
import { decodeCoordinate, encodeCoordinate } from '../wire/coordinate-message.ts'
import { afterGravity, afterRoundTrip, unexplainedSeconds, isUsable, origin } from './vivaldi.ts'

/** Longer round trips are delays, not distances. */
const secondsMax = 10
const adjustmentWindow = 20
/** The median of this many round trips to a member counts. */
const medianOf = 3

/** Our network coordinate, and the coordinates that other members sent with their last acknowledgement. */
export class Coordinates {
  readonly #random: Random
  #own = origin
  #ownPayload: Buffer | undefined
  readonly #others = new Map<string, Coordinate>()
  readonly #roundTrips = new Map<string, number[]>()
  #adjustments: number[] = []

  constructor(random: Random) {
    this.#random = random
  }

  get own(): Coordinate {
    return this.#own
  }

  /** The coordinate to send with our acknowledgements. */
  get ownPayload(): Buffer {
    this.#ownPayload ??= encodeCoordinate(this.#own)
    return this.#ownPayload
  }

  of(name: string): Coordinate | undefined {
    return this.#others.get(name)
  }

  forget(name: string): void {
    this.#others.delete(name)
    this.#roundTrips.delete(name)
  }

  /** A member answered a probe. Invalid coordinates are ignored. */
  learn(name: string, payload: Buffer, seconds: number): void {
    const other = decodeCoordinate(payload)
    if (!other || !isUsable(other) || seconds < 0 || seconds > secondsMax) return
    this.#others.set(name, other)
    this.#own = this.#moved(other, this.#median(name, seconds))
    this.#ownPayload = undefined
  }

  #moved(other: Coordinate, seconds: number): Coordinate {
    const random = this.#random
    const own = afterRoundTrip(this.#own, { other, seconds, random })
    this.#adjustments = [unexplainedSeconds(own, other, seconds), ...this.#adjustments].slice(
      0,
      adjustmentWindow,
    )
    const adjustment = this.#adjustments.reduce((sum, one) => sum + one, 0) / (2 * adjustmentWindow)
    const moved = afterGravity({ ...own, adjustment }, random)
    if (isUsable(moved)) return moved
    this.#adjustments = []
    return origin
  }

  #median(name: string, seconds: number): number {
    const latest = [...(this.#roundTrips.get(name) ?? []), seconds].slice(-medianOf)
    this.#roundTrips.set(name, latest)
    return latest.toSorted((a, b) => a - b)[latest.length >> 1] as number
  }
}
