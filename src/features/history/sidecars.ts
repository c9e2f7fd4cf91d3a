/** A sidecar is in maintenance while its instance is, because its checks fail as soon as the work begins. */
import { compareText } from '../../base/order.ts'
import { maintenanceCheckId } from '../../base/rules/check-ids.ts'
import type { Host } from '../../state/catalog/host.ts'
import type { CheckRecord } from '../../state/index.ts'
import type { StateWriter } from '../../state/schema/table.ts'
import type { Timeline } from './records.ts'
import type { Timelines } from './timelines.ts'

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

/** For sidecars that were not registered as proxies. */
export const withoutSidecar = (name: string): string => name.replace(/(?<=.)-sidecar-proxy$/, '')

/**
 * When a service is scaled to zero, its proxy often fails before it leaves, and so counts as gone. The next planned start would continue
 * that outage, and page at once. Returns such a sidecar after an instance of `name` has left, which may be the service or the sidecar.
 */
export function leftOverSidecar(
  catalog: StateWriter['catalog'],
  timelines: Timelines,
  name: string,
): Timeline | undefined {
  if (timelines.service(name)) return undefined
  const gone = timelines.gone(name) ?? timelines.gone(`${name}-sidecar-proxy`)
  if (gone?.loss?.cause !== 'failing') return undefined
  const service = gone.loss.sidecarOf || withoutSidecar(gone.serviceName)
  const hasEnded = !timelines.service(service) && !timelines.gone(service) && !catalog.hasService(service)
  return hasEnded ? gone : undefined
}
