import { mkdir, open, readdir, rename, rm, statfs, type FileHandle } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { reservedBytes, spaceOf, type DiskStats } from '../../system/files/disk-space.ts'
import { syncFolder } from '../../system/files/replace-file.ts'
import { failure, isFailure, type RegistryError } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Chunks, SnapshotMeta, SnapshotStore, StoredSnapshot } from '../ports.ts'
import { encodeSnapshot, inBlocks, inspectSnapshot, readContent } from './snapshot-format.ts'
import { system } from '../../system/system.ts'

const ending = '.snapshot'
const partialEnding = '.partial'
/** Name of the damaged snapshot that was moved aside last. Only one is kept. */
const damagedName = 'damaged'
const keptMax = 2

/** Returns how much space is reserved for the log if a snapshot must not grow any more, else undefined. */
export function reservedForLog(stats: DiskStats): number | undefined {
  const { freeBytes, totalBytes } = spaceOf(stats)
  const reserved = reservedBytes(totalBytes)
  return freeBytes < reserved ? reserved : undefined
}

/**
 * Stores each snapshot in its own file. A file gets its final name only once all of it is durable. A snapshot
 * that is being read may lose its name, but its content stays readable.
 */
export class FileSnapshotStore implements SnapshotStore {
  readonly #folder: string
  readonly #log: Logger
  #prepared: Promise<void> | undefined
  /** The newest snapshot that was checked and is intact. */
  #newest: StoredSnapshot | undefined
  #writes = 0

  constructor(folder: string, log: Logger) {
    this.#folder = folder
    this.#log = log
  }

  async newest(): Promise<StoredSnapshot | undefined> {
    await this.#prepare()
    for (const name of this.#newest ? [] : await this.#names()) {
      this.#newest = await this.#inspect(name)
      if (this.#newest) break
    }
    return this.#newest
  }

  async write(meta: SnapshotMeta, content: Chunks): Promise<StoredSnapshot> {
    await this.#prepare()
    const partial = join(this.#folder, `${++this.#writes}${partialEnding}`)
    try {
      const stored = await withFile(partial, 'wx+', async (file) => {
        await file.writeFile(this.#whileThereIsSpace(inBlocks(encodeSnapshot(meta, content))))
        await file.sync()
        // The log will be compacted because of this file, so check that it can be read.
        return inspectSnapshot(file, partial)
      })
      await system.files.retryWhileOpen(() => rename(partial, join(this.#folder, nameOf(meta))))
      await syncFolder(this.#folder)
      if (stored.index >= (this.#newest?.index ?? 0)) this.#newest = stored
      await this.#removeOld()
      return stored
    } catch (error) {
      await rm(partial, { force: true })
      throw this.#explain(error)
    }
  }

  async *read(snapshot: SnapshotMeta): Chunks {
    let file: FileHandle | undefined
    try {
      file = await open(join(this.#folder, nameOf(snapshot)))
      yield* readContent(file)
    } catch (error) {
      // Makes the next call of `newest` check the files again and move the damaged one aside.
      this.#newest = undefined
      throw error
    } finally {
      await file?.close()
    }
  }

  async makeRoom(): Promise<boolean> {
    try {
      if (reservedForLog(await statfs(this.#folder)) === undefined) return false
      if (await this.newest()) await this.#removeOld(1)
      return true
    } catch {
      return false // the next call tries again
    }
  }

  async clear(): Promise<void> {
    await this.#prepare()
    this.#newest = undefined
    await this.#removeOld(0)
    await syncFolder(this.#folder)
  }

  #prepare(): Promise<void> {
    return (this.#prepared ??= this.#begin())
  }

  async #begin(): Promise<void> {
    await mkdir(this.#folder, { recursive: true })
    await syncFolder(dirname(this.#folder))
    for (const name of await readdir(this.#folder)) {
      if (!name.endsWith(partialEnding)) continue
      await rm(join(this.#folder, name))
      this.#log.info('removed an incomplete snapshot', { file: name })
    }
  }

  /** Names of the snapshots, newest first. */
  async #names(): Promise<string[]> {
    return (await readdir(this.#folder))
      .filter((name) => name.endsWith(ending))
      .toSorted()
      .reverse()
  }

  async #inspect(name: string): Promise<StoredSnapshot | undefined> {
    const path = join(this.#folder, name)
    try {
      return await withFile(path, 'r', (file) => inspectSnapshot(file, path))
    } catch (error) {
      if (!isFailure(error, 'snapshot.damaged') && (error as NodeJS.ErrnoException).code !== 'EIO')
        throw error
      const aside = join(this.#folder, damagedName)
      await system.files.retryWhileOpen(() => rename(path, aside))
      const { message: reason } = error as Error
      this.#log.error('moved a damaged snapshot aside; check the disk', { file: path, aside, reason })
      return undefined
    }
  }

  /** A small snapshot may use half of what is left of the reserve, because it lets the log shrink. */
  async *#whileThereIsSpace(blocks: Chunks): Chunks {
    let bytes = 0
    for await (const block of blocks) {
      const stats = await statfs(this.#folder)
      const reservedBytes = reservedForLog(stats)
      bytes += block.length
      if (reservedBytes !== undefined && bytes > spaceOf(stats).freeBytes - block.length) {
        throw this.#notWritten(
          `the last ${Math.ceil(reservedBytes / 1_048_576)} MiB of disk space are reserved for the Raft log`,
        )
      }
      yield block
    }
  }

  async #removeOld(kept = keptMax): Promise<void> {
    const old = (await this.#names()).slice(kept)
    // A concurrent write may be removing the same files.
    for (const name of old) await rm(join(this.#folder, name), { force: true })
  }

  #explain(error: unknown): unknown {
    const isSystemError = error instanceof Error && 'syscall' in error
    return isSystemError ? this.#notWritten(error.message) : error
  }

  #notWritten(reason: string): RegistryError {
    return failure('raft.snapshot-not-written', { folder: this.#folder, reason })
  }
}

/** The names sort in the order of the indexes. */
function nameOf({ index, term }: SnapshotMeta): string {
  return `${String(index).padStart(16, '0')}-${term}${ending}`
}

async function withFile<T>(path: string, flags: string, use: (file: FileHandle) => Promise<T>): Promise<T> {
  const file = await open(path, flags)
  try {
    return await use(file)
  } finally {
    await file.close()
  }
}
