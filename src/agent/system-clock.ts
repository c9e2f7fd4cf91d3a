import { timerMsMax, type Clock } from '../base/clock.ts'

/** The machine's monotonic clock and the event loop's timers. */
export const systemClock: Clock = {
  nowMs: () => performance.now(),
  after(delayMs, run) {
    if (delayMs > timerMsMax) return afterWeeks(delayMs, run)
    // Node.js prints a warning for negative delays.
    const timer = setTimeout(run, Math.max(delayMs, 0))
    return () => clearTimeout(timer)
  },
  soon: (run) => void setImmediate(run),
}

function afterWeeks(delayMs: number, run: () => void): () => void {
  let cancel = systemClock.after(timerMsMax, () => {
    cancel = systemClock.after(delayMs - timerMsMax, run)
  })
  return () => cancel()
}
