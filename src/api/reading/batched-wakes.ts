import type { Clock } from '../../base/clock.ts'

const batchMs = 100
/** Responding to this many takes about 20 ms, a fifth of the time. */
const wokenAtOnce = 200

/**
 * Wakes blocking queries for frequent changes, such as a write of any key. Thousands may wait, and each returns
 * immediately. So they are woken in batches, in order, and other requests are handled in between.
 */
export class BatchedWakes {
  readonly #clock: Clock
  readonly #due = new Set<() => void>()
  #isTimed = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(wake: () => void): void {
    this.#due.add(wake)
    this.#wait()
  }

  remove(wake: () => void): void {
    this.#due.delete(wake)
  }

  #wait(): void {
    if (this.#isTimed || this.#due.size === 0) return
    this.#isTimed = true
    this.#clock.after(batchMs, () => {
      this.#isTimed = false
      for (const wake of [...this.#due].slice(0, wokenAtOnce)) {
        this.#due.delete(wake)
        wake()
      }
      this.#wait()
    })
  }
}
