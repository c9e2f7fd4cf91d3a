import type { Clock } from '../../base/clock.ts'

/** How long the commit index waits for an append that announces it, before it is sent alone. */
const announceMs = 2

/** The next append announces the commit index too. If none follows soon, a separate message does. */
export class CommitAnnouncer {
  readonly #clock: Clock
  readonly #announce: () => void
  #cancelTimer: (() => void) | undefined
  #unannouncedSinceMs: number | undefined

  constructor(clock: Clock, announce: () => void) {
    this.#clock = clock
    this.#announce = announce
  }

  update(isUnannounced: boolean): void {
    if (!isUnannounced) this.#unannouncedSinceMs = undefined
    else this.#unannouncedSinceMs ??= this.#clock.nowMs()
    if (isUnannounced) this.#cancelTimer ??= this.#clock.after(announceMs, this.#onTimer)
  }

  stop(): void {
    this.#cancelTimer?.()
  }

  /** Appends do not cancel the timer, because restarting it costs more than a spurious wake-up. */
  readonly #onTimer = (): void => {
    this.#cancelTimer = undefined
    if (this.#unannouncedSinceMs === undefined) return
    const restMs = this.#unannouncedSinceMs + announceMs - this.#clock.nowMs()
    if (restMs > 0) this.#cancelTimer = this.#clock.after(restMs, this.#onTimer)
    else this.#announce()
  }
}
