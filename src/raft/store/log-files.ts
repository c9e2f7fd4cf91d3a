/** The files of the log: numbered, and filled with zeros before they are used. */
import { constants, write } from 'node:fs'
import { mkdir, open, readFile, readdir, rm, type FileHandle } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { syncFolder } from '../../system/files/replace-file.ts'
import type { RecordOffset } from './log-outline.ts'

const ending = '.log'
/** Filling a file must not delay the writes to the current one for long. */
const fillBytes = 262_144
/** If each sync takes this long, the pieces grow, or the file would never be ready in time. */
const slowSyncMs = 50
const fillBytesMax = 2_097_152

/**
 * Writes are durable when they return, which saves a second call. On macOS, only `fdatasync` also waits for the cache of
 * the disk.
 */
const durable = process.platform === 'linux' ? constants.O_DSYNC : 0

export interface LogFile {
  readonly number: number
  readonly size: number
  readonly handle: FileHandle
}

/** A file to preallocate. A waiting writer may change these fields while the file is being filled. */
export interface Preallocation {
  size: number
  /** Set when a write of this size is waiting for the file. Filling then stops as soon as the file is large enough, with one sync. */
  neededBytes?: number
}

export class LogFiles {
  readonly logFolder: string
  readonly #folder: string

  constructor(logFolder: string) {
    this.logFolder = logFolder
    this.#folder = join(logFolder, 'entries')
  }

  /** Oldest first. Empty if there are none. */
  async numbers(): Promise<readonly number[]> {
    const names = await readdir(this.#folder).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return []
      throw error
    })
    return names
      .filter((name) => name.endsWith(ending))
      .map((name) => Number.parseInt(name))
      .toSorted((a, b) => a - b)
  }

  nameOf(number: number): string {
    return `${String(number).padStart(10, '0')}${ending}`
  }

  /** Undefined if the disk cannot read it. */
  content(number: number): Promise<Buffer | undefined> {
    return readFile(this.pathOf(number)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'EIO') return undefined
      throw error
    })
  }

  /** Undefined if the file was removed, or the disk cannot read it. */
  async part(number: number, at: number, end: number): Promise<Buffer | undefined> {
    const file = await open(this.pathOf(number)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined
      throw error
    })
    if (!file) return undefined
    try {
      const bytes = Buffer.allocUnsafe(end - at)
      const { bytesRead } = await file.read(bytes, 0, bytes.length, at)
      return bytes.subarray(0, bytesRead)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EIO') return undefined
      throw error
    } finally {
      await file.close()
    }
  }

  /** Resolves once the file and its name are durable. Replaces one with the same number. */
  async create(number: number, filling: Preallocation): Promise<LogFile> {
    const isNewFolder = (await mkdir(this.#folder, { recursive: true })) !== undefined
    // The group may read the data directory for backups, so it may read this too. Others may not.
    const file = await open(this.pathOf(number), 'w', 0o640)
    let size: number
    try {
      size = await fill(file, filling)
      const folders = isNewFolder ? [this.#folder, dirname(this.#folder)] : [this.#folder]
      await Promise.all([file.datasync(), ...folders.map(syncFolder)])
    } catch (error) {
      await rm(this.pathOf(number), { force: true })
      throw error
    } finally {
      await file.close()
    }
    return this.open(number, size)
  }

  async open(number: number, size: number): Promise<LogFile> {
    return { number, size, handle: await open(this.pathOf(number), constants.O_RDWR | durable) }
  }

  /** Removes what is left of an incomplete write, so that nothing follows the next one. */
  async clear({ file, at, end }: RecordOffset): Promise<void> {
    const opened = await this.open(file, end)
    await writeDurably(opened, Buffer.alloc(end - at), at).finally(() => opened.handle.close())
  }

  async remove(number: number): Promise<void> {
    await rm(this.pathOf(number), { force: true })
  }

  async removeAll(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true })
  }

  pathOf(number: number): string {
    return join(this.#folder, this.nameOf(number))
  }
}

/** Returns the size that the file got. The last piece is not synced. */
async function fill(file: FileHandle, filling: Preallocation): Promise<number> {
  const zeros = Buffer.alloc(Math.min(filling.size, fillBytesMax))
  let pieceBytes = fillBytes
  for (let size = 0; ;) {
    const { neededBytes } = filling
    const target = Math.max(filling.size, neededBytes ?? 0)
    const bytes = Math.min(neededBytes === undefined ? pieceBytes : Infinity, zeros.length, target - size)
    size += (await file.write(zeros, 0, bytes, size)).bytesWritten
    // Twice as much, so that the write after it finds room too.
    if (neededBytes !== undefined && size >= Math.min(target, 2 * neededBytes)) return size
    if (filling.neededBytes !== undefined) continue
    if (size >= target) return size
    const beganMs = performance.now()
    await file.datasync()
    if (performance.now() - beganMs > slowSyncMs) pieceBytes *= 2
  }
}

/** Resolves once the bytes are durable. */
export async function writeDurably({ handle }: LogFile, bytes: Buffer, at: number): Promise<void> {
  for (let done = 0; done < bytes.length;) done += await writePart(handle.fd, bytes.subarray(done), at + done)
  if (!durable) await handle.datasync()
}

/** The equivalent `FileHandle` method costs twice as much. */
function writePart(fd: number, bytes: Buffer, at: number): Promise<number> {
  return new Promise((resolve, reject) => {
    write(fd, bytes, 0, bytes.length, at, (error, count) => (error ? reject(error) : resolve(count)))
  })
}
