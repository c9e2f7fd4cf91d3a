import type { StatsFs } from 'node:fs'
import { constants } from 'node:os'

/** The fields of `statfs` that are used here. */
export type DiskStats = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail'> & Partial<Pick<StatsFs, 'frsize'>>

export interface DiskSpace {
  /** The free space that is available to this user. */
  readonly freeBytes: number
  readonly totalBytes: number
}

const reservedBytesMax = 67_108_864

/**
 * Disk space that snapshots leave for the log. A snapshot can wait, but if the log cannot be written, the process exits. Smaller on small
 * disks, so that they can hold snapshots too.
 */
export function reservedBytes(totalBytes: number): number {
  return Math.min(reservedBytesMax, totalBytes / 4)
}

export function spaceOf({ bsize, frsize, blocks, bavail }: DiskStats): DiskSpace {
  // `blocks` and `bavail` count fragments. Node.js before 26 does not report the fragment size,
  // but it nearly always equals the block size.
  const unitBytes = frsize || bsize
  return { freeBytes: bavail * unitBytes, totalBytes: blocks * unitBytes }
}

/** Node.js has no code for this error, and only its number as a message. */
export function isOverQuota({ errno }: NodeJS.ErrnoException): boolean {
  return errno === -constants.errno.EDQUOT
}
