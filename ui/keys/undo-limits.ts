/** Whether the servers will keep the versions that undoing a deletion needs. Pure. */

/** A larger deletion records no versions. This is part of the log's format, and never changes. */
export const recordedKeysMax = 2_048
/** The servers trim versions to three quarters of `limits.kv_versions_size`. The page knows only its default. */
const keptBytesMax = 6 * 2 ** 20
const versionOverheadBytes = 620

interface Deletion {
  readonly count: number
  readonly bytes: number
  /** The servers show a version of any key. They have none if versions are turned off. */
  readonly hasVersions: boolean
}

export function obstacleToUndo({
  count,
  bytes,
  hasVersions,
}: Deletion): 'tooManyToUndo' | 'tooLargeToUndo' | 'noVersionsToUndo' | undefined {
  if (count > recordedKeysMax) return 'tooManyToUndo'
  if (!hasVersions) return 'noVersionsToUndo'
  return bytes + count * versionOverheadBytes > keptBytesMax ? 'tooLargeToUndo' : undefined
}
