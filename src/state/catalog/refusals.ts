/** Why the catalog rejects a write. The messages are Consul's. */
import type { RegisterCommand } from '../commands/command.ts'
import type { NodeData, SessionData } from '../records.ts'
import { checksOf } from '../tables/session-table.ts'
import type { Host } from './host.ts'

/**
 * A name belongs to the node ID that registered it as long as that node is alive. A node registered without an ID passes its name
 * to the first one that has an ID.
 */
export function nameConflict(
  { id, name, address }: NodeData,
  holder: Host | undefined,
  isIdKnown: boolean,
): string | undefined {
  if (!holder || id === '' || id === holder.record.id) return undefined
  const free = holder.record.id === '' && !isIdKnown
  if (free || (holder.check('serfHealth')?.status ?? 'critical') === 'critical') return undefined
  const newcomer = isIdKnown ? `"${id}" (${address})` : `"${id}"`
  const { record } = holder
  return (
    `failed inserting node: Error while renaming Node ID: ${newcomer}: Node name ${name} ` +
    `is reserved by node ${record.id} with name ${record.name} (${record.address})`
  )
}

/** Returns why a session cannot depend on its node and checks, or undefined. */
export function sessionFault(session: SessionData, host: Host | undefined): string | undefined {
  if (!host) return 'Missing node registration'
  for (const id of checksOf(session)) {
    const check = host.check(id)
    if (!check) return `Missing check '${id}' registration`
    if (check.status === 'critical') return `Check '${id}' is in critical state`
  }
  return undefined
}

export function missingService(command: RegisterCommand, holder: Host | undefined): string | undefined {
  const { node, service, checks } = command
  const orphan = checks.find(
    ({ serviceId }) => serviceId !== '' && serviceId !== service?.id && !holder?.instance(serviceId),
  )
  return (
    orphan &&
    `failed inserting check: Missing service registration on node "${node.name}": ` +
      `check "${orphan.id}" names service "${orphan.serviceId}"`
  )
}
