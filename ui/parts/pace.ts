/** After a quiet period, this many responses may follow each other without a pause. */
const burstMax = 3

/** Spreads the responses of a long burst over time, but lets the first few through immediately. All times are in milliseconds. */
export class Pace {
  /** When the next response would be due if all were evenly spaced. */
  #dueAt = 0

  /**
   * How long to wait after a response before the next request.
   * @param period between two responses, on average
   */
  pause(now: number, period: number) {
    this.#dueAt = Math.max(this.#dueAt, now) + period
    return Math.max(0, this.#dueAt - now - burstMax * period)
  }
}
