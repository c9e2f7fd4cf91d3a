import { newestLevel } from '../base/format-level.ts'

/** Both ends of a stream send the newest format level that they support. Agents of 0.5.0 read it, to know what they may send. */
export const levelMetadata = { format: String(newestLevel) } as const
