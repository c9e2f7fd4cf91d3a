/**
 * Tracks whether this server is in contact with the leader. A server that is cut off or suspended sees all its targets
 * fail, so a failure counts only if there was contact from before the probe until after it.
 */
import type { Clock } from '../../../base/clock.ts'

/** A longer gap between two responses from the leader counts as an outage. */
const gapMsMax = 1_000

interface Waiter {
  readonly beganMs: number
  readonly endedMs: number
  readonly resolve: (isConfirmed: boolean) => void
}

export class Contact {
  readonly #clock: Pick<Clock, 'nowMs'>
  #lastMs = -Infinity
  /** When the current period of uninterrupted contact began. */
  #sinceMs = Infinity
  #waiting: Waiter[] = []

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** Records that the leader responded to a request sent at `askedMs`. */
  noteAnswer(askedMs: number): void {
    const nowMs = this.#clock.nowMs()
    if (nowMs - this.#lastMs > gapMsMax) this.#sinceMs = nowMs
    this.#lastMs = nowMs
    const answered = this.#waiting.filter(({ endedMs }) => endedMs <= askedMs)
    this.#waiting = this.#waiting.filter(({ endedMs }) => endedMs > askedMs)
    for (const { beganMs, resolve } of answered) resolve(beganMs >= this.#sinceMs)
  }

  /** Resolves at the next contact: true if there has been no outage since `beganMs`. */
  confirm(beganMs: number): Promise<boolean> {
    return new Promise((resolve) => this.#waiting.push({ beganMs, endedMs: this.#clock.nowMs(), resolve }))
  }
}
