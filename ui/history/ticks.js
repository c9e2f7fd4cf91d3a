/** Round times within a period, in the user's time zone. */

const hourMs = 3_600_000
const ticksMax = 8
const stepsInMinutes = [10, 60, 180, 1_440]

/** @param {{ from: number, to: number }} period in milliseconds since 1970 @returns {number[]} */
export function ticksOf({ from, to }) {
  const step = stepsInMinutes.find((minutes) => (to - from) / (minutes * 60_000) <= ticksMax) ?? 1_440
  const ticks = new Set(/** @type {number[]} */ ([]))
  // Counts from midnight in local time, which also works on days with 23 or 25 hours.
  for (let minutes = 0; minutes * 60_000 <= to - from + 25 * hourMs; minutes += step)
    ticks.add(new Date(from).setHours(0, minutes, 0, 0))
  return [...ticks].filter((at) => at >= from && at <= to)
}
