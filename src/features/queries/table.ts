/** The table of prepared queries, its log command, and the search by name. */
import type { Query, StateReader } from '../../state/reader.ts'
import type { RowReader } from '../../state/schema/rows.ts'
import { table, type CommandDeclaration, type Table } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { foreignFieldOf, preparedQuery, type PreparedQueryData, type PreparedQueryRecord } from './record.ts'

export interface SetPreparedQueryCommand {
  /** The second type means the same. Releases up to 0.11.0 write it for queries with `connect`. */
  readonly type: 'set-prepared-query' | 'set-connect-query'
  readonly id: string
  /** If false, the query must exist. */
  readonly isNew: boolean
  /** Undefined to delete the query. */
  readonly query: PreparedQueryData | undefined
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly queries: SetPreparedQueryCommand
  }
}

const setPreparedQuery: CommandDeclaration<SetPreparedQueryCommand> = {
  type: 'set-prepared-query',
  number: 41,
  meter: 'prepared-query.apply',
  apply({ id, isNew, query }, state, index) {
    const rows = state.rows(preparedQueries)
    if (query && query.session !== '' && !state.sessions.get(foldCase(query.session))) {
      return { refused: `invalid session ${JSON.stringify(query.session)}` }
    }
    if (!rows.get(id) && !(isNew && query))
      return { refused: `Cannot modify non-existent prepared query: '${id}'` }
    const refused = query && conflictOf(rows, id, query)
    if (refused !== undefined) return { refused }
    if (query) rows.put({ ...query, id }, index)
    else rows.delete(id, index)
    return { done: true }
  },
  growth: ({ id, query }, state) => state.rows(preparedQueries).growth(query ? [{ ...query, id }] : [], [id]),
}

export const preparedQueries: Table<PreparedQueryRecord, 'name', 'session' | 'template'> = table({
  name: 'prepared query',
  record: preparedQuery,
  key: ({ id }) => id,
  label: ({ name, id }) => name || id,
  unique: { name: uniqueNameOf },
  groups: {
    session: ({ session }) => foldCase(session) || undefined,
    template: ({ template }) => template.type || undefined,
  },
  command: [setPreparedQuery, { ...setPreparedQuery, type: 'set-connect-query', number: 122 }],
  snapshotKind: 41,
  consul: {
    type: 7,
    consequenceOf: (path, { Service }) =>
      path === `Service.${foreignFieldOf(Service)}` ? 'it finds nothing' : undefined,
  },
  decodedAs: 'PreparedQuery',
  onSessionEnd(session, state, index) {
    const rows = state.rows(preparedQueries)
    for (const { id } of rows.where('session', foldCase(session))) rows.delete(id, index)
  },
  released: {
    topic: 'prepared-queries',
    topicOf: (id) => `prepared-query:${id}`,
    hasTopicWhileEmpty: true,
    hash(hash, { before, after, index }) {
      if (before) hash.number(-before.createIndex)
      hash.number(index)
      if (after) hash.record(after)
    },
  },
})

export const tables: readonly Table[] = [preparedQueries]

type QueryRows = RowReader<PreparedQueryRecord, 'name', 'session' | 'template'>

/** Only a template can have an empty name: it matches every name. */
function uniqueNameOf({ name, template }: PreparedQueryData): string | undefined {
  return name === '' && template.type === '' ? undefined : foldCase(name)
}

/** Queries are found by id or name, so neither may match two of them. */
function conflictOf(rows: QueryRows, id: string, query: PreparedQueryData): string | undefined {
  const [{ name }, unique] = [query, uniqueNameOf(query)]
  const holder = unique === undefined ? undefined : rows.find('name', unique)
  if (holder && holder.id !== id) {
    return name === ''
      ? 'a query template with an empty name already exists'
      : `name '${name}' aliases an existing query name`
  }
  return rows.get(foldCase(name)) ? `name '${name}' aliases an existing query ID` : undefined
}

/** Returns the query with this id or name, ignoring case, else the template with the longest matching prefix. */
export function preparedQueryFor(
  state: Pick<StateReader, 'table'>,
  idOrName: string,
): Query<PreparedQueryRecord | undefined> {
  return state.table(preparedQueries).select(`for ${idOrName}`, (rows) => find(rows, foldCase(idOrName)))
}

function find(rows: QueryRows, wanted: string): PreparedQueryRecord | undefined {
  const own = rows.get(wanted)
  // A template needs a name to fill in, so it cannot be found by its id.
  if (own) return own.template.type === '' ? own : undefined
  const named = rows.find('name', wanted)
  if (named) return named
  const matching = rows
    .where('template', 'name_prefix_match')
    .filter(({ name }) => wanted.startsWith(foldCase(name)))
  return matching.toSorted((a, b) => foldCase(b.name).length - foldCase(a.name).length)[0]
}
