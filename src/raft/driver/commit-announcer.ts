import type { Clock } from '../../base/clock.ts'
import type { LogIndex } from '../core/types.ts'

/** How long the commit index waits for an append that announces it, before it is sent alone. */
const announceMs = 2
/** After this long without a commit, no append is likely to follow the next one. */
const quietMs = 20

/** The next append announces the commit index too. If none follows soon, or none is expected, a separate message does. */
export class CommitAnnouncer {
  readonly #clock: Clock
  readonly #announce: () => void
  #cancelTimer: (() => void) | undefined
  #unannouncedSinceMs: number | undefined
  #commit: LogIndex = 0
  #committedAtMs = Number.NEGATIVE_INFINITY
  #isLone = false

  constructor(clock: Clock, announce: () => void) {
    this.#clock = clock
    this.#announce = announce
  }

  update(commit: LogIndex, isUnannounced: boolean): void {
    if (commit !== this.#commit) this.#committed(commit)
    if (isUnannounced && this.#isLone) return this.#announce()
    if (!isUnannounced) this.#unannouncedSinceMs = undefined
    else this.#unannouncedSinceMs ??= this.#clock.nowMs()
    if (isUnannounced) this.#cancelTimer ??= this.#clock.after(announceMs, this.#onTimer)
  }

  stop(): void {
    this.#cancelTimer?.()
  }

  #committed(commit: LogIndex): void {
    const nowMs = this.#clock.nowMs()
    this.#isLone = nowMs - this.#committedAtMs >= quietMs
    this.#commit = commit
    this.#committedAtMs = nowMs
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
