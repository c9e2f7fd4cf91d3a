/** The health terms used by the API, messages and metrics. docs/monitoring.md defines them. */
import type { Loss, Status, Timeline } from './records.ts'

/** The most urgent come first. */
export const serviceStates = [
  'gone',
  'down',
  'flapping',
  'degraded',
  'starting',
  'maintenance',
  'passing',
] as const
export type ServiceState = (typeof serviceStates)[number]
export type MomentaryState = Exclude<ServiceState, 'flapping'>

/** The number of instances with each status. Passing and warning instances are healthy. */
export type Counts = Readonly<Record<Exclude<Status, ''> | 'total' | 'healthy', number>>

interface WithStatus {
  readonly status: Status
}

export const isHealthy = ({ status }: WithStatus): boolean => status === 'passing' || status === 'warning'

export const isStarting = ({ status }: WithStatus): boolean => status === 'starting'

/** A service also counts as flapping if one of its instances flaps. */
export const isFlapping = ({ flappingSince, flappingInstance }: Timeline): boolean =>
  flappingSince !== undefined || flappingInstance !== undefined

export const isGone = ({ status, loss }: Pick<Timeline, 'status' | 'loss'>): boolean =>
  status === '' && loss !== undefined

const byStatus: Readonly<Record<Status, MomentaryState>> = {
  '': 'gone',
  passing: 'passing',
  warning: 'degraded',
  starting: 'starting',
  critical: 'down',
  maintenance: 'maintenance',
}

export const stateOfStatus = (status: Status): MomentaryState => byStatus[status]

/** A service's current state, ignoring flapping. Starting instances do not end an outage. */
export const momentaryState = (service: Timeline): MomentaryState =>
  isStarting(service) && outageOf(service) !== undefined ? 'down' : byStatus[service.status]

export function serviceState(service: Timeline): ServiceState {
  return flappingStateSince(service) === undefined ? momentaryState(service) : 'flapping'
}

/** The state of an instance or a node. */
export function memberState({ status, flappingSince }: Timeline): Status | 'flapping' {
  return flappingSince === undefined ? status : 'flapping'
}

/** In seconds since 1970. */
export function stateSince(timeline: Timeline): number {
  const downSince = timeline.node === '' && !isGone(timeline) ? outageOf(timeline) : undefined
  return flappingStateSince(timeline) ?? downSince ?? timeline.since
}

/**
 * When the service's outage began, for all readers. Undefined if there is none. Below `ruleLevels.outages`, an outage that has only starting
 * instances dates from its latest loss.
 */
export const outageOf = (service: Timeline): number | undefined =>
  outageSince(service) ?? (isStarting(service) ? service.loss?.time : undefined)

/** Newest first. */
export const lossesOf = ({ loss, earlierLosses = [] }: Timeline): readonly Loss[] =>
  loss ? [loss, ...earlierLosses] : []

/** The start of an outage as the replicated rules of format level 5 see it. */
export function outageSince(service: Timeline): number | undefined {
  // Timelines that were stored at a lower format level lack the field.
  return service.outageSince ?? (service.status === 'critical' ? service.since : undefined)
}

/** One flapping instance must not hide that the whole service is down. */
function flappingStateSince(timeline: Timeline): number | undefined {
  const { flappingSince, flappingInstance } = timeline
  return flappingSince ?? (outageOf(timeline) === undefined ? flappingInstance?.since : undefined)
}

/** A service is critical if no instance works, and has a warning if some do not. Starts and maintenance do not count. */
export function serviceStatus({ healthy, warning, critical, starting, maintenance }: Counts): Status {
  if (healthy > 0) return warning + critical > 0 ? 'warning' : 'passing'
  if (critical > 0) return 'critical'
  if (starting > 0) return 'starting'
  return maintenance > 0 ? 'maintenance' : ''
}
