/** How a log entry advances a timeline, and when a timeline needs a log entry although nothing has changed. */
import { foldCase } from '../../state/topics.ts'
import { flapStateAfter, isInFailure, isOver, steadyAfter, steadyAt } from './flapping.ts'
import { lossBytes } from './loss.ts'
import type { Timeline } from './records.ts'
import { isGone, isHealthy } from './states.ts'
import { stripUntil } from './strip.ts'

/** The state of an instance, node or service after a log entry. */
export interface Observation extends Pick<
  Timeline,
  'node' | 'serviceId' | 'serviceName' | 'status' | 'checks'
> {
  /** The instance did not leave cleanly, so its absence counts as a failure. */
  readonly isLost?: boolean
  /** From `ruleLevels.departures`: the instance has left, and no operator had drained it. */
  readonly leftUndrained?: boolean
}

export interface EntryContext {
  readonly index: number
  readonly time: number
  /** False below `ruleLevels.historyStates`, where nothing is starting, gone or flapping. */
  readonly hasStates: boolean
  /** True from `ruleLevels.outages`. */
  readonly hasOutages?: boolean
  /** True from `ruleLevels.departures`. */
  readonly hasDepartures?: boolean
  /** True from `ruleLevels.registeredLabels`. */
  readonly hasRegisteredLabels?: boolean
  /** True from `ruleLevels.incidents`. */
  readonly hasIncidents?: boolean
}

export interface Revision {
  readonly before: Timeline | undefined
  readonly after: Timeline
}

/** In seconds. */
export const goneSeconds = 7 * 86_400

export function continued(old: Timeline | undefined, seen: Observation, moment: EntryContext): Timeline {
  const { node, serviceId, serviceName, status, checks, isLost = false } = seen
  const { index, time, hasStates } = moment
  const isSame = old?.status === status && (status !== '' || isInFailure(old) === isLost)
  // A status that was set earlier in the same log entry was never visible to readers.
  const hasLasted = old !== undefined && !isSame && old.modifyIndex !== index
  const next = {
    node,
    serviceId,
    serviceName,
    status,
    since: isSame ? old.since : time,
    past: hasLasted ? stripUntil(old, time) : (old?.past ?? ''),
    checks,
    createIndex: old?.createIndex ?? index,
    modifyIndex: isSame ? old.modifyIndex : index,
  }
  const isFailing = status === 'critical' || isLost
  // A clean exit clears earlier failures.
  if (!hasStates || (!isFailing && (status === '' || !old?.failures))) return next
  return {
    ...next,
    ...flapStateAfter(old ?? {}, { time, isFailing, wasHealthy: old !== undefined && isHealthy(old) }),
  }
}

/** The time at which a start becomes overdue, flapping ends, or a gone service expires. Infinity if never. */
export function dueAt(timeline: Timeline): number {
  const { flappingInstance, checks, since } = timeline
  let at = Math.min(steadyAt(timeline), (flappingInstance?.changedAt ?? Infinity) + steadyAfter)
  for (const { until = Infinity } of checks) at = Math.min(at, until)
  return isGone(timeline) ? Math.min(at, since + goneSeconds) : at
}

/** Also true if a wrong clock has postponed the end of a start or of flapping. */
export function isDue(timeline: Timeline, time: number): boolean {
  const { flappingInstance, checks } = timeline
  return (
    dueAt(timeline) <= time ||
    isOver(steadyAt(timeline), time) ||
    isOver((flappingInstance?.changedAt ?? Infinity) + steadyAfter, time) ||
    checks.some(({ until = Infinity }) => isOver(until, time))
  )
}

export function timelineBytes({
  node,
  serviceId,
  serviceName,
  past,
  checks,
  failures,
  loss,
  earlierLosses,
}: Timeline): number {
  let bytes = 200 + node.length + serviceId.length + serviceName.length + past.length
  for (const { id, name } of checks) bytes += 100 + id.length + name.length
  for (const each of earlierLosses ?? []) bytes += lossBytes(each)
  return bytes + 60 * (failures?.length ?? 0) + (loss ? lossBytes(loss) : 0)
}

type Subject = Pick<Timeline, 'node' | 'serviceId' | 'serviceName'>

export function keyOf({ node, serviceId, serviceName }: Subject): string {
  return `${node.length}:${serviceId.length}:${foldCase(node)}${serviceId}${foldCase(serviceName)}`
}
