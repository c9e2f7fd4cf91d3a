/** Limits the share of time that incoming exchanges of state take, because Raft and requests run on the same thread. */
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'

/** `short`: a starting agent sends only its own record. `long`: others send the whole pool, which costs ten times as much. */
export type ExchangeSize = 'short' | 'long'

const shareMax = 2 / 3
/** This much work in a row needs no pause. */
const burstMs = 20
/** A process that was suspended during a task must not pause for as long again. */
const pauseMsMax = 500

export class ExchangePacer {
  readonly #clock: Clock
  readonly #waiting: Readonly<Record<ExchangeSize, Set<() => void>>> = { short: new Set(), long: new Set() }
  /** When the work done so far has been made up for. */
  #restedAtMs = -Infinity
  #cancelTimer: Stop | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Runs the task at once if there is time left. A task that is already waiting keeps its place. */
  run(size: ExchangeSize, task: () => void): void {
    this.#waiting[size].add(task)
    if (!this.#cancelTimer) this.#drain()
  }

  cancel(task: () => void): void {
    for (const tasks of Object.values(this.#waiting)) tasks.delete(task)
  }

  stop(): void {
    this.#cancelTimer?.()
  }

  readonly #drain = (): void => {
    this.#cancelTimer = undefined
    for (let task = this.#next(); task; task = this.#next()) {
      const startMs = this.#clock.nowMs()
      const pauseMs = this.#restedAtMs - startMs
      if (pauseMs > burstMs) return void (this.#cancelTimer = this.#clock.after(pauseMs, this.#drain))
      this.cancel(task)
      task()
      const endMs = this.#clock.nowMs()
      const restedAtMs = Math.max(this.#restedAtMs, startMs) + (endMs - startMs) / shareMax
      this.#restedAtMs = Math.min(restedAtMs, endMs + pauseMsMax)
    }
  }

  #next(): (() => void) | undefined {
    const { short, long } = this.#waiting
    return (short.size > 0 ? short : long).values().next().value
  }
}
