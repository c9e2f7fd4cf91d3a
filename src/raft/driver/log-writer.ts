import type { Clock } from '../../base/clock.ts'
import type { HardState, LogIndex, Persist } from '../core/types.ts'
import type { LogNotes, LogStore, StoredLog } from '../ports.ts'
import { shortageOf } from '../store-errors.ts'
import type { Conditions } from './health/conditions.ts'

/** Durations are counted in ticks of 25 ms at multiplier 1, so that a suspended process does not look like a slow disk. */
const slowTicks = 6
/** As long as the core waits before a leader steps down. */
const stalledTicks = 128
const retryTicks = 10
/** A commit index is stored at the first wake-up after `idleTicks`. If no heartbeat brings one, a timer does. */
const idleTicks = 6
const idleTicksMax = 10
/** A disk counts as slow after this many consecutive slow writes, until there has been none for `recoveredTicks`. */
const slowWritesMin = 4
const recoveredTicks = 800

interface WriterParts {
  readonly store: LogStore
  readonly clock: Clock
  readonly conditions: Conditions
  readonly tickMs: number
  /** What to store beside a log with this commit index. */
  readonly notes: (commit: LogIndex) => LogNotes
}

type Write = Omit<Persist, 'seq' | 'after'>

/** Writes to the log, retries for as long as a resource is short, and reports the disk's health. */
export class LogWriter {
  readonly #parts: WriterParts
  #stored: Pick<StoredLog, 'hard' | 'commit' | 'notes'>
  #writing: Promise<void> | undefined
  /** Ticks since the current attempt began. */
  #ticks = 0
  #idleAtMs: number
  #slowWrites = 0
  #ticksSinceSlow = 0
  #interruptPause: (() => void) | undefined
  #isStopped = false

  constructor(parts: WriterParts, stored: StoredLog) {
    this.#parts = parts
    this.#stored = stored
    this.#idleAtMs = parts.clock.nowMs() + idleTicks * parts.tickMs
  }

  /** Resolves once the batch is durable, however long that takes. Rejects if the disk failed or the server stops. */
  write(batch: Write): Promise<void> {
    const before = this.#writing
    const writing = before ? before.then(() => this.#write(batch)) : this.#write(batch)
    const forget = (): void => {
      if (this.#writing === writing) this.#writing = undefined
    }
    writing.then(forget, forget)
    return (this.#writing = writing)
  }

  /**
   * The commit index is stored with the next entries. If none follow, it gets a write of its own, or a server that restarts without a
   * leader would not serve the last writes. Returns undefined if there is nothing to do.
   */
  flushIfIdle(commit: LogIndex): Promise<void> | undefined {
    return this.#parts.clock.nowMs() >= this.#idleAtMs ? this.#flush(commit) : undefined
  }

  /** When `flushIfIdle` must be called again at the latest. `Infinity` if a call now leaves nothing to do. */
  flushDueMs(commit: LogIndex): number {
    const { clock, tickMs } = this.#parts
    const isWaiting = this.#lacks(commit) && clock.nowMs() < this.#idleAtMs
    return isWaiting ? this.#idleAtMs + (idleTicksMax - idleTicks) * tickMs : Number.POSITIVE_INFINITY
  }

  /** True if ticks may be skipped, because no duration is being counted. */
  get isIdle(): boolean {
    return !this.#writing && !this.#parts.conditions.has('disk-slow')
  }

  tick(): void {
    const { conditions, tickMs } = this.#parts
    this.#ticks++
    if (++this.#ticksSinceSlow === recoveredTicks) conditions.end('disk-slow')
    if (!this.#writing || this.#ticks % stalledTicks !== 0) return
    conditions.begin(
      'disk-stalled',
      `a write to the Raft log has not completed for ${((this.#ticks * tickMs) / 1_000).toFixed(1)} s; ` +
        'check the disk of the data directory; this server resumes automatically',
    )
  }

  /** Resolves when the store is no longer in use. `commit`: undefined after a failure. */
  async close(commit: LogIndex | undefined): Promise<void> {
    this.#isStopped = true
    this.#interruptPause?.()
    await Promise.allSettled([this.#writing ?? (commit === undefined ? undefined : this.#flush(commit))])
  }

  #flush(commit: LogIndex): Promise<void> | undefined {
    if (this.#writing || !this.#lacks(commit)) return undefined
    const { hard } = this.#stored
    return this.write({ hard, commit, entries: [], truncateFrom: undefined, reset: undefined })
  }

  /** Whether the store has yet to learn this commit index, or its notes. */
  #lacks(commit: LogIndex): boolean {
    const { hard, commit: stored, notes } = this.#stored
    if (commit < stored || hard.term === 0) return false
    return commit > stored || notes?.isCatchingUp !== this.#parts.notes(commit).isCatchingUp
  }

  async #write({ reset, ...batch }: Write): Promise<void> {
    const { store, clock, notes } = this.#parts
    const write = { ...batch, notes: notes(batch.commit) }
    for (;;) {
      const beganMs = clock.nowMs()
      this.#ticks = 0
      try {
        if (reset) await store.reset(reset.index, reset.term, write.hard)
        await store.persist(write)
        return this.#written(write, clock.nowMs() - beganMs)
      } catch (error) {
        await this.#outlast(error)
      }
    }
  }

  #written(
    { hard, commit, notes }: { hard: HardState; commit: LogIndex; notes: LogNotes },
    tookMs: number,
  ): void {
    const { clock, conditions, tickMs } = this.#parts
    this.#stored = { hard, commit, notes }
    this.#idleAtMs = clock.nowMs() + idleTicks * tickMs
    // A write that began during a sleep misses some ticks, so only the clock can show that it was fast.
    if (this.#ticks >= slowTicks) this.#slowWrites++
    else if (tookMs < slowTicks * tickMs) this.#slowWrites = 0
    for (const code of ['disk-stalled', 'disk-full', 'out-of-files'] as const) conditions.end(code)
    if (this.#slowWrites < slowWritesMin) return
    this.#ticksSinceSlow = 0
    conditions.begin(
      'disk-slow',
      `writes to the Raft log take ${Math.round(tookMs)} ms; move the data directory to a faster disk, ` +
        'or raise performance.raft_multiplier if leaders change',
    )
  }

  /** Only a shortage is worth another attempt. After a failed sync, the disk may have lost what it reports as written. */
  async #outlast(error: unknown): Promise<void> {
    const { clock, conditions, tickMs } = this.#parts
    const shortage = shortageOf(error)
    if (shortage === undefined || this.#isStopped) throw error
    conditions.end('disk-stalled')
    conditions.begin(shortage, (error as Error).message)
    this.#ticks = 0
    await new Promise<void>((resolve) => {
      const cancel = clock.after(retryTicks * tickMs, resolve)
      this.#interruptPause = () => {
        cancel()
        resolve()
      }
    })
    if (this.#isStopped) throw error
  }
}
