/** The health terms used by the API, messages and metrics. docs/reference/history.md defines them. */
import type { Status, Timeline } from './records.ts'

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

/** A service's current state, ignoring flapping. */
export const momentaryState = ({ status }: WithStatus): MomentaryState => byStatus[status]

export function serviceState(service: Timeline): ServiceState {
  return flappingStateSince(service) === undefined ? momentaryState(service) : 'flapping'
}

/** The state of an instance or a node. */
export function memberState({ status, flappingSince }: Timeline): Status | 'flapping' {
  return flappingSince === undefined ? status : 'flapping'
}

/** In seconds since 1970. */
export const stateSince = (timeline: Timeline): number => flappingStateSince(timeline) ?? timeline.since

/** When the service's outage began. Periods of starting do not interrupt an outage. Undefined if there is no outage. */
export function outageSince(service: Timeline): number | undefined {
  // Timelines from a lower format level lack the field.
  return service.outageSince ?? (service.status === 'critical' ? service.since : undefined)
}

/** One flapping instance must not hide that the whole service is down. */
function flappingStateSince({ status, flappingSince, flappingInstance }: Timeline): number | undefined {
  return flappingSince ?? (status === 'critical' || status === '' ? undefined : flappingInstance?.since)
}

/** A service is critical if no instance works, and has a warning if some do not. Starts and maintenance do not count. */
export function serviceStatus({ healthy, warning, critical, starting, maintenance }: Counts): Status {
  if (healthy > 0) return warning + critical > 0 ? 'warning' : 'passing'
  if (critical > 0) return 'critical'
  if (starting > 0) return 'starting'
  return maintenance > 0 ? 'maintenance' : ''
}
