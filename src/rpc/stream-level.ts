import type { Metadata } from '@grpc/grpc-js'
import { firstLevel, newestLevel } from '../base/format-level.ts'

/** Both ends of a stream send the newest format level that they support, because they reject unknown messages. */
export const levelMetadata = { format: String(newestLevel) } as const

/** Returns the highest format level that both ends support. */
export function sharedLevel(metadata: Metadata): number {
  const [theirLevel = firstLevel] = metadata.get('format')
  return Math.min(newestLevel, Number(theirLevel))
}
