/** Reads the config entry table. `config-api/tables.ts` declares it, and `writes/apply.ts` changes it. Pure. */
import type { Answer, Query, StateReader, Topic } from '../../../state/reader.ts'
import type { RowReader } from '../../../state/schema/rows.ts'
import type { StateView, TableRef } from '../../../state/schema/table.ts'
import { entryLabel, type ConfigEntry, type Entries, type EntryKind, type EntryOf } from './entry.ts'

/** An entry's key is its `entryLabel`, compared case-insensitively. */
export const entryTable: TableRef<ConfigEntry, never, 'kind' | 'reference'> = { name: 'config entry' }

type State = Pick<StateReader, 'table'>

/** The current entries, for use in a command, a hook or a non-blocking read. */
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
 * Builds a query from any pure function of the entries. Its index and topics cover only what `read` looked up, present or not,
 * so a blocking query ignores all other entries. `id` identifies the function and its arguments for caching.
 */
export function selectEntries<T>(
  state: State & Pick<StateReader, 'applied'>,
  id: string,
  read: (entries: Entries) => T,
): Query<T> {
  let known: (Selection<T> & { readonly applied: number }) | undefined
  // Cached, because one request runs the query several times against the same state.
  const current = (): Selection<T> => {
    if (known?.applied !== state.applied) known = { ...selection(state, read), applied: state.applied }
    return known
  }
  return {
    key: state.table(entryTable).select(id, () => undefined).key,
    get topics() {
      return current().topics
    },
    run: () => current().answer,
  }
}

interface Selection<T> {
  readonly answer: Answer<T>
  readonly topics: readonly Topic[]
}

function selection<T>(state: State, read: (entries: Entries) => T): Selection<T> {
  const topics = new Set<Topic>()
  let index = 1
  const value = read(
    entriesThrough(state, (query) => {
      const answer = query.run()
      index = Math.max(index, answer.index)
      for (const topic of query.topics) topics.add(topic)
      return answer.value
    }),
  )
  return { answer: { index, value }, topics: [...topics] }
}

/** Implements each lookup by passing its query to `run`. */
export function entriesThrough(state: State, run: <T>(query: Query<T>) => T): Entries {
  return {
    get: (kind, name) => run(entryQuery(state, kind, name)),
    list: (kind) => run(entryListQuery(state, kind)),
    referring: (reference) => run(state.table(entryTable).where('reference', reference)),
  }
}
