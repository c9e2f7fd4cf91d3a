/** Judges whether a series of measurements has stopped growing. */

/** A series may grow by the larger of both. */
export interface Tolerance {
  readonly share: number
  readonly amount: number
}

export interface Plateau {
  /** The medians of the last two windows. What precedes them is for filling caps and compiling code. */
  readonly earlier: number
  readonly later: number
  readonly isFlat: boolean
}

function median(samples: readonly number[]): number {
  const values = samples.filter(Number.isFinite).toSorted((a, b) => a - b)
  return values[values.length >> 1] ?? NaN
}

/** `samples` are evenly spaced, with NaN for those that failed. A window has `length` of them. Without samples, nothing is flat. */
export function plateauOf(samples: readonly number[], length: number, { share, amount }: Tolerance): Plateau {
  const earlier = median(samples.slice(-2 * length, -length))
  const later = median(samples.slice(-length))
  return { earlier, later, isFlat: later - earlier <= Math.max(share * earlier, amount) }
}
