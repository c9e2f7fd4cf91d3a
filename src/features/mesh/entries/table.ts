/** Reads the table of entries. `tables.ts` declares it, and `apply.ts` changes it. Pure. */
import type { Query, StateReader } from '../../../state/reader.ts'
import type { RowReader } from '../../../state/schema/rows.ts'
import type { StateView, TableRef } from '../../../state/schema/table.ts'
import { entryLabel, type ConfigEntry, type Entries, type EntryKind, type EntryOf } from './entry.ts'

/** The key of an entry is its `entryLabel`, in any case. */
export const entryTable: TableRef<ConfigEntry, never, 'kind' | 'reference'> = { name: 'config entry' }

type State = Pick<StateReader, 'table'>

/** The current entries, in a command, in a hook, or for a read that does not wait. */
export function entriesOf(view: Pick<StateView, 'rows'> | State): Entries {
  return entriesIn('rows' in view ? view.rows(entryTable) : view.table(entryTable).rows())
}

function entriesIn(rows: RowReader<ConfigEntry, never, 'kind' | 'reference'>): Entries {
  return {
    get: <Kind extends EntryKind>(kind: Kind, name: string) =>
      rows.get(entryLabel({ kind, name })) as EntryOf<Kind> | undefined,
    list: <Kind extends EntryKind>(kind: Kind) => rows.where('kind', kind) as readonly EntryOf<Kind>[],
    referring: (reference) => rows.where('reference', reference),
  }
}

export function entryQuery<Kind extends EntryKind>(
  state: State,
  kind: Kind,
  name: string,
): Query<EntryOf<Kind> | undefined> {
  return state.table(entryTable).get(entryLabel({ kind, name })) as Query<EntryOf<Kind> | undefined>
}

/** Sorted by name. */
export function entryListQuery<Kind extends EntryKind>(
  state: State,
  kind: Kind,
): Query<readonly EntryOf<Kind>[]> {
  return state.table(entryTable).where('kind', kind) as Query<readonly EntryOf<Kind>[]>
}

/**
 * Any pure function of the entries. Its index is that of the last change to what `read` asked for, present or not, so a
 * blocking read ignores all other entries. `id` identifies the function with its arguments, for caches.
 */
export function selectEntries<T>(state: State, id: string, read: (entries: Entries) => T): Query<T> {
  const { key, topics } = state.table(entryTable).select(id, () => undefined)
  return {
    key,
    topics,
    run() {
      let index = 1
      const noting = <Value>(query: Query<Value>): Value => {
        const answer = query.run()
        index = Math.max(index, answer.index)
        return answer.value
      }
      const value = read({
        get: (kind, name) => noting(entryQuery(state, kind, name)),
        list: (kind) => noting(entryListQuery(state, kind)),
        referring: (reference) => noting(state.table(entryTable).where('reference', reference)),
      })
      return { index, value }
    },
  }
}
