/** Monotonic time and timers. Passed in, so that the simulator can control them. */
export interface Clock {
  /** Milliseconds since an arbitrary start. Never decreases. */
  nowMs(): number
  /** Calls `run` once, after at least `delayMs`. The returned function cancels the timer. */
  after(delayMs: number, run: () => void): () => void
  /** Calls `run` in a later turn of the event loop, after pending I/O has been read. */
  soon(run: () => void): void
}

/** Node.js stores delays in 32 bits, about 25 days, and fires immediately for longer ones. */
export const timerMsMax = 2 ** 31 - 1
