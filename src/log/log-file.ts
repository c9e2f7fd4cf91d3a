/**
 * Writes the log to a file. As in Consul, a file that is large or old enough is renamed with a timestamp and replaced by a new one, so
 * tools that tail the log always find it under the same name.
 */
import { close, fstat, fstatSync, open, openSync, statSync, type Stats } from 'node:fs'
import { readdir, rename, rm } from 'node:fs/promises'
import { basename, dirname, extname, join, sep } from 'node:path'
import { promisify } from 'node:util'
import type { LogFileConfig } from '../config/log.ts'
import { LineWriter } from '../system/files/line-writer.ts'
import { isDiskFull } from '../system/files/write-queue.ts'

const [openFile, statFile, closeFile] = [promisify(open), promisify(fstat), promisify(close)]
const mode = 0o640

interface LogFileParts {
  readonly wallNowMs: () => number
  /**
   * Called once when a line cannot be written or a new file cannot be created; again only after a period without
   * errors.
   */
  readonly onFailure: (error: Error) => void
}

export class LogFile {
  readonly #config: LogFileConfig
  readonly #parts: LogFileParts
  readonly #folder: string
  readonly #name: string
  /** The names of rotated files, before and after the timestamp. */
  readonly #stem: string
  readonly #ending: string
  readonly #writer: LineWriter
  readonly #firstPruning: Promise<void>
  /** Undefined while the disk is too full to create it. */
  #file: number | undefined
  #bytes = 0
  #begunMs = 0
  #rotations = 0

  /** Appends to an existing file. Throws an error if it cannot be opened, unless the disk is full. */
  constructor(config: LogFileConfig, parts: LogFileParts) {
    const { path } = config
    this.#config = config
    this.#parts = parts
    const isFolder =
      path.endsWith('/') || path.endsWith(sep) || statSync(path, { throwIfNoEntry: false })?.isDirectory()
    this.#folder = isFolder ? path : dirname(path)
    this.#name = isFolder ? 'consul.log' : basename(path)
    this.#ending = extname(this.#name) || '.log'
    this.#stem = `${basename(this.#name, extname(this.#name))}-`
    const name = join(this.#folder, this.#name)
    this.#writer = new LineWriter({
      name,
      descriptor: () => this.#file ?? -1,
      prepare: () => this.#prepare(),
      onWritten: (bytes) => (this.#bytes += bytes),
      onFailure: parts.onFailure,
    })
    try {
      const file = openSync(name, 'a', mode)
      this.#use(file, fstatSync(file))
    } catch (error) {
      if (!isDiskFull(error)) throw error
    }
    // The limit may be new, and a full disk needs the space now. The next rotation reports a failure.
    this.#firstPruning = this.#forgetOld().catch(() => {})
  }

  /** A full or stalled disk must not stop the agent; other outputs of the log still receive every line. */
  readonly write = (line: string): void => this.#writer.write(line)

  /** Resolves when every line so far is written or lost. */
  async flushed(): Promise<void> {
    await Promise.all([this.#firstPruning, this.#writer.flushed()])
  }

  /** Resolves with the remaining capacity of the current file. If the file cannot be renamed, logging continues in it. */
  async #prepare(): Promise<number> {
    const { bytesMax, rotateMs } = this.#config
    const nowMs = this.#parts.wallNowMs()
    if (this.#file === undefined) await this.#open()
    else if (this.#bytes >= bytesMax || nowMs - this.#begunMs >= rotateMs)
      await this.#rotate(nowMs, this.#file)
    return bytesMax - this.#bytes
  }

  async #open(): Promise<void> {
    const file = await openFile(join(this.#folder, this.#name), 'a', mode)
    this.#use(file, await statFile(file))
  }

  #use(file: number, { size, birthtimeMs }: Stats): void {
    this.#file = file
    this.#bytes = size
    // Some file systems do not store the creation time.
    this.#begunMs = (size > 0 && birthtimeMs) || this.#parts.wallNowMs()
  }

  async #rotate(nowMs: number, former: number): Promise<void> {
    // Consul uses nanoseconds; using as many digits makes the files of both products sort correctly. Several files may fill up within a
    // millisecond.
    const fraction = String(this.#rotations++ % 1_000_000).padStart(6, '0')
    const archive = join(this.#folder, `${this.#stem}${nowMs}${fraction}${this.#ending}`)
    await rename(join(this.#folder, this.#name), archive).catch((error: NodeJS.ErrnoException) => {
      // Another program may have moved the file, or creating the next one may have failed last time.
      if (error.code !== 'ENOENT') throw error
    })
    await this.#open()
    await closeFile(former)
    await this.#forgetOld()
  }

  async #forgetOld(): Promise<void> {
    const { keep } = this.#config
    if (keep === Infinity) return
    const isOurs = (name: string): boolean =>
      name.startsWith(this.#stem) &&
      name.endsWith(this.#ending) &&
      /^\d+$/.test(name.slice(this.#stem.length, -this.#ending.length))
    const names = (await readdir(this.#folder)).filter(isOurs).toSorted()
    for (const name of names.slice(0, Math.max(0, names.length - keep)))
      await rm(join(this.#folder, name), { force: true })
  }
}
