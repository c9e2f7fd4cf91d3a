import { internal, optional } from './record.ts'
import { text } from './types.ts'

/**
 * JSON of the fields whose exact form our other fields do not keep, such as an empty list instead of null. Only Consul agents need
 * it. Absent for most records, and for those of older releases.
 */
export const asSent = optional(internal(text))
