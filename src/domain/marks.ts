/**
 * A *mark* is a critical check with which the leader keeps traffic from one instance, where its agent cannot.
 *
 * - `unconfirmed`: its host has returned with a new process, which has not synced the instance yet.
 * - `failed`, `withdrawn`: its agent has announced by gossip what it could not write. A withdrawn instance was
 *   drained or deregistered on purpose, so its mark has the ID of a maintenance check, and raises no alert.
 */
import { serviceMaintenancePrefix } from './check-ids.ts'

const prefixes = {
  unconfirmed: '_unconfirmed:',
  failed: '_unwritten:',
  withdrawn: `${serviceMaintenancePrefix}_unwritten:`,
} as const

export type MarkKind = keyof typeof prefixes
/** Why an agent wants an instance out of service. */
export type OutKind = Exclude<MarkKind, 'unconfirmed'>

const kinds = Object.keys(prefixes) as readonly MarkKind[]

export const markId = (kind: MarkKind, serviceId: string): string => prefixes[kind] + serviceId

/** Undefined for any other check. */
export function markKindOf(check: { readonly id: string; readonly serviceId: string }): MarkKind | undefined {
  const { id, serviceId } = check
  if (serviceId === '' || !id.startsWith('_')) return undefined
  return kinds.find((kind) => id === markId(kind, serviceId))
}
