/** A strip has one letter per 15-minute slot, oldest first: the worst status in that slot. */
import { isInFailure } from './flapping.ts'
import type { Status, Timeline } from './records.ts'

export const slotSeconds = 900
export const slots = 96

const letters: Readonly<Record<Status, string>> = {
  '': '-',
  starting: 's',
  passing: 'p',
  maintenance: 'm',
  warning: 'w',
  critical: 'c',
}
/** A failure must stay visible beside the maintenance that followed it. */
const bestFirst = '-spmwc'

export const slotOf = (time: number): number => Math.floor(time / slotSeconds)

/** Extends the past strip with the current status. The result ends with the slot of `time`, and may cover less than a day. */
export function stripUntil(timeline: Timeline, time: number): string {
  const { past, status, since } = timeline
  const [letter, last] = [letters[isInFailure(timeline) ? 'critical' : status], past.at(-1) ?? '-']
  const shared = bestFirst.indexOf(last) > bestFirst.indexOf(letter) ? last : letter
  // The clock of a new leader may be behind.
  const elapsed = Math.min(slots, Math.max(0, slotOf(time) - slotOf(since)))
  if (elapsed === 0 && shared === past.at(-1)) return past
  return (past.slice(0, -1) + shared + letter.repeat(elapsed)).slice(-slots)
}

export const dayUntil = (timeline: Timeline, time: number): string =>
  stripUntil(timeline, time).padStart(slots, letters[''])
