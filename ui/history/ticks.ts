/** Round times within a period, in the user's time zone. */

const hourMs = 3_600_000
const ticksMax = 8
const stepsInMinutes = [10, 60, 180, 1_440]

/** In milliseconds since 1970. */
export interface Period {
  readonly from: number
  readonly to: number
}

export function ticksOf({ from, to }: Period): number[] {
  const step = stepsInMinutes.find((minutes) => (to - from) / (minutes * 60_000) <= ticksMax) ?? 1_440
  const ticks = new Set<number>()
  // Counts from midnight in local time, which also works on days with 23 or 25 hours.
  for (let minutes = 0; minutes * 60_000 <= to - from + 25 * hourMs; minutes += step)
    ticks.add(new Date(from).setHours(0, minutes, 0, 0))
  return [...ticks].filter((at) => at >= from && at <= to)
}
