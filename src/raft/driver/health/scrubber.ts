import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { LogStore } from '../../ports.ts'
import { damageOf } from '../../store-errors.ts'
import type { Snapshots } from '../snapshots.ts'

/** 4 MiB per second. */
const bytesPerMs = 4_194
/** Between passes, the scrubber rests for at least this multiple of the time that it worked. */
const restFactor = 10

interface ScrubberParts {
  readonly store: LogStore
  readonly snapshots: Snapshots
  readonly clock: Clock
  readonly log: Logger
}

/** Reads the log and the newest snapshot slowly, so that damage is found while the state in memory can replace it. */
export class Scrubber {
  readonly #parts: ScrubberParts
  readonly #everyMs: number
  #cancelTimer: () => void
  #interrupt: (() => void) | undefined
  #isStopped = false

  constructor(parts: ScrubberParts, everyMs: number) {
    this.#parts = parts
    this.#everyMs = everyMs
    this.#cancelTimer = parts.clock.after(everyMs, this.#begin)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelTimer()
    this.#interrupt?.()
  }

  readonly #begin = (): void => void this.#pass()

  async #pass(): Promise<void> {
    const { store, snapshots, clock, log } = this.#parts
    const beganMs = clock.nowMs()
    try {
      await this.#slowly(snapshots.verify())
      await this.#slowly(store.verify())
    } catch (error) {
      const damage = damageOf(error)
      if (damage !== undefined) snapshots.replaceDamaged(damage)
      else if (!this.#isStopped)
        log.warn('could not verify the Raft log; trying again later', { error: String(error) })
    }
    const restMs = Math.max(this.#everyMs, restFactor * (clock.nowMs() - beganMs))
    if (!this.#isStopped) this.#cancelTimer = clock.after(restMs, this.#begin)
  }

  async #slowly(steps: AsyncIterable<number>): Promise<void> {
    if (this.#isStopped) return
    for await (const bytes of steps) {
      if (this.#isStopped) return
      await new Promise<void>((resolve) => {
        this.#interrupt = resolve
        this.#cancelTimer = this.#parts.clock.after(bytes / bytesPerMs, resolve)
      })
    }
  }
}
