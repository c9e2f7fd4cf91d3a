/** The history's times are rounded up by this much. */
const roundingMs = 1_000

/**
 * An event appears to be in the future if the clock has been set back, or if an earlier leader's clock was ahead.
 * A message must not wait for that time, so the event is dated to when it was first seen.
 */
export class PastTimes {
  #nowMs = 0
  /** The replacements that this pass and the previous one have used. */
  #used = new Map<number, number>()
  #usedBefore = new Map<number, number>()

  /** Begins a pass. */
  advance(nowMs: number): void {
    this.#nowMs = nowMs
    this.#usedBefore = this.#used
    this.#used = new Map()
  }

  latest(...timesMs: readonly number[]): number {
    return Math.max(...timesMs.map((ms) => this.#corrected(ms)))
  }

  #corrected(ms: number): number {
    const known = this.#usedBefore.get(ms)
    if (known === undefined && ms <= this.#nowMs + roundingMs) return ms
    const replacement = Math.min(known ?? Infinity, this.#nowMs)
    this.#used.set(ms, replacement)
    return replacement
  }
}
