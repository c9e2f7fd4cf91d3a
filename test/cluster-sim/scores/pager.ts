import type { Scores } from './scores.ts'

export type ServiceState = 'passing' | 'degraded' | 'down' | 'maintenance' | 'empty'

/** A page refers to a failure that ended at most this long ago. */
const recentMs = 120_000
/** An outage after a recovery of this length needs a new page. */
const recoveredMs = 20_000

/** Scores the messages about one service. */
export class Pager {
  readonly #scores: Scores
  readonly #clock: { readonly nowMs: number }
  #isOut = false
  /** The last message said that no instance is healthy. */
  #isPaged = false
  #lastOutageMs = -Infinity
  #lastFailureMs = -Infinity

  constructor(scores: Scores, clock: { readonly nowMs: number }) {
    this.#scores = scores
    this.#clock = clock
  }

  passSecond(state: ServiceState): void {
    // Removing the failed instances does not end an outage, and removing healthy ones begins none.
    if (state !== 'empty') this.#isOut = state === 'down'
    if (this.#isOut) this.#lastOutageMs = this.#clock.nowMs
    if (this.#isOut || state === 'degraded') this.#lastFailureMs = this.#clock.nowMs
    if (this.#clock.nowMs > this.#lastOutageMs + recoveredMs) this.#isPaged = false
    if (this.#isOut && !this.#isPaged) this.#scores.unpagedSeconds++
  }

  hear(healthy: number, isAlarm: boolean): void {
    this.#isPaged = isAlarm && healthy === 0
    const causeMs = healthy === 0 ? this.#lastOutageMs : this.#lastFailureMs
    if (isAlarm && causeMs < this.#clock.nowMs - recentMs) this.#scores.falsePages++
  }
}
