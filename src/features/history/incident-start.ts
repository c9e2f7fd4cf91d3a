/** When the trouble of a service or a node began, whatever its status has done since. Part of the format, from level 11. */
import type { EntryContext } from './continuation.ts'
import type { Timeline } from './records.ts'
import { isFlapping, isGone, outageOf } from './states.ts'

/** In seconds. A large service may lack an instance for weeks, which must not date its next outage. */
const settledAfter = 1_800

const isOut = (timeline: Timeline): boolean => isGone(timeline) || outageOf(timeline) !== undefined

const isInTrouble = (timeline: Timeline): boolean =>
  timeline.status === 'warning' || isOut(timeline) || isFlapping(timeline)

export function withIncidentStart(
  old: Timeline | undefined,
  next: Timeline,
  { time, hasIncidents }: EntryContext,
): Timeline {
  if (!hasIncidents || next.serviceId !== '' || !isInTrouble(next)) return next
  const hasSettled = old?.status === 'warning' && !isFlapping(old) && time - old.since > settledAfter
  const goesOn = old && isInTrouble(old) && !(hasSettled && isOut(next))
  // Flapping begins with its first failure, although only the third reveals it.
  const first = next.flappingSince === undefined ? undefined : next.failures?.[0]?.from
  const incidentSince = goesOn ? (old.incidentSince ?? outageOf(old) ?? old.since) : (first ?? time)
  return { ...next, incidentSince }
}
