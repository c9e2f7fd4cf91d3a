/** The leader's access to the tables, and the writes that concern whole watches. */
import type { Registry } from '../../ports/registry.ts'
import type { StateReader } from '../../state/index.ts'
import type { RowReader } from '../../state/schema/rows.ts'
import { inPortions } from './planner.ts'
import { announcedKey, failureOf, messageKey, outageKey, type Announced, type Queued } from './records.ts'
import { announcedTable, outageTable, queueTable, type EditNotificationsCommand } from './tables.ts'
import { alarmOf, isOutage, newestOf } from './announced.ts'
import { alertOf, outageAlertOf } from './subject-alerts.ts'
import type { Unstamped } from '../../state/schema/table.ts'

export type LeaderRegistry = Pick<
  Registry,
  'state' | 'write' | 'nowMs' | 'newId' | 'datacenter' | 'reportedConditions'
>

/** A restore replaces the tables, so a ledger then keeps showing what the receivers knew before it. */
export interface Ledger {
  readonly announced: RowReader<Announced, never, 'watch'>
  readonly queue: RowReader<Queued, never, 'watch'>
  readonly outages: RowReader<Announced, never, 'watch'>
  isCurrent(): boolean
}

export function ledgerOf(state: StateReader): Ledger {
  const { restores } = state
  return {
    announced: state.table(announcedTable).rows(),
    queue: state.table(queueTable).rows(),
    outages: state.table(outageTable).rows(),
    isCurrent: () => state.restores === restores,
  }
}

const type = 'edit-notifications'

export function removalOf(
  announced: readonly Announced[],
  queue: readonly Queued[],
  outages: readonly Announced[],
): EditNotificationsCommand[] {
  return [
    ...(queue.length > 0 ? [{ type, dequeue: queue.map(messageKey) } as const] : []),
    ...inPortions(announced).map((rows) => ({ type, forget: rows.map(announcedKey) }) as const),
    ...inPortions(outages).map((rows) => ({ type, endOutages: rows.map(outageKey) }) as const),
  ]
}

const unstamped = (row: Announced): Unstamped<Announced> => ({ watch: row.watch, ...failureOf(row) })

function writesOf(
  announced: readonly Announced[],
  outages: readonly Announced[],
): readonly EditNotificationsCommand[] {
  // The newest row of each service must stay the newest.
  const newest = new Set(
    [...Map.groupBy(announced, outageKey).values()].flatMap((rows) => newestOf(rows) ?? []),
  )
  const inOrder = [announced.filter((row) => !newest.has(row)), [...newest]].flatMap(inPortions)
  return [
    ...inPortions(outages).map((rows) => ({ type, outages: rows.map(unstamped) }) as const),
    ...inOrder.map((rows) => ({ type, announce: rows.map(unstamped) }) as const),
  ]
}

/** Records the outages and alerts of rows that were stored below format level 6. Either of an outage's two keys may be open, so both are kept. */
export function migrationOf(announced: readonly Announced[]): readonly EditNotificationsCommand[] {
  const old = announced.filter(({ alert }) => alert === undefined)
  const outages = [...Map.groupBy(old, outageKey).values()].flatMap((rows) => {
    const row = newestOf(rows)
    return row?.serviceName && isOutage(alarmOf(rows)) ? { ...row, alert: outageAlertOf(row) } : []
  })
  return writesOf(
    old.map((row) => ({ ...row, alert: alertOf(row) })),
    outages,
  )
}

/** A backup records what receivers knew at that time, or in another cluster. These commands restore what they know now. */
export function reinstatementOf(before: Ledger, restored: Ledger): readonly EditNotificationsCommand[] {
  const queue = before.queue
    .all()
    .map(({ createIndex: _created, modifyIndex: _modified, ...message }) => message)
  return [
    ...writesOf(before.announced.all(), before.outages.all()),
    ...queue.map((message) => ({ type, queue: [message] }) as const),
    // Removals come last, so that an election in between loses no recovery.
    ...removalOf(
      restored.announced.all().filter((row) => !before.announced.get(announcedKey(row))),
      restored.queue.all().filter((message) => !before.queue.get(messageKey(message))),
      restored.outages.all().filter((row) => !before.outages.get(outageKey(row))),
    ),
  ]
}
