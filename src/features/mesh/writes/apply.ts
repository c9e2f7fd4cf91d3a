/** Changes several config entries atomically. Pure. */
import type { CommandResult } from '../../../state/commands/command.ts'
import type { StateView, StateWriter } from '../../../state/schema/table.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { foldCase } from '../../../state/topics.ts'
import { checkEntries } from '../chain/check.ts'
import { configEntry, entryLabel } from '../entries/entry.ts'
import type { ChangedEntry, ConfigEntry, EntryData, EntryId } from '../entries/entry.ts'
import { isApiGatewayKind } from '../entries/kinds/api-gateway.ts'
import { entriesOf, entryTable } from '../entries/table.ts'

/** With `cas`, the entry must have this ModifyIndex; 0 means that it must not exist. */
export type EntryChange = ({ readonly put: EntryData } | { readonly delete: EntryId }) & {
  readonly cas?: number | undefined
}

export interface ChangeEntriesCommand {
  /** The second type works the same way, but may also write the API gateway kinds. */
  readonly type: 'change-entries' | 'change-gateway-entries'
  /** At most one for each entry. Each entry is normalized and valid by itself. */
  readonly changes: readonly EntryChange[]
  /** The command is rejected if it adds entries beyond this number. */
  readonly countMax: number
  /** The primary datacenter has accepted the changes, so they are not checked again. */
  readonly isReplicated?: true
}

declare module '../../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly entries: ChangeEntriesCommand
  }
}

export const entriesMax = 100_000

export function changeEntries(changes: readonly EntryChange[], countMax = entriesMax): ChangeEntriesCommand {
  const isNewer = changes.some((change) => 'put' in change && isApiGatewayKind(change.put.kind))
  return { type: isNewer ? 'change-gateway-entries' : 'change-entries', changes, countMax }
}

/** The result is `done: false` if a `cas` does not match. Writing the same entry or deleting an absent one changes nothing. */
export function applyEntryChanges(
  { changes, countMax, isReplicated }: Omit<ChangeEntriesCommand, 'type'>,
  state: StateWriter,
  index: number,
): CommandResult {
  const rows = state.rows(entryTable)
  const malformed = malformedIn(changes)
  if (malformed !== undefined) return { refused: malformed }
  const changed: ChangedEntry[] = []
  for (const change of changes) {
    const { kind, name } = idOf(change)
    const before = rows.get(entryLabel({ kind, name }))
    if (!before && 'delete' in change) continue
    if (change.cas !== undefined && change.cas !== (before?.modifyIndex ?? 0)) return { done: false }
    // Policies distinguish `db` from `DB`, so permission to write one must not allow changing the other.
    if (before && before.name !== name && !isReplicated) {
      return {
        refused: `${entryLabel({ kind, name })} exists as ${entryLabel(before)}; write the name like that`,
      }
    }
    const after = 'put' in change ? rows.stamped(change.put, index) : undefined
    if (!sameContent(before && { ...before, modifyIndex: index }, after))
      changed.push({ kind, name, before, after })
  }
  if (changed.length === 0) return { done: true }
  const added = changed.filter(({ before }) => !before).length - changed.filter(({ after }) => !after).length
  if (added > 0 && rows.size + added > countMax) {
    return { refused: `a cluster can have ${countMax} config entries, and has ${rows.size}; delete some` }
  }
  const refused = isReplicated ? undefined : trial(changed, state)
  if (refused !== undefined) return { refused }
  for (const change of changed) {
    if (change.after) rows.put(change.after, index)
    else rows.delete(entryLabel(change), index)
  }
  return { done: true }
}

/** The bytes that the changes would add, for the quota. */
export function entryGrowth(changes: readonly EntryChange[], state: StateView): number {
  return state.rows(entryTable).growth(
    changes.flatMap((change) => ('put' in change ? [change.put] : [])),
    changes.flatMap((change) => ('delete' in change ? entryLabel(change.delete) : [])),
  )
}

export function idOf(change: EntryChange): EntryId {
  return 'put' in change ? change.put : change.delete
}

function malformedIn(changes: readonly EntryChange[]): string | undefined {
  const seen = new Set<string>()
  for (const change of changes) {
    const label = entryLabel(idOf(change))
    // No server could restore a snapshot with such an entry.
    if ('put' in change && !configEntry.accepts({ ...change.put, createIndex: 0, modifyIndex: 0 })) {
      return `${label} has a missing or invalid field`
    }
    if (seen.has(foldCase(label))) return `${label} is given twice; give it once`
    seen.add(foldCase(label))
  }
  return undefined
}

/** Entries refer to each other, so validation runs with all changes applied. The rows are restored afterwards. */
function trial(changed: readonly ChangedEntry[], state: StateWriter): string | undefined {
  const rows = state.rows(entryTable)
  const show = (pick: (change: ChangedEntry) => ConfigEntry | undefined): void => {
    for (const change of changed) {
      const entry = pick(change)
      rows.unload(entryLabel(change))
      if (entry) rows.load(entry)
    }
  }
  show(({ after }) => after)
  try {
    return checkEntries(entriesOf(state), changed)
  } finally {
    show(({ before }) => before)
  }
}
