/** The leader's access to the two tables, and the writes that concern whole watches. */
import type { Registry } from '../../ports/registry.ts'
import type { StateReader } from '../../state/index.ts'
import type { RowReader } from '../../state/schema/rows.ts'
import { inPortions } from './planner.ts'
import { announcedKey, failureOf, messageKey, ownerKey, type Announced, type Queued } from './records.ts'
import { announcedTable, queueTable, type EditNotificationsCommand } from './tables.ts'
import { newestOf } from './announced.ts'

export type LeaderRegistry = Pick<
  Registry,
  'state' | 'write' | 'nowMs' | 'newId' | 'datacenter' | 'reportedConditions'
>

/** A restore replaces the tables, so a ledger then keeps showing what the receivers knew before it. */
export interface Ledger {
  readonly announced: RowReader<Announced, never, 'watch'>
  readonly queue: RowReader<Queued, never, 'watch'>
  isCurrent(): boolean
}

export function ledgerOf(state: StateReader): Ledger {
  const { restores } = state
  return {
    announced: state.table(announcedTable).rows(),
    queue: state.table(queueTable).rows(),
    isCurrent: () => state.restores === restores,
  }
}

const type = 'edit-notifications'

export function removalOf(
  announced: readonly Announced[],
  queue: readonly Queued[],
): EditNotificationsCommand[] {
  return [
    ...(queue.length > 0 ? [{ type, dequeue: queue.map(messageKey) } as const] : []),
    ...inPortions(announced).map((rows) => ({ type, forget: rows.map(announcedKey) }) as const),
  ]
}

/** A backup records what receivers knew at that time, or in another cluster. These commands restore what they know now. */
export function reinstatementOf(before: Ledger, restored: Ledger): readonly EditNotificationsCommand[] {
  const byOwner = Map.groupBy(before.announced.all(), (row) => `${row.watch} ${ownerKey(row)}`)
  // The newest row of each service must stay the newest.
  const newest = new Set([...byOwner.values()].flatMap((rows) => newestOf(rows) ?? []))
  const announce = [before.announced.all().filter((row) => !newest.has(row)), [...newest]].map((rows) =>
    rows.map((row) => ({ watch: row.watch, ...failureOf(row) })),
  )
  const queue = before.queue
    .all()
    .map(({ createIndex: _created, modifyIndex: _modified, ...message }) => message)
  return [
    ...announce.flatMap(inPortions).map((rows) => ({ type, announce: rows }) as const),
    ...queue.map((message) => ({ type, queue: [message] }) as const),
    // Removals come last, so that an election in between loses no recovery.
    ...removalOf(
      restored.announced.all().filter((row) => !before.announced.get(announcedKey(row))),
      restored.queue.all().filter((message) => !before.queue.get(messageKey(message))),
    ),
  ]
}
