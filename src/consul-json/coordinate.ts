/** A network coordinate in requests and responses. */
import { coordinate, coordinateFields as declared } from '../records/coordinate.ts'
import { bodyFields, fromBody } from '../records/record.ts'

export const coordinateFields = bodyFields(declared)
export const coordinateOf = fromBody(declared)
export const coordinateJson = coordinate.toJson
