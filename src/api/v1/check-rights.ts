/** The permissions needed for the checks of this agent. A check belongs to a service, or to the node. */
import { defaultCheckId, reservedFor } from '../../domain/check-ids.ts'
import type { Access, Permission } from '../../ports/access.ts'
import type { CheckDefinition } from '../../ports/local-services.ts'
import type { CheckData } from '../../state/records.ts'
import type { OwnerContext } from '../agent-context.ts'
import type { Rights } from '../rights.ts'

type Owned = Pick<CheckData, 'serviceId'>

export function permissionFor(
  { self, local }: OwnerContext,
  { serviceId }: Owned,
  access: Access,
): Permission {
  const service = serviceId === '' ? undefined : local.services().get(serviceId)
  return service
    ? { resource: 'service', access, name: service.name }
    : { resource: 'node', access, name: self.nodeName }
}

/** Throws `access.denied`, like the functions below. */
export function requireOwner(context: OwnerContext, rights: Rights, check: Owned): void {
  const { resource, access, name } = permissionFor(context, check, 'write')
  rights.require(resource, access, name)
}

export function requireCheckRegistration(
  context: OwnerContext,
  rights: Rights,
  check: CheckDefinition,
): void {
  const id = check.id || check.name
  for (const serviceId of new Set([
    check.serviceId,
    context.local.checks().get(id)?.serviceId,
    reservedFor(id),
  ])) {
    if (serviceId !== undefined) requireOwner(context, rights, { serviceId })
  }
}

interface ServiceChecks {
  readonly serviceId: string
  readonly checks: readonly CheckDefinition[]
}

/** A check of a service replaces a node check with its ID. Those of other services stay, because it then gets another ID. */
export function requireServiceChecks(context: OwnerContext, rights: Rights, asked: ServiceChecks): void {
  const { serviceId, checks } = asked
  for (const [at, check] of checks.entries()) {
    const id = check.id || defaultCheckId(serviceId, at, checks.length)
    const owner = context.local.checks().get(id)?.serviceId === '' ? '' : reservedFor(id)
    if (owner !== undefined && owner !== serviceId) requireOwner(context, rights, { serviceId: owner })
  }
}
