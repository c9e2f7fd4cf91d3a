import { BoundedMap } from './bounded-map.ts'
import type { Clock } from './clock.ts'
import type { Fields, Logger } from './logger.ts'

export interface ThrottleLimits {
  /** A line is written once in this time. Default: a minute. */
  readonly periodMs?: number
  /** How many different lines are written in that time. Default: 20. */
  readonly linesMax?: number
}

/** Limits log lines that others can cause at will. The next line that is written counts those that were omitted. */
export class LogThrottle {
  readonly #log: Logger
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #periodMs: number
  readonly #linesMax: number
  /** Oldest first. */
  readonly #written: BoundedMap<unknown, { readonly atMs: number; repeats: number }>
  #overflow = 0

  constructor(
    log: Logger,
    clock: Pick<Clock, 'nowMs'>,
    { periodMs = 60_000, linesMax = 20 }: ThrottleLimits = {},
  ) {
    this.#log = log
    this.#clock = clock
    this.#periodMs = periodMs
    this.#linesMax = linesMax
    this.#written = new BoundedMap({ countMax: linesMax })
  }

  /** Lines with the same `key` count as repetitions. */
  warn(message: string, fields: Fields, key: unknown = message): void {
    const omittedLines = this.admit(key)
    if (omittedLines === undefined) return
    this.#log.warn(message, omittedLines > 0 ? { ...fields, omittedLines } : fields)
  }

  /** Returns undefined if the line must be omitted, and otherwise how many were omitted before it. */
  admit(key: unknown = {}): number | undefined {
    const nowMs = this.#clock.nowMs()
    const last = this.#written.get(key)
    if (last && nowMs - last.atMs < this.#periodMs) {
      last.repeats++
      return undefined
    }
    const [oldest] = this.#written.values()
    if (oldest && this.#written.size === this.#linesMax && nowMs - oldest.atMs < this.#periodMs) {
      this.#overflow++
      return undefined
    }
    const omitted = (last?.repeats ?? 0) + this.#overflow
    this.#overflow = 0
    this.#written.set(key, { atMs: nowMs, repeats: 0 })
    return omitted
  }
}
