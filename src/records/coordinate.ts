/** A network coordinate. Its type is in `base`, because gossip computes with it. */
import type { Coordinate } from '../domain/coordinate.ts'
import { field, record, type RecordType } from './record.ts'
import { list, real } from './types.ts'

export const coordinateFields = {
  vec: field('Vec', list(real)),
  error: field('Error', real),
  adjustment: field('Adjustment', real),
  height: field('Height', real),
}

export const coordinate: RecordType<Coordinate> = record(coordinateFields)
