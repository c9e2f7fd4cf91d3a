/** Derives a service's timeline from the timelines of its instances. Pure. */
import { continued, type EntryContext, type Observation } from './continuation.ts'
import { changedAt, isOver, steadyAfter } from './flapping.ts'
import type { Loss, Status, Timeline } from './records.ts'
import { isGone, isHealthy, outageSince } from './states.ts'

/** A change in the status of an instance. */
export interface InstanceChange {
  readonly from: Status
  readonly instance: Timeline
  /** Only set if the instance has left uncleanly. */
  readonly loss: Loss | undefined
}

const noChecks: Timeline['checks'] = []

export function absentService(serviceName: string): Observation {
  return { node: '', serviceId: '', serviceName, status: '', checks: noChecks }
}

/** Without `change`, only time has passed. */
export function serviceAfter(
  old: Timeline,
  counted: Status,
  moment: EntryContext,
  change?: InstanceChange,
): Timeline {
  if (!moment.hasStates)
    return counted === old.status ? old : continued(old, { ...old, status: counted }, moment)
  const loss = change ? lossAfter(old, counted, change, moment) : old.loss
  // A loss while all other instances are in maintenance is an outage, except for a sidecar, whose service may have exited cleanly.
  const status = counted === 'maintenance' && loss?.sidecarOf === '' ? 'critical' : counted
  const isLost = isGone({ status, ...(loss && { loss }) })
  const next = continued(old, { ...absentService(old.serviceName), status, isLost }, moment)
  if (status === '' && !isLost) return next
  const flappingInstance = flappingInstanceAfter(old, change?.instance, moment)
  const outage = outageAfter(old, next)
  return {
    ...next,
    ...(loss && { loss }),
    ...(flappingInstance && { flappingInstance }),
    ...(outage !== undefined && { outageSince: outage }),
  }
}

/** A starting instance is not a recovery, so the outage continues. */
function outageAfter(old: Timeline, { status, since }: Timeline): number | undefined {
  const known = outageSince(old)
  if (status === 'critical' || status === '') return known ?? since
  return status === 'starting' ? known : undefined
}

/**
 * A loss counts until the service is healthy in a later log entry. The order in which one entry removes several
 * instances therefore does not matter, and neither does a replacement that never finishes starting.
 */
function lossAfter(
  old: Timeline,
  status: Status,
  change: InstanceChange,
  { index }: EntryContext,
): Loss | undefined {
  if (change.loss) return change.loss
  if (old.loss?.index === index) return old.loss
  const isRetired = status === '' && change.from === 'maintenance'
  const isDrained = status === 'maintenance' && change.from !== '' && change.instance.status === 'maintenance'
  return isHealthy(old) || isHealthy({ status }) || isRetired || isDrained ? undefined : old.loss
}

/** Stored on the service, because an instance in a restart loop is absent much of the time. */
function flappingInstanceAfter(
  { flappingInstance: known }: Timeline,
  instance: Timeline | undefined,
  { time }: EntryContext,
): Timeline['flappingInstance'] {
  const ongoing = known && !isOver(known.changedAt + steadyAfter, time) ? known : undefined
  if (instance?.flappingSince === undefined) return ongoing
  return { since: ongoing?.since ?? time, changedAt: Math.max(ongoing?.changedAt ?? 0, changedAt(instance)) }
}
