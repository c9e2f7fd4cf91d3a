/** The coordinate in an acknowledgement. */
import type { Coordinate } from '../../domain/coordinate.ts'
import { Reader } from '../../formats/msgpack/reader.ts'
import { attempt, encodeTyped, field, float64, list, struct } from './struct.ts'

/** The only version that exists. */
const version = 1

const coordinate = struct({
  vec: field('Vec', list(float64)),
  error: field('Error', float64),
  adjustment: field('Adjustment', float64),
  height: field('Height', float64),
})

export function encodeCoordinate(value: Coordinate): Buffer {
  return encodeTyped(version, coordinate, value)
}

/** Returns undefined if the payload is malformed or of another version. The numbers are not checked. */
export function decodeCoordinate(payload: Buffer): Coordinate | undefined {
  if (payload[0] !== version) return undefined
  return attempt(() => coordinate.read(new Reader(payload, 1)))
}
