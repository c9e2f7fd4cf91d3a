/**
 * The SDK puts its instance into maintenance before it deregisters. Maintenance normally means that an operator has taken over, and ends an
 * outage. So restarting a failing service would resolve its alert, and a restart loop would never page. These rules tell the two apart.
 */
import { shutdownReason } from '../../domain/maintenance.ts'
import { nodeMaintenanceId, serviceMaintenancePrefix } from '../../domain/check-ids.ts'
import type { Departure } from '../../state/catalog/departures.ts'
import type { CheckRecord } from '../../state/index.ts'
import type { Status, Timeline } from './records.ts'
import { outageOf } from './states.ts'

export const isShutdownMark = ({ id, notes }: CheckRecord): boolean =>
  notes === shutdownReason && id.startsWith(serviceMaintenancePrefix)

/** Whether an instance with this status fails, or is a replacement that has not ended its service's outage yet. */
export const isPartOfFailure = (status: Status, service: Timeline | undefined): boolean =>
  status === 'critical' || (status === 'starting' && service !== undefined && outageOf(service) !== undefined)

export function wasDrainedByOperator({ status }: Timeline, departure: Departure | undefined): boolean {
  const { checks = [], nodeChecks = [] } = departure ?? {}
  return (
    status === 'maintenance' &&
    (!checks.some(isShutdownMark) || nodeChecks.some(({ id }) => id === nodeMaintenanceId))
  )
}
