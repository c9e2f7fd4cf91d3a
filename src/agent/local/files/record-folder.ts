import { hash } from 'node:crypto'
import { mkdir, readFile, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import pLimit from 'p-limit'
import type { Logger } from '../../../base/logger.ts'
import { replaceFile, syncFolder } from '../../../system/files/replace-file.ts'
import { fileWrites } from '../../../system/files/write-queue.ts'
import { system } from '../../../system/system.ts'

const unknown =
  'this version does not support this kind of registration and ignores it; upgrade this agent, or register it again'

/**
 * Small JSON records, one file each, replaced as a whole. A record is encoded only when it is written, so that many
 * changes in a row cost one write and the last one wins.
 */
export class RecordFolder {
  /** Whether `load` had to create the directory. */
  wasAbsent = false
  /** A full disk kept `load` from creating the directory. Without another attempt, writes would fail until a restart. */
  #isMissing = false
  readonly #path: string
  readonly #log: Logger
  /** By ID: the write in progress, and the one waiting behind it. */
  readonly #running = new Map<string, Promise<void>>()
  readonly #waiting = new Map<string, { readonly saved: Promise<void>; compose: () => unknown }>()
  /** The known content of each file. Many applications constantly re-register without changing anything. */
  readonly #written = new Map<string, string>()
  /** The files that exist, or may exist after a failed write. */
  readonly #existing = new Set<string>()
  readonly #syncs = pLimit(1)
  /** The sync of the directory that has not begun yet. */
  #nextSync: Promise<void> | undefined

  constructor(path: string, log: Logger) {
    this.#path = path
    this.#log = log
  }

  /**
   * Reads everything. Files that are not JSON are renamed; those that `decode` rejects are left for the version that
   * wrote them.
   */
  async load<T>(decode: (json: unknown) => T | undefined): Promise<T[]> {
    this.wasAbsent = await this.#create()
    const records: T[] = []
    for (const name of (await readdir(this.#path)).toSorted()) {
      if (!name.endsWith('.json')) continue
      const file = join(this.#path, name)
      const text = await readFile(file, 'utf8')
      const json = parse(text)
      this.#existing.add(file)
      // This lets an application re-register after a restart, even if the disk is full.
      if (json !== undefined) this.#written.set(file, text)
      const record = json === undefined ? undefined : decode(json)
      if (record !== undefined) records.push(record)
      else if (json === undefined) await this.#setAside(file)
      else this.#log.warn(unknown, { file })
    }
    // The last process may have exited between renaming a file and syncing the directory. If this fails, so will writes.
    if (records.length > 0) await syncFolder(this.#path).catch(() => this.#written.clear())
    return records
  }

  /** Returns false if the directory already exists. */
  async #create(): Promise<boolean> {
    this.#isMissing = true
    const created = await mkdir(this.#path, { recursive: true, mode: 0o700 })
    this.#isMissing = false
    return created !== undefined
  }

  /** Whether there may be a file for this ID. */
  mayHold(id: string): boolean {
    return this.#existing.has(this.#fileOf(id))
  }

  /** Resolves when the record is on disk, or deleted if `compose` returns undefined. Rejects if the disk stalls. */
  save(id: string, compose: () => unknown): Promise<void> {
    const isIdle = !this.#running.has(id) && !this.#waiting.has(id)
    if (fileWrites.isStalled && isIdle && this.#holds(this.#fileOf(id), textOf(compose())))
      return Promise.resolve()
    return fileWrites.unlessStalled(() => this.#enqueue(id, compose))
  }

  #enqueue(id: string, compose: () => unknown): Promise<void> {
    const waiting = this.#waiting.get(id)
    if (waiting) {
      waiting.compose = compose
      return waiting.saved
    }
    const write = async (): Promise<void> => {
      this.#waiting.delete(id)
      this.#running.set(id, saved)
      try {
        await this.#replace(this.#fileOf(id), next.compose)
      } finally {
        if (this.#running.get(id) === saved) this.#running.delete(id)
      }
    }
    const before = this.#running.get(id) ?? Promise.resolve()
    // The caller of the earlier write handles its failure.
    const saved = before.then(write, write)
    const next = { saved, compose }
    this.#waiting.set(id, next)
    return saved
  }

  /** Resolves when no writes are pending, whether they succeeded or not. */
  async idle(): Promise<void> {
    await Promise.allSettled([
      ...this.#running.values(),
      ...Array.from(this.#waiting.values(), ({ saved }) => saved),
    ])
  }

  #fileOf(id: string): string {
    return join(this.#path, `${hash('sha256', id)}.json`)
  }

  /** Whether the file certainly has this text, or is certainly absent if it is undefined. */
  #holds(file: string, text: string | undefined): boolean {
    return text === undefined ? !this.#existing.has(file) : this.#written.get(file) === text
  }

  async #replace(file: string, compose: () => unknown): Promise<void> {
    const text = textOf(compose())
    if (this.#holds(file, text)) return
    this.#written.delete(file)
    await fileWrites.run(this.#path, async () => {
      if (this.#isMissing) await this.#create()
      this.#existing.add(file)
      return text === undefined ? rm(file, { force: true }) : replaceFile(file, text)
    })
    await this.#syncFolder()
    if (text === undefined) this.#existing.delete(file)
    else this.#written.set(file, text)
  }

  /** A sync covers all files that were replaced before it began, so many concurrent registrations need only a few syncs. */
  #syncFolder(): Promise<void> {
    const begin = (): Promise<void> => {
      this.#nextSync = undefined
      return fileWrites.run(this.#path, () => syncFolder(this.#path))
    }
    return (this.#nextSync ??= this.#syncs(begin))
  }

  async #setAside(file: string): Promise<void> {
    const aside = `${file}.damaged`
    try {
      await system.files.retryWhileOpen(() => rename(file, aside))
      this.#log.warn('a registration file was damaged and has been renamed; register it again', {
        file: aside,
      })
    } catch (error) {
      this.#log.warn('a registration file is damaged and is ignored; register it again', { file, error })
    }
  }
}

const textOf = (record: unknown): string | undefined =>
  record === undefined ? undefined : JSON.stringify(record)

function parse(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined // The caller reports the file.
  }
}
