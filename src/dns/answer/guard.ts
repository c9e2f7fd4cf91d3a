/** Which names a namespace listener or a strict port refuses. */
import { portServes, type PortRule } from '../../domain/namespace.ts'
import type { AddressOwner } from '../directory/directory.ts'
import type { Subject } from './subject.ts'

/** The name under which servers register themselves. */
export const serversName = 'consul'

/** They are only called if the answer depends on them, because a client agent may have to ask a server. */
interface Lookups {
  isAgent(node: string): boolean
  ownerOf(address: string): AddressOwner | undefined
}

/**
 * Servers and agents belong to no environment, and resolve at every port. So do intermediate names such as
 * `service.consul`: a resolver takes their absence as proof that nothing exists below them.
 */
export function isRefused(
  rule: PortRule,
  subject: Subject,
  nsLabel: string | undefined,
  lookups: Lookups,
): boolean {
  if (portServes(rule, nsLabel)) return false
  if (subject.kind === 'service') return subject.names[0]?.service !== serversName
  if (subject.kind === 'node') return !lookups.isAgent(subject.node)
  if (subject.kind !== 'reverse') return subject.kind === 'declared'
  const owner = lookups.ownerOf(subject.address)
  return owner !== undefined && !(owner.kind === 'node' && lookups.isAgent(owner.name))
}
