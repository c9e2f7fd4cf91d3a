/** The replicated records of protection. Names of services and nodes are in lower case. */
import { field, optional, record, stamps } from '../../records/record.ts'
import { choice, count, flag, orNil, real, text, type TypeOf } from '../../records/types.ts'
import type { TableRef, Unstamped } from '../../state/index.ts'

const policy = record({
  threshold: field('Threshold', real),
  /** How long a failed instance still counts, and how long a started instance is considered new. */
  windowMs: field('WindowMs', count),
  /** The maximum duration of a protection, and the length of the pause after one that reached it. */
  durationMs: field('DurationMs', count),
})
export type Policy = TypeOf<typeof policy>

const tally = record({
  /** The number of `passing` instances that have a warning. */
  warning: field('Warning', count),
  /** The number of `failed` instances that were new when they failed. */
  failedWhileNew: field('FailedWhileNew', count),
  /** The instances that are new or have `passedUntil`. */
  aging: field('Aging', count),
  /** The index of the entry that ended the last protection, or 0. */
  endedAt: field('EndedAt', count),
})

/** One record for each service that requests protection. */
export const protectionRecord = record({
  service: field('Service', text),
  policy: field('Policy', policy),
  /** `starting` protects like `active`, but the leader has not recorded the start time yet. */
  phase: field('Phase', choice('ready', 'starting', 'active', 'paused')),
  /** The leader's time at which `active` or `paused` began, and otherwise 0. */
  sinceMs: field('SinceMs', count),
  /** The number of counted instances that are up, and the number that have failed. */
  passing: field('Passing', count),
  failed: field('Failed', count),
  /** Missing while the service has the rules of format level 4. */
  tally: optional(field('Tally', orNil(tally))),
  ...stamps,
})
export type Protection = TypeOf<typeof protectionRecord>

const recentHealth = record({
  /** The index of the log entry in which the instance began to count, or 0 once it is no longer new. */
  newSince: field('NewSince', count),
  /** The instance is new, and has not replaced another. */
  isSpare: field('Spare', flag),
  hasFailedWhileNew: field('FailedWhileNew', flag),
  isWarning: field('Warning', flag),
  /** The index at which the instance stopped passing. 0 if it is passing, never passed, or has not passed within the duration. */
  passedUntil: field('PassedUntil', count),
})
export type RecentHealth = TypeOf<typeof recentHealth>

/** One record for each counted instance of these services. */
export const recentRecord = record({
  service: field('Service', text),
  node: field('Node', text),
  id: field('ServiceID', text),
  /** The address and port at which the instance was up. */
  endpoint: field('Endpoint', text),
  /** The index of the log entry in which the instance failed, or 0 while it is up. */
  failedAt: field('FailedAt', count),
  /** Missing under the same condition as `tally`. */
  course: optional(field('Course', orNil(recentHealth))),
  ...stamps,
})
export type RecentInstance = TypeOf<typeof recentRecord>

export const protections: TableRef<Protection, never, 'health'> = { name: 'protection' }

/** All groups are keyed by service. `spare` contains only instances that are up. */
export const recentInstances: TableRef<
  RecentInstance,
  never,
  'service' | 'failed' | 'warning' | 'spare' | 'aging'
> = {
  name: 'recent instance',
}

export const keyOf = ({ service, node, id }: Pick<RecentInstance, 'service' | 'node' | 'id'>): string =>
  JSON.stringify([service, node, id])

export const isProtecting = ({ phase }: Pick<Protection, 'phase'>): boolean =>
  phase === 'starting' || phase === 'active'

export const isAging = (course: RecentHealth | undefined): boolean =>
  course !== undefined && (course.newSince > 0 || course.passedUntil > 0)

/** New instances that stop may all have successors, unless they outnumber those that are up. */
const thresholdForNewMax = 0.5

export function isBelowThreshold({ passing: up, failed, tally, policy: { threshold } }: Protection): boolean {
  const limit = tally?.failedWhileNew === failed ? Math.min(threshold, thresholdForNewMax) : threshold
  return failed > 0 && up / (up + failed) < limit
}

/** Whether some instances warn, and too few pass. */
export function keepsWarnings({ passing: up, failed, tally, policy }: Protection): boolean {
  const warning = tally?.warning ?? 0
  return warning > 0 && (up - warning) / (up + failed) < policy.threshold
}

export const mayKeep = (protection: Protection): boolean =>
  isProtecting(protection) || keepsWarnings(protection)

export function isKept({ failedAt, course }: Unstamped<RecentInstance>, protection: Protection): boolean {
  if (isProtecting(protection)) return failedAt > 0 || course?.isWarning === true
  return course?.isWarning === true && course.passedUntil > 0 && keepsWarnings(protection)
}

/** The index at which a failed instance's window starts. */
export const windowStartOf = ({ failedAt }: RecentInstance, { tally }: Protection): number =>
  Math.max(failedAt, tally?.endedAt ?? 0)
