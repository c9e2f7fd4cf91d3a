/** Finds cluster services and their checks in the state. Pure. */
import { rulesOf, type HeldCheck } from '../../agent/local/checks/held-check.ts'
import { maintenanceCheckId, reservedFor } from '../../domain/check-ids.ts'
import type { CheckAction, CheckRules } from '../../ports/local-services.ts'
import type { StateReader } from '../../state/reader.ts'
import type { CheckRecord, ServiceRecord } from '../../state/records.ts'
import { checkTable, instanceOf, resultOf, type View } from './tables.ts'

/** Returns a live view of the state that stays valid across a restore. */
export function viewOf(state: StateReader): View {
  return {
    rows: (table) => state.table(table).rows(),
    get catalog() {
      return state.catalog
    },
  }
}

export interface CheckSpec extends CheckRules {
  readonly action: CheckAction
}

export const formatTerms = (check: HeldCheck): string =>
  JSON.stringify({ action: check.action, ...rulesOf(check) })

export const parseTerms = (text: string): CheckSpec => JSON.parse(text) as CheckSpec

/** A maintenance check has no definition, so it exists only in the catalog. */
export function checkOf(state: View, id: string): CheckRecord | undefined {
  const serviceId = reservedFor(id)
  if (serviceId === undefined) return resultOf(state, state.rows(checkTable).get(id))
  const instance = instanceOf(state, serviceId)
  return instance && state.catalog.check(instance.node, id)
}

/** The checks that were registered with this instance, excluding the maintenance check. */
export function registeredChecksOf(state: View, serviceId: string): readonly CheckRecord[] {
  const rows = state.rows(checkTable).where('service', serviceId)
  return rows.flatMap((row) => resultOf(state, row) ?? [])
}

export function checksOf(state: View, { id, node }: ServiceRecord): readonly CheckRecord[] {
  const maintenance = state.catalog.check(node, maintenanceCheckId(id))
  return [...(maintenance ? [maintenance] : []), ...registeredChecksOf(state, id)]
}

/** The check with this ID, and the checks that were registered with this ID but were assigned another. */
export function checksAskedAs(state: View, id: string): readonly CheckRecord[] {
  const own = checkOf(state, id)
  const renamed = state.rows(checkTable).where('askedId', id)
  return [...(own ? [own] : []), ...renamed.flatMap((row) => resultOf(state, row) ?? [])]
}
