import type { Clock } from '../../../base/clock.ts'

const periodMs = 100
/** Sending this many messages takes about half of the period. */
const perPeriod = 500
/** Raft's heartbeats use the same event loop. */
const perTurn = 64

/**
 * Lets streams send in FIFO order, at a limited rate. A stream that has to wait sends all changes from that time in one message, so more
 * changes make messages longer rather than more frequent.
 */
export class Pacer {
  readonly #clock: Clock
  readonly #due = new Set<() => void>()
  #isScheduled = false
  #left = 0
  #periodEndMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(send: () => void): void {
    this.#due.add(send)
    this.#schedule()
  }

  remove(send: () => void): void {
    this.#due.delete(send)
  }

  #schedule(): void {
    if (this.#isScheduled || this.#due.size === 0) return
    this.#isScheduled = true
    const waitMs = this.#left > 0 ? 0 : this.#periodEndMs - this.#clock.nowMs()
    if (waitMs > 0) this.#clock.after(waitMs, this.#release)
    else this.#clock.soon(this.#release)
  }

  readonly #release = (): void => {
    const nowMs = this.#clock.nowMs()
    if (nowMs >= this.#periodEndMs) [this.#periodEndMs, this.#left] = [nowMs + periodMs, perPeriod]
    let count = 0
    for (const send of this.#due) {
      if (this.#left === 0 || count++ === perTurn) break
      this.#due.delete(send)
      this.#left--
      send()
    }
    this.#isScheduled = false
    this.#schedule()
  }
}
