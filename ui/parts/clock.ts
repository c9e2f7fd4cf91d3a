/** The time according to the agent's clock, so that a wrong clock in the browser does not distort durations. */
import { signal } from '@preact/signals'
import { track } from './track.ts'

/** The header has whole seconds, and a response takes some time. */
const toleranceMs = 5_000
let aheadMs = 0

/** Displayed durations grow even when no data changes: components that read the time render again at each tick. */
export const ticks = signal(0)

export function clusterNow(): number {
  track(ticks)
  return Date.now() + aheadMs
}

export function setClock({ headers }: Response) {
  const difference = Date.parse(headers.get('Date') ?? '') - Date.now()
  if (!Number.isNaN(difference)) aheadMs = Math.abs(difference) > toleranceMs ? difference : 0
}
