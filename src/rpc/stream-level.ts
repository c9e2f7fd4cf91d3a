import { newestLevel } from '../base/format-level.ts'

/** Both ends of a stream send the newest format level that they support. A later release can tell from it what it may send. */
export const levelMetadata = { format: String(newestLevel) } as const
