/** An idle server sleeps only while it has heard from the others within this many heartbeat intervals. */
export const quietHeartbeats = 2

/** A leader counts as current while a majority has answered a heartbeat that it sent within this many intervals. */
export const currentHeartbeats = 3

/**
 * Two readings of one clock. While the event loop is stalled, time passes but messages stay unread. `nowMs` includes
 * stalls. `awakeMs` counts a late tick as one heartbeat interval at most. Election timeouts use `awakeMs`, so that a
 * stall of this process does not make its leader look dead.
 */
export class Time {
  nowMs = 0
  awakeMs = 0
  #started = false
  readonly #tickMaxMs: number

  constructor(tickMaxMs: number) {
    this.#tickMaxMs = tickMaxMs
  }

  advance(nowMs: number, countedMsMax = this.#tickMaxMs): void {
    const passedMs = this.#started ? Math.max(0, nowMs - this.nowMs) : 0
    this.#started = true
    this.nowMs = nowMs
    this.awakeMs += Math.min(passedMs, countedMsMax)
  }

  /** A sleep that the core allowed does not count as a stall, even if its timer is slightly late. */
  wake(nowMs: number): void {
    this.advance(nowMs, (quietHeartbeats + 0.5) * this.#tickMaxMs)
  }

  /** What `nowMs` will be at this awake time, if nothing stalls. */
  realTimeOf(awakeMs: number): number {
    return this.nowMs + awakeMs - this.awakeMs
  }
}
