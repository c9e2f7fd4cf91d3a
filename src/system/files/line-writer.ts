/** Appends lines to a log without blocking the event loop, even if the disk stalls. */
import { write, writeSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { processLocal } from '../../base/process-local.ts'

const writeSome = promisify(write)

/** About 40,000 lines of a log, or 15,000 requests of an audit log. */
const pendingBytesMax = 8_388_608
const stalledMs = 5_000
/** How long a failure counts as current if no other line follows. */
const failureVisibleMs = 60_000

export interface LineTarget {
  /** The name used in error messages. */
  readonly name: string
  /** The open file. */
  readonly descriptor: () => number
  /**
   * Called before each write; may open another file. Resolves with the number of bytes that can be written before the next call. If it
   * rejects, the lines are still written.
   */
  readonly prepare?: () => Promise<number>
  readonly onWritten?: (bytes: number) => void
  /** Called once when lines are lost or `prepare` fails; again only after a write without errors. */
  readonly onFailure: (error: Error) => void
}

export interface LogFailure {
  readonly name: string
  readonly reason: string
}

/** The writers with pending lines or a failure. */
const unsettled = processLocal(() => new Set<LineWriter>())

export class LineWriter {
  readonly #target: LineTarget
  #pending: Buffer[] = []
  #pendingBytes = 0
  #writing: Promise<void> | undefined
  #writingSinceMs = 0
  #failure: { readonly reason: string; readonly atMs: number } | undefined
  /** Whether something has failed since the current write began. */
  #hasFailed = false
  /** A full disk has cut off the last line, so the next one must not continue it. */
  #isTorn = false

  constructor(target: LineTarget) {
    this.#target = target
  }

  /** Drops the line if too many are waiting for the disk. */
  readonly write = (line: string | Uint8Array): void => {
    if (this.#pendingBytes >= pendingBytesMax) {
      return this.#fail(new Error(`${pendingBytesMax} bytes are already waiting for the disk`))
    }
    const bytes = Buffer.from(line)
    this.#pending.push(bytes)
    this.#pendingBytes += bytes.length
    unsettled.add(this)
    this.#writing ??= this.#writeAll()
  }

  /** Resolves when every line so far is written or lost. */
  async flushed(): Promise<void> {
    await this.#writing
  }

  /** For use while the process exits, when the event loop no longer runs. */
  flushSync(): void {
    try {
      if (this.#pending.length > 0) writeSync(this.#target.descriptor(), this.#take(Infinity))
    } catch {
      // There is no place left to report it.
    }
  }

  lastFailure(): LogFailure | undefined {
    const { name } = this.#target
    const nowMs = performance.now()
    if (this.#writing && nowMs > this.#writingSinceMs + stalledMs) {
      return { name, reason: `the disk has not finished a write for ${stalledMs / 1_000} s` }
    }
    const failure = this.#failure
    return failure && nowMs < failure.atMs + failureVisibleMs ? { name, reason: failure.reason } : undefined
  }

  async #writeAll(): Promise<void> {
    const fail = (error: Error): undefined => {
      this.#fail(error)
    }
    while (this.#pending.length > 0) {
      this.#writingSinceMs = performance.now()
      this.#hasFailed = false
      const roomBytes = await this.#target.prepare?.().catch(fail)
      await this.#append(this.#take(roomBytes ?? Infinity)).catch(fail)
      if (!this.#hasFailed) this.#failure = undefined
    }
    this.#writing = undefined
    if (!this.#failure) unsettled.delete(this)
  }

  /** Takes whole lines, up to and including the one that reaches `roomBytes`. */
  #take(roomBytes: number): Buffer {
    let [count, bytes] = [0, 0]
    for (const line of this.#pending) {
      count += 1
      bytes += line.length
      if (bytes >= roomBytes) break
    }
    this.#pendingBytes -= bytes
    return Buffer.concat([Buffer.from(this.#isTorn ? '\n' : ''), ...this.#pending.splice(0, count)])
  }

  async #append(lines: Buffer): Promise<void> {
    for (let at = 0; at < lines.length;) {
      const { bytesWritten } = await writeSome(this.#target.descriptor(), lines, at, lines.length - at, null)
      at += bytesWritten
      this.#isTorn = at < lines.length && lines[at - 1] !== 0x0a
      this.#target.onWritten?.(bytesWritten)
    }
  }

  #fail(error: Error): void {
    const isNews = !this.#failure
    this.#failure = { reason: error.message, atMs: performance.now() }
    this.#hasFailed = true
    if (isNews) this.#target.onFailure(error)
  }
}

/** The logs of this process that are losing lines, or waiting for their disk. */
export function logFailures(): LogFailure[] {
  return [...unsettled].flatMap((writer) => writer.lastFailure() ?? [])
}

/** Resolves when all logs of this process are written, or after `limitMs`. */
export async function flushLogs(limitMs: number): Promise<void> {
  const all = Promise.all([...unsettled].map((writer) => writer.flushed()))
  await Promise.race([all, delay(limitMs, undefined, { ref: false })])
}

/** For the `exit` event, after an uncaught exception: the last lines explain it. */
export function flushLogsSync(): void {
  for (const writer of unsettled) if (!writer.lastFailure()) writer.flushSync()
}
