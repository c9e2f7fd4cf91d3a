/**
 * Runs the writes to an agent's own files: registrations, check results, known members, keys and tokens. On a stalled disk, each write
 * holds a thread. So only a few run at a time, and callers get an error instead of piling up.
 */
import { performance } from 'node:perf_hooks'
import { clearTimeout, setImmediate, setTimeout } from 'node:timers'
import { processLocal } from '../../base/process-local.ts'
import { isOverQuota } from './disk-space.ts'
import { ThreadShare } from './thread-share.ts'

const defaultStalledMs = 5_000
/** The delay before a failed write is retried. */
export const writeRetryMs = 1_000
/** A failure that is not repeated counts as current for this long. */
const failureVisibleMs = 5 * writeRetryMs

export interface WriteFailure {
  readonly kind: 'stalled' | 'full' | 'failing'
  readonly path: string
  readonly reason: string
}

export class WriteQueue {
  readonly #threads = new ThreadShare(1 / 4)
  readonly #stalledMs: number
  /** The writes that have been running for too long. */
  readonly #stalled = new Set<WriteFailure>()
  readonly #waiters = new Set<(error: Error) => void>()
  #failure: { readonly lastFailure: WriteFailure; readonly atMs: number } | undefined

  constructor(stalledMs: number = defaultStalledMs) {
    this.#stalledMs = stalledMs
  }

  get isStalled(): boolean {
    return this.#stalled.size > 0
  }

  /**
   * Rejects without calling `write` if the disk stalls first. A write that has begun is always awaited, so that the caller
   * can order the writes of a file.
   */
  run<T>(path: string, write: () => Promise<T>): Promise<T> {
    if (this.isStalled) return Promise.reject(this.#stallError())
    return this.#threads.run(() => this.#watch(path, write))
  }

  /** For callers that must respond: rejects as soon as the disk stalls, while the write continues. */
  unlessStalled<T>(work: () => Promise<T>): Promise<T> {
    if (this.isStalled) return Promise.reject(this.#stallError())
    return new Promise((resolve, reject) => {
      this.#waiters.add(reject)
      void work()
        .then(resolve, reject)
        .finally(() => this.#waiters.delete(reject))
    })
  }

  /** Undefined while writes succeed. */
  lastFailure(): WriteFailure | undefined {
    const [stalled] = this.#stalled
    const failure = this.#failure
    return (
      stalled ??
      (failure && performance.now() < failure.atMs + failureVisibleMs ? failure.lastFailure : undefined)
    )
  }

  async #watch<T>(path: string, write: () => Promise<T>): Promise<T> {
    const reason = `the disk has not finished a write for ${this.#stalledMs / 1_000} s`
    const stall: WriteFailure = { kind: 'stalled', path, reason }
    let isRunning = true
    // After a pause of the whole process, results that have arrived are read first.
    const timer = setTimeout(() => setImmediate(() => isRunning && this.#stall(stall)), this.#stalledMs)
    try {
      const result = await write()
      if (this.#failure?.lastFailure.path === path) this.#failure = undefined
      return result
    } catch (error) {
      const kind = isDiskFull(error) ? 'full' : 'failing'
      this.#failure = {
        lastFailure: { kind, path, reason: (error as Error).message },
        atMs: performance.now(),
      }
      throw error
    } finally {
      isRunning = false
      clearTimeout(timer)
      this.#stalled.delete(stall)
    }
  }

  #stall(stall: WriteFailure): void {
    this.#stalled.add(stall)
    const error = this.#stallError()
    this.#threads.rejectWaiting(error)
    for (const reject of this.#waiters) reject(error)
    this.#waiters.clear()
  }

  #stallError(): Error {
    const [{ path, reason }] = [...this.#stalled] as [WriteFailure]
    return Object.assign(new Error(`${reason} (${path}); check the disk`), { code: 'ETIMEDOUT' })
  }
}

export function isDiskFull(error: unknown): boolean {
  const cause = error as NodeJS.ErrnoException
  return cause.code === 'ENOSPC' || isOverQuota(cause)
}

/** The thread pool belongs to the process, so all embedded agents share this queue. */
export const fileWrites = processLocal(() => new WriteQueue())
