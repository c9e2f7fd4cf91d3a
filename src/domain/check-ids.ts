/** IDs of checks that agents and servers create themselves. */

export const nodeMaintenanceId = '_node_maintenance'
export const serviceMaintenancePrefix = '_service_maintenance:'

export const isMaintenanceId = (checkId: string): boolean =>
  checkId === nodeMaintenanceId || checkId.startsWith(serviceMaintenancePrefix)

/** `serviceId` is undefined for the node. */
export function maintenanceCheckId(serviceId: string | undefined): string {
  return serviceId === undefined ? nodeMaintenanceId : serviceMaintenancePrefix + serviceId
}

/** The check by which Consul learns that an override has set an instance's weight to 0. It is never stored. */
export const weightCheckId = (serviceId: string): string => `_service_weight:${serviceId}`

export function maintenanceCheckName(serviceId: string | undefined): string {
  return serviceId === undefined ? 'Node Maintenance Mode' : 'Service Maintenance Mode'
}

/**
 * Returns the ID of the service for which a check ID is reserved, an empty string for the node, or undefined. Another check
 * with that ID would prevent maintenance mode, so it needs the permission of the owner even while the ID is free.
 */
export function reservedFor(checkId: string): string | undefined {
  if (checkId === nodeMaintenanceId || checkId === 'serfHealth') return ''
  return checkId.startsWith(serviceMaintenancePrefix)
    ? checkId.slice(serviceMaintenancePrefix.length)
    : undefined
}

/** The default ID for check number `at` of the `count` checks that a service is registered with. */
export function defaultCheckId(serviceId: string, at: number, count: number): string {
  return count === 1 ? `service:${serviceId}` : `service:${serviceId}:${at + 1}`
}

/** Whether this is the check that puts its service into maintenance. */
export const isOwnMaintenance = (check: { readonly id: string; readonly serviceId: string }): boolean =>
  check.serviceId !== '' && reservedFor(check.id) === check.serviceId
