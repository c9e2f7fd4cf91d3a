/** A sidecar is in maintenance while its instance is, because its checks fail as soon as the work begins. */
import { compareText } from '../../base/order.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import type { Host } from '../../state/catalog/host.ts'
import type { CheckRecord } from '../../state/index.ts'
import type { Timeline } from './records.ts'

/** Only this sidecar keeps the maintenance of a removed instance, because a successor finds it without scanning the node. */
export const usualSidecarId = (serviceId: string): string => `${serviceId}-sidecar-proxy`

/** The checks of an instance, sorted by ID. A sidecar also has the maintenance check of its destination. */
export function withInheritedMaintenance(
  host: Host,
  serviceId: string,
  old: Timeline | undefined,
): readonly CheckRecord[] {
  const own = host.shownChecksOf(serviceId)
  const destination = host.instance(serviceId)?.service.proxy?.destinationServiceId
  if (!destination || destination === serviceId) return own
  const id = maintenanceCheckId(destination)
  const inherited = host.instance(destination)
    ? host.shownChecksOf(destination).find((check) => check.id === id)
    : serviceId === usualSidecarId(destination) && retained(id, own, old)
  return inherited ? [...own, inherited].toSorted((a, b) => compareText(a.id, b.id)) : own
}

/** An instance that is retired through maintenance may leave before its sidecar. */
function retained(
  id: string,
  own: readonly CheckRecord[],
  old: Timeline | undefined,
): CheckRecord | undefined {
  const isKept = old?.checks.some((check) => check.id === id) && !own.some((check) => check.id === id)
  return isKept && own[0] ? { ...own[0], id, status: 'critical' } : undefined
}

/** The IDs of the sidecars of an instance, in the same order on every server. This scans the node. */
export function sidecarsOf(host: Host, serviceId: string): readonly string[] {
  return [...host.services()]
    .flatMap(({ id, proxy }) => (proxy?.destinationServiceId === serviceId ? id : []))
    .toSorted(compareText)
}
