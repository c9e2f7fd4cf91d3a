/** Persists the cache in a file. A disk problem only affects that file, never the in-memory cache. */
import { readFile, rm } from 'node:fs/promises'
import pLimit from 'p-limit'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { replaceFile } from '../../../system/files/replace-file.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import { withTimeout } from '../../../base/timeout.ts'
import { encodeCache, restoreCache, type FileParts } from './cache-file.ts'
import type { Cache } from './cache.ts'

/** A change is saved after `delayMs`, but no sooner than `intervalMs` after the last save. */
const [delayMs, intervalMs] = [200, 5_000]
/** A large cache is saved less often, so that it writes no more than this on average. */
const bytesPerMs = 200
/** The file records when a server last confirmed it, so it is rewritten this often to keep that time recent. */
const refreshMs = 300_000
/** The longest that a stalled disk may delay the agent's startup and shutdown. */
const diskMsMax = 3_000

interface SaverParts {
  readonly cache: Cache
  readonly file: string
  readonly scope: string
  readonly clock: Clock
  readonly wallNowMs: () => number
  readonly log: Logger
}

export class Saver {
  readonly #parts: SaverParts
  readonly #saves = pLimit(1)
  #isQueued = false
  #isStopped = false
  #timer: { readonly atMs: number; readonly cancel: Stop } | undefined
  #notBeforeMs = Number.NEGATIVE_INFINITY
  #failure: string | undefined

  constructor(parts: SaverParts) {
    this.#parts = parts
  }

  /** Fills the cache from the file, and saves it from then on. Never rejects. */
  async start(): Promise<void> {
    const { cache, file, clock, log } = this.#parts
    try {
      const text = await withTimeout(clock, diskMsMax, readFile(file, 'utf8'))
      if (text === undefined) throw new Error(`the disk did not respond within ${diskMsMax} ms`)
      restoreCache(cache, text, this.#fileParts())
      log.info('read the cache from disk', { entries: cache.size, bytes: cache.bytes })
      this.#saveIn(refreshMs)
    } catch (error) {
      const { code, message: reason } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT') log.warn('cannot read the saved cache, so it starts empty', { file, reason })
    }
    cache.changed.add(() => this.#saveIn(Math.max(delayMs, this.#notBeforeMs - clock.nowMs())))
    cache.revoked.add(() => this.#saveIn(0))
  }

  conditions(): readonly Condition[] {
    if (this.#failure === undefined) return []
    const problem = `cannot write ${this.#parts.file} (${this.#failure}), so the cache would not survive a restart`
    return [{ code: 'cache-not-saved', message: `${problem}; free space on that disk, or repair it` }]
  }

  /** Saves for the last time. Call it before the cache stops. */
  async stop(): Promise<void> {
    const isNeeded = this.#timer !== undefined
    this.#timer?.cancel()
    this.#isStopped = true
    if (isNeeded) this.#enqueue()
    const drained = this.#saves(() => {})
    await withTimeout(this.#parts.clock, diskMsMax, drained)
  }

  /** Call after `stop`. */
  async remove(): Promise<void> {
    const { file, log } = this.#parts
    await rm(file, { force: true }).catch((error: unknown) =>
      log.warn('cannot remove the saved cache', { file, error }),
    )
  }

  #fileParts(): FileParts {
    const { scope, clock, wallNowMs } = this.#parts
    return { scope, nowMs: clock.nowMs(), wallNowMs: wallNowMs() }
  }

  #saveIn(ms: number): void {
    const { clock } = this.#parts
    const atMs = clock.nowMs() + ms
    if (this.#isStopped || (this.#timer && this.#timer.atMs <= atMs)) return
    this.#timer?.cancel()
    const cancel = clock.after(ms, () => {
      this.#timer = undefined
      this.#enqueue()
    })
    this.#timer = { atMs, cancel }
  }

  #enqueue(): void {
    if (this.#isQueued) return
    this.#isQueued = true
    void this.#saves(() => this.#save())
  }

  async #save(): Promise<void> {
    const { cache, file, clock } = this.#parts
    this.#isQueued = false
    this.#notBeforeMs = clock.nowMs() + Math.max(intervalMs, cache.bytes / bytesPerMs)
    try {
      const text = await encodeCache(cache, this.#fileParts())
      await (text === undefined ? rm(file, { force: true }) : replaceFile(file, text))
      this.#failure = undefined
      if (text !== undefined) this.#saveIn(refreshMs)
    } catch (error) {
      this.#failure = (error as Error).message
      // The old file may contain data that a revoked token read.
      await rm(file, { force: true }).catch(() => {})
      this.#saveIn(Math.max(intervalMs, this.#notBeforeMs - clock.nowMs()))
    }
  }
}
