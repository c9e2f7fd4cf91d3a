/** Measures the disk of a server for its quota, and warns before it has no room for the Raft log. */
import { readdir, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { MiB } from '../../formats/bytes.ts'
import type { Clock } from '../../base/clock.ts'
import { reservedBytes, spaceOf, type DiskSpace } from '../../system/files/disk-space.ts'
import type { Logger } from '../../base/logger.ts'
import type { Metrics } from '../../domain/metrics.ts'

const everyMs = 10_000
/** The polling interval while space is scarce, so that writes resume soon after space is freed. */
const scarceEveryMs = 1_000

/** The threshold is lower on small disks, but never below the free space at which snapshots stop being written. */
function scarceBytes(totalBytes: number): number {
  return Math.max(Math.min(512 * MiB, totalBytes / 10), reservedBytes(totalBytes))
}

interface Tools {
  readonly clock: Clock
  readonly metrics: Metrics
}

export interface DiskUse extends DiskSpace {
  /** The space used by the Raft log and snapshots. */
  readonly raftBytes: number
}

export class DiskWatch {
  /** Undefined until it was measured. */
  use: DiskUse | undefined
  /** Undefined while there is enough space. */
  warning: string | undefined
  readonly #folder: string
  readonly #log: Logger

  constructor(folder: string, log: Logger) {
    this.#folder = folder
    this.#log = log
  }

  get freeBytes(): number | undefined {
    return this.use?.freeBytes
  }

  async look(): Promise<void> {
    const raft = join(this.#folder, 'raft')
    const before = await folderBytes(raft)
    // Some file systems do not report their capacity.
    const stats = await statfs(this.#folder).catch(() => undefined)
    if (!stats || stats.blocks === 0) return
    // A snapshot that is written or deleted meanwhile must not be attributed to another application.
    const sizes = [before, await folderBytes(raft)].filter((bytes) => bytes !== undefined)
    this.measured(spaceOf(stats), sizes.length > 0 ? Math.max(...sizes) : undefined)
  }

  measured({ freeBytes, totalBytes }: DiskSpace, raftBytes = this.use?.raftBytes ?? 0): void {
    this.use = { freeBytes, totalBytes, raftBytes }
    const isWarned = this.warning !== undefined
    // The warning clears at a slightly higher threshold, so that it does not flap.
    const isScarce = freeBytes < scarceBytes(totalBytes) * (isWarned ? 1.25 : 1)
    this.warning = isScarce ? this.#say(freeBytes) : undefined
    if (this.warning !== undefined && !isWarned) this.#log.warn(this.warning)
    if (!isScarce && isWarned) this.#log.info('the disk has enough space again', { folder: this.#folder })
  }

  #say(freeBytes: number): string {
    const left = `${Math.floor(freeBytes / MiB)} MiB`
    return `the disk of ${this.#folder} is nearly full (${left} left); free some space, because this server cannot write when it is full`
  }
}

/** Undefined if the directory cannot be listed, for example without file descriptors. */
async function folderBytes(folder: string): Promise<number | undefined> {
  const names = await readdir(folder, { recursive: true }).catch(() => undefined)
  if (!names) return undefined
  let bytes = 0
  // One at a time, so that a disk that stalls blocks only one thread.
  for (const name of names)
    bytes += 512 * ((await stat(join(folder, name)).catch(() => undefined))?.blocks ?? 0)
  return bytes
}

/** The returned function stops this. */
export function watchDisk(disk: DiskWatch, { clock, metrics }: Tools): () => void {
  metrics.gauge('raft.disk_free_bytes', () => disk.freeBytes)
  let isStopped = false
  let cancel = (): void => {}
  const look = async (): Promise<void> => {
    await disk.look()
    if (!isStopped)
      cancel = clock.after(disk.warning === undefined ? everyMs : scarceEveryMs, () => void look())
  }
  void look()
  return () => {
    isStopped = true
    cancel()
  }
}
