/**
 * When a server confirms idle streams. Confirmations are most of its work for an idle host, and 5,000 hosts would use up
 * its whole rate of messages. So with many hosts it lengthens the interval, as far as each of them has offered. Pure.
 */
import { agreedIntervalMs, confirmMs, confirmMsMax } from '../protocol.ts'

/** The usual interval has three ticks, so a third of all streams send together. */
export const tickMs = 0.3 * confirmMs
/** How many hosts a server confirms in a second, unless their offers or `confirmMsMax` need more. */
const hostsPerSecondMax = 2_000

/** A stream is confirmed at the first tick after it has been quiet for this long. */
export const quietMsFor = (intervalMs: number): number => intervalMs - 0.25 * confirmMs

const periodMsFor = (intervalMs: number): number => Math.ceil(quietMsFor(intervalMs) / tickMs) * tickMs

/** The shortest interval that keeps the rate. Takes one offer for each host, and `confirmMs` for one that has made none. */
export function intervalFor(offersMs: readonly number[]): number {
  if (offersMs.length <= hostsPerSecondMax) return confirmMs
  const rateAt = (intervalMs: number): number =>
    offersMs.reduce((sum, offerMs) => sum + 1_000 / periodMsFor(agreedIntervalMs(intervalMs, offerMs)), 0)
  let intervalMs = confirmMs
  // The sum has rounding errors.
  while (intervalMs < confirmMsMax && rateAt(intervalMs) > hostsPerSecondMax + 1e-6) intervalMs += tickMs
  return intervalMs
}
