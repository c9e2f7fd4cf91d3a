/** Judges whether a series of measurements has stopped growing. */

/** A series may grow by the larger of both. */
export interface Tolerance {
  readonly share: number
  readonly amount: number
}

export interface Plateau {
  /** The medians of the second and the last third. The first is for filling caps and compiling code. */
  readonly earlier: number
  readonly later: number
  readonly isFlat: boolean
}

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN

/** `samples` are evenly spaced, with NaN for those that failed. Without samples, nothing is flat. */
export function plateauOf(samples: readonly number[], { share, amount }: Tolerance): Plateau {
  const third = (at: number): number =>
    median(samples.slice((at * samples.length) / 3, ((at + 1) * samples.length) / 3).filter(Number.isFinite))
  const [earlier, later] = [third(1), third(2)]
  return { earlier, later, isFlat: later - earlier <= Math.max(share * earlier, amount) }
}
