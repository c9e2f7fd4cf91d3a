import { suspicionMs, type SuspicionBounds } from './scaling.ts'
import type { Timers } from './timers.ts'

/**
 * A suspected member is declared dead after a timeout, which shrinks with
 * every other member that confirms the suspicion.
 */
export class Suspicion {
  readonly #timers: Timers
  readonly #bounds: SuspicionBounds
  readonly #sinceMs: number
  readonly #notBeforeMs: number
  readonly #accusers: Set<string>
  readonly #expire: () => void
  #endsAtMs = Number.POSITIVE_INFINITY
  #cancel = (): void => {}

  constructor(
    timers: Timers,
    bounds: SuspicionBounds,
    { accuser, expire, atLeastMs = 0 }: { accuser: string; expire: () => void; atLeastMs?: number },
  ) {
    this.#timers = timers
    this.#bounds = bounds
    this.#sinceMs = timers.nowMs
    this.#notBeforeMs = timers.nowMs + atLeastMs
    this.#accusers = new Set([accuser])
    this.#expire = expire
    this.endWithin(suspicionMs(bounds, 0))
  }

  get lastedMs(): number {
    return this.#timers.nowMs - this.#sinceMs
  }

  /** Returns true if this confirmation is new and must be passed on. */
  confirm(accuser: string): boolean {
    const confirmed = this.#accusers.size
    if (confirmed > this.#bounds.confirmations || this.#accusers.has(accuser)) return false
    this.#accusers.add(accuser)
    this.endWithin(this.#sinceMs + suspicionMs(this.#bounds, confirmed) - this.#timers.nowMs)
    return true
  }

  /** Shortens the remaining time to at most this limit, but not below `atLeastMs` in total. */
  endWithin(wantedMs: number): void {
    const { nowMs } = this.#timers
    const limitMs = Math.max(wantedMs, this.#notBeforeMs - nowMs)
    if (nowMs + limitMs >= this.#endsAtMs) return
    this.#cancel()
    this.#endsAtMs = nowMs + limitMs
    this.#cancel = this.#timers.after(Math.max(0, limitMs), this.#expire)
  }

  cancel(): void {
    this.#cancel()
  }
}
