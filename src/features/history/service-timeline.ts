/** Derives a service's timeline from the timelines of its instances. Pure. */
import { continued, type EntryContext, type Observation } from './continuation.ts'
import { changedAt, isOver, steadyAfter } from './flapping.ts'
import { withIncidentStart } from './incident-start.ts'
import type { Loss, Status, Timeline } from './records.ts'
import { isGone, isHealthy, lossesOf, outageOf, outageSince } from './states.ts'

/** A change in the status of an instance. */
export interface InstanceChange {
  readonly from: Status
  readonly instance: Timeline
  /** Only set if the instance has left uncleanly. */
  readonly loss: Loss | undefined
  readonly leftUndrained: boolean
}

const lossesMax = 8
/** A service that has been healthy for this long after a loss has got over it. */
const relatedSeconds = 3_600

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
  const outage = outageAfter(old, next, loss, moment)
  const earlierLosses = loss && moment.hasOutages ? lossesBefore(loss, old) : []
  const isUnplanned = status === 'maintenance' && (old.isUnplanned || change?.leftUndrained)
  const after = {
    ...next,
    ...(loss && { loss }),
    ...(flappingInstance && { flappingInstance }),
    ...(outage !== undefined && { outageSince: outage }),
    ...(earlierLosses.length > 0 && { earlierLosses }),
    ...(isUnplanned && { isUnplanned }),
  }
  return withIncidentStart(old, after, moment)
}

/** A starting instance is not a recovery, so the outage continues. */
function outageAfter(
  old: Timeline,
  { status, since }: Timeline,
  loss: Loss | undefined,
  { hasOutages }: EntryContext,
): number | undefined {
  const known = hasOutages ? outageOf(old) : outageSince(old)
  if (status === 'critical' || status === '') return known ?? since
  if (status !== 'starting') return undefined
  return known ?? (hasOutages && loss ? Math.max(since, loss.time) : undefined)
}

/** With only the last loss, one silenced or hidden node could hide the whole outage. */
function lossesBefore(loss: Loss, old: Timeline): readonly Loss[] {
  const oldest = isHealthy(old) ? loss.time - relatedSeconds : 0
  return lossesOf(old)
    .filter(({ node, time }) => node !== loss.node && time >= oldest)
    .slice(0, lossesMax - 1)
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
  const isRetired = status === '' && change.from === 'maintenance' && !change.leftUndrained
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
