/** The default command for tables that declare none: an atomic batch of puts and deletes. */
import type { CommandResult } from '../commands/command.ts'
import type { Stamped } from '../records.ts'
import { sameContent } from '../tables/same-content.ts'
import { storedKey, type Rows } from './rows.ts'
import {
  labelOf,
  type CommandDeclaration,
  type StateWriter,
  type Table,
  type TableRef,
  type Unstamped,
} from './table.ts'

/** With `cas`, the record must have this ModifyIndex; 0 means that it must not exist. */
export type RowChange<Row> = ({ readonly put: Unstamped<Row> } | { readonly delete: string }) & {
  readonly cas?: number | undefined
}

export interface ChangeTableCommand {
  readonly type: `change ${string}`
  readonly changes: readonly RowChange<Stamped>[]
}

/** The result is `done: false` if a `cas` does not match. Writing the same record or deleting an absent one changes nothing. */
export function changeTable<Row extends Stamped>(
  { name }: TableRef<Row>,
  changes: readonly RowChange<NoInfer<Row>>[],
): ChangeTableCommand {
  return { type: `change ${name}`, changes }
}

type CheckedTable = Extract<Table, { readonly command: number }>

export function changeCommandOf(table: CheckedTable): CommandDeclaration<ChangeTableCommand> {
  return {
    type: `change ${table.name}`,
    number: table.command,
    level: table.level,
    meter: table.meter,
    apply: ({ changes }, state, index) => applyChanges(table, changes, { state, index }),
    growth: ({ changes }, state) =>
      state.rows(table).growth(
        changes.flatMap((change) => ('put' in change ? [change.put] : [])),
        changes.flatMap((change) => ('delete' in change ? change.delete : [])),
      ),
  }
}

interface Step {
  readonly key: string
  readonly before: Stamped | undefined
  readonly after: Stamped | undefined
}

function applyChanges(
  table: CheckedTable,
  changes: readonly RowChange<Stamped>[],
  { state, index }: { readonly state: StateWriter; readonly index: number },
): CommandResult {
  const rows = state.rows(table)
  const steps = new Map<string, Step>()
  for (const change of changes) {
    // No server could restore a snapshot with such a record.
    if ('put' in change && !table.record.accepts({ ...change.put, createIndex: index, modifyIndex: index })) {
      return { refused: `this ${table.name} has a missing or invalid field` }
    }
    const key = 'put' in change ? rows.keyOf(change.put) : storedKey(table, change.delete)
    if (steps.has(key))
      return { refused: `${table.name} ${JSON.stringify(key)} is given twice; give it once` }
    const before = rows.get(key)
    if (change.cas !== undefined && change.cas !== (before?.modifyIndex ?? 0)) return { done: false }
    steps.set(key, { key, before, after: 'put' in change ? rows.stamped(change.put, index) : undefined })
  }
  const effective = [...steps.values()].filter(
    ({ before, after }) => !sameContent(before && { ...before, modifyIndex: index }, after),
  )
  const refused = trial(table, effective, state)
  if (refused !== undefined) return { refused }
  for (const { key, after } of effective) {
    if (after) rows.put(after, index)
    else rows.delete(key, index)
  }
  return { done: true }
}

/** Records may refer to each other, so the checks see all steps done. Afterwards the rows are as before. */
function trial(table: CheckedTable, steps: readonly Step[], state: StateWriter): string | undefined {
  const rows = state.rows(table)
  for (const { key } of steps) rows.unload(key)
  try {
    for (const { after } of steps) {
      const refused = after && duplicateOf(table, rows, after)
      if (refused !== undefined) return refused
      if (after) rows.load(after)
    }
    for (const { before, after } of steps) {
      const refused = after ? table.check(after, state) : before && table.checkDelete?.(before, state)
      if (refused !== undefined) return refused
    }
    return undefined
  } finally {
    for (const { key } of steps) rows.unload(key)
    for (const { before } of steps) if (before) rows.load(before)
  }
}

function duplicateOf(table: Table, rows: Rows, record: Stamped): string | undefined {
  for (const [unique, valueOf] of Object.entries(table.unique ?? {})) {
    const value = valueOf(record)
    const holder = value === undefined ? undefined : rows.find(unique, value)
    if (holder)
      return `${table.name} ${JSON.stringify(labelOf(table, holder))} has the same ${unique}; choose another`
  }
  return undefined
}
