/** Requests about an instance that was deregistered because its TTL had expired. Callers without permission learn nothing of it. */
import { networkInterfaces } from 'node:os'
import { isFailure } from '../../base/failure.ts'
import type { RestorableInstance } from '../../ports/local-services.ts'
import type { OwnerContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import { callerOf, normalIp } from '../caller-address.ts'
import { tokenOf, type Rights } from '../rights.ts'
import { requireOwnNames } from './catalog-rights.ts'
import { requireOwner } from './check-rights.ts'

/** For a passing heartbeat. Undefined if there is no instance to restore. */
export function restoreByHeartbeat(
  context: OwnerContext,
  { rest, rights, request }: Call,
): Promise<unknown> | undefined {
  const found = context.local.restorable?.('check', rest).filter((each) => mayRegister(context, rights, each))
  if (!found?.length) return undefined
  // Instances that share the check ID return together, because one that is registered takes all later heartbeats.
  if (!found.some(({ address }) => isStillAt(address, callerOf(request)))) return undefined
  // An operator's token must not end up in a registration.
  const secret = rights.allows('acl', 'write') ? undefined : tokenOf(request)
  return Promise.all(found.map(async (each) => each.restore(secret)))
}

/**
 * Some clients send a heartbeat first, and register only if it fails. After a move to another address, that heartbeat
 * would restore the dead one, and keep it alive. Behind NAT, the sender does not show such a move. So an IP address is
 * restored only if it is the sender's or this host's. A host name leads to wherever the instance is now.
 */
function isStillAt(address: string, sender: string): boolean {
  const ip = normalIp(address)
  if (ip === undefined || ip === sender) return true
  // A sender has another loopback address than the usual one only if it is bound to it, and so lives there now.
  const isSenderBound = sender.startsWith('127.') && sender !== '127.0.0.1'
  if (ip.startsWith('127.') && !isSenderBound) return true
  return Object.values(networkInterfaces()).some((all) => all?.some((own) => normalIp(own.address) === ip))
}

/** After a deregistration, no heartbeat restores the instance. Undefined if there is none. */
export function forgetExpired(
  { local }: OwnerContext,
  { rest, rights }: Call,
  kind: 'service' | 'check',
): Promise<unknown> | undefined {
  const found = local
    .restorable?.(kind, rest)
    .filter(({ services }) => rights.allows('service', 'write', services[0].name))
  return found?.length ? Promise.all(found.map((each) => each.forget())) : undefined
}

function mayRegister(
  context: OwnerContext,
  rights: Rights,
  { services, checkIds }: RestorableInstance,
): boolean {
  try {
    for (const service of services) requireOwnNames(rights, service)
    // A check of a service replaces a node check with its ID.
    if (checkIds.some((id) => context.local.checks().get(id)?.serviceId === ''))
      requireOwner(context, rights, { serviceId: '' })
    return true
  } catch (error) {
    if (isFailure(error, 'access.denied')) return false
    throw error
  }
}
