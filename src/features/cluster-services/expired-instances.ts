/** Runs on the leader: keeps the definition of an instance that its TTL removes, restores it, and forgets it after a day. */
import type { HeldCheck } from '../../agent/local/checks/held-check.ts'
import { masked, needsConfirmation } from '../../agent/local/checks/masks.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import { endpointOf, restorableMs } from '../../domain/expired-instances.ts'
import type { Registry } from '../../ports/registry.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import type { CheckData, ServiceData } from '../../state/records.ts'
import { callersClaims, claimOf, claimsOn } from './claims.ts'
import { expiredTable, planForgetting, type ExpiredRow } from './expired-table.ts'
import { checkOf, parseTerms } from './instances.ts'
import { planEviction, planRegistration, type Rules } from './registration.ts'
import {
  checkDataOf,
  checkTable,
  expiredAs,
  instanceOf,
  nodeNamesOf,
  resultOf,
  serviceDataOf,
  versionOf,
  type ChangeCommand,
  type ExpireCommand,
  type RestoreCommand,
  type Subject,
  type View,
} from './tables.ts'

export const expiredMax = 10_000
const lookEveryMs = 10_000
/** The maximum number of rows in one log entry. */
const rowsMax = 256

interface Definition {
  readonly service: ServiceData
  readonly checks: readonly HeldCheck[]
  readonly maintenance: CheckData | undefined
}

export function definitionOf(row: ExpiredRow): Definition {
  const { service, ...others } = JSON.parse(row.definition) as Definition
  // JSON drops undefined fields, and the catalog tells them from missing ones.
  const { meta, taggedAddresses } = service
  return { service: { ...service, meta, taggedAddresses }, ...others }
}

/** Removes the instance of a check whose TTL has expired. */
export function planExpiry(
  state: View,
  { id: checkId, serviceId: id }: CheckData,
  nowMs: number,
): ExpireCommand | ChangeCommand {
  const [change, instance] = [planEviction(state, id), instanceOf(state, id)]
  if (!instance) return change
  const checks = state
    .rows(checkTable)
    .where('service', id)
    .flatMap((row) => {
      const result = resultOf(state, row)
      return result ? { ...parseTerms(row.terms), data: { ...checkDataOf(result), output: '' } } : []
    })
  const maintenance = checkOf(state, maintenanceCheckId(id))
  const claim = claimOf(state, instance)
  const definition: Definition = {
    service: serviceDataOf(instance),
    checks,
    maintenance: maintenance && checkDataOf(maintenance),
  }
  const endpoint = endpointOf(instance, claim.host) ?? ''
  const row = { id, checkId, ...claim, endpoint, removedAtMs: nowMs, definition: JSON.stringify(definition) }
  return { type: 'expire-cluster-service', change, row, version: versionOf(state, id) }
}

/** The expired instances that a request from `caller` is about. */
export function restorableAs(
  state: View,
  subject: Subject,
  caller: string,
  nowMs: number,
): readonly ExpiredRow[] {
  const rows = expiredAs(state, subject)
  if (rows.length === 0) return rows
  const claims = claimsOn(state, subject)
  // The heartbeat for a shared ID may come from the instance that is still registered.
  if (claims.some(({ check }) => check?.type === 'ttl')) return []
  // A host that lost the ID earlier says nothing about its successor.
  const own = callersClaims(claims, caller)
  return rows.filter(
    ({ id, host, removedAtMs }) =>
      nowMs - removedAtMs <= restorableMs &&
      (own.length === 0 || own.some((claim) => claim.host === host)) &&
      // Somebody may have written a successor directly to the catalog.
      !nodeNamesOf(host).some((node) => state.catalog.service(node, id)),
  )
}

/** Throws whatever a new registration of the instance would. */
export function planRestoration(state: View, row: ExpiredRow, rules: Rules): RestoreCommand {
  const { id: serviceId, host, caller, modifyIndex } = row
  const { service, checks: saved, maintenance } = definitionOf(row)
  const checks = saved.map((check) =>
    needsConfirmation(check) ? { ...check, data: masked(check.data, check) } : check,
  )
  const change = planRegistration(
    state,
    { host, caller, serviceId, service, checks, replacesChecks: false },
    rules,
  )
  return { type: 'restore-cluster-service', change, maintenance, modifyIndex }
}

export function forgetOldInstances(
  registry: Pick<Registry, 'state' | 'write' | 'nowMs' | 'isClockTrusted'>,
): LeaderTask {
  return {
    purpose: 'forget expired cluster services',
    async run() {
      const rows = registry.state.table(expiredTable).rows().all()
      const excess = rows.length - expiredMax
      const oldestMs = registry.isClockTrusted() ? registry.nowMs() - restorableMs : -Infinity
      const due = (excess > 0 ? rows.toSorted((a, b) => a.modifyIndex - b.modifyIndex) : rows).filter(
        ({ removedAtMs }, at) => at < excess || removedAtMs < oldestMs,
      )
      for (let at = 0; at < due.length; at += rowsMax)
        await registry.write(planForgetting(due.slice(at, at + rowsMax)))
      return lookEveryMs
    },
  }
}
