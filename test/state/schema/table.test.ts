/** What a declaration alone gives a table, shown with one that no feature has. */
import { hash } from 'node:crypto'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Conversion, inConsulFormat, type Omission } from '../../../src/archive/consul/index.ts'
import { listRecords } from '../../../src/archive/list-records.ts'
import { newestLevel } from '../../../src/domain/format-level.ts'
import { Content } from '../../../src/cli/migrate/content.ts'
import { field, record, stamps } from '../../../src/records/record.ts'
import { text, type TypeOf } from '../../../src/records/types.ts'
import {
  changeTable,
  decodeCommand,
  encodeCommand,
  readSnapshot,
  Schema,
  table,
  type CommandResult,
  type Query,
  type RowChange,
  type StateStore,
  type Table,
} from '../../../src/state/index.ts'
import { allTables, newStore } from '../../support/new-store.ts'

const team = record({
  name: field('Name', text),
  mail: field('Mail', text),
  parent: field('Parent', text),
  ...stamps,
})
type Team = TypeOf<typeof team>

const teams: Table<Team, 'mail', 'parent'> = table({
  name: 'team',
  record: team,
  key: ({ name }) => name,
  keysIgnoreCase: true,
  unique: { mail: ({ mail }) => mail || undefined },
  groups: { parent: ({ parent }) => parent || undefined },
  command: 230,
  snapshotKind: 230,
  level: newestLevel,
  consul: { type: 50 },
  decodedAs: 'Team',
  check: ({ parent }, state) =>
    parent === '' || state.rows(teams).get(parent) ? undefined : `no team ${parent}`,
  checkDelete: ({ name }, state) =>
    state.rows(teams).where('parent', name).length > 0 ? `${name} is in use` : undefined,
})

const put = (name: string, { mail = '', parent = '' } = {}, cas?: number): RowChange<Team> => ({
  put: { name, mail, parent },
  cas,
})

/** Every write goes through the codec. The first one has index 3. */
function cluster(level = newestLevel): {
  store: StateStore
  write(...changes: RowChange<Team>[]): CommandResult
} {
  const store = newStore(teams)
  store.apply(2, { type: 'raise-format-level', level })
  return {
    store,
    write(...changes) {
      const entry = encodeCommand(changeTable(teams, changes), undefined, store.schema)
      const result = store.apply(store.applied + 1, decodeCommand(entry, store.schema))
      store.flush()
      return result
    },
  }
}

const bytesOf = (store: StateStore): Buffer => Buffer.concat([...store.snapshot()])

function restored(snapshot: Buffer, position: number, store = newStore(teams)): StateStore {
  const restore = store.restore()
  restore.add(snapshot)
  restore.finish(position)
  return store
}

test('records are stamped, sorted by key, and found by their indexes', () => {
  const { store, write } = cluster()
  write(put('web', { mail: 'w@x' }), put('Api', { parent: 'web' }))
  write(put('WEB', { mail: 'new@x' }))
  const queries = store.table(teams)
  expect(queries.all().run()).toEqual({
    index: 4,
    value: [
      { name: 'Api', mail: '', parent: 'web', createIndex: 3, modifyIndex: 3 },
      { name: 'WEB', mail: 'new@x', parent: '', createIndex: 3, modifyIndex: 4 },
    ],
  })
  expect(queries.get('API').run()).toMatchObject({ index: 3, value: { name: 'Api' } })
  expect(queries.where('parent', 'web').run()).toMatchObject({ index: 3, value: [{ name: 'Api' }] })
  expect(queries.where('parent', 'we').run()).toEqual({ index: 1, value: [] })
  expect([queries.rows().find('mail', 'w@x'), queries.rows().find('mail', 'new@x')?.name]).toEqual([
    undefined,
    'WEB',
  ])
  write({ delete: 'api' })
  expect(queries.get('api').run()).toEqual({ index: 5, value: undefined })
  expect(queries.removedAfter(4)).toEqual(['Api'])
})

test('a record may be in several groups of one index', () => {
  const groups = { word: (data: object) => (data as Team).mail.split(' ') }
  const store = newStore({ ...teams, groups } as Table)
  store.apply(2, { type: 'raise-format-level', level: newestLevel })
  store.apply(3, changeTable(teams, [put('web', { mail: 'a b b' }), put('db', { mail: 'b' })]))
  store.apply(4, changeTable(teams, [put('web', { mail: 'b c' })]))
  const found = (word: string) => {
    const { index, value } = store.table<Team, never, 'word'>({ name: 'team' }).where('word', word).run()
    return [index, ...value.map(({ name }) => name)]
  }
  expect(['a', 'b', 'c', 'd'].map(found)).toEqual([[4], [4, 'db', 'web'], [4, 'web'], [1]])
})

test.each<[string, RowChange<Team>[], CommandResult]>([
  ['a cas of 0 on an existing record', [put('web', {}, 0)], { done: false }],
  ['an old cas', [{ delete: 'api', cas: 2 }], { done: false }],
  ['a failed check', [put('db', { parent: 'nobody' })], { refused: 'no team nobody' }],
  ['a failed check of a deletion', [{ delete: 'web' }], { refused: 'web is in use' }],
  [
    'a value in use',
    [put('db', { mail: 'w@x' })],
    { refused: 'team "web" has the same mail; choose another' },
  ],
  [
    'the same key twice',
    [put('db'), { delete: 'DB' }],
    { refused: 'team "db" is given twice; give it once' },
  ],
  [
    'a malformed record',
    [{ put: { name: 'db' } as Team }],
    { refused: 'this team has a missing or invalid field' },
  ],
])('%s prevents all changes of the command', (_, changes, result) => {
  const { store, write } = cluster()
  write(put('web', { mail: 'w@x' }), put('api', { parent: 'web' }))
  const look = (): unknown => [
    store.hash(),
    store.usage(),
    store.table(teams).all().run(),
    store.table(teams).rows().all(),
  ]
  const before = look()
  expect(write(put('other', { mail: 'o@x' }), ...changes)).toEqual(result)
  expect(look()).toEqual(before)
  expect(write(put('third', { mail: 'o@x' }))).toEqual({ done: true })
})

test('checks and unique values apply to the result of the whole command', () => {
  const { store, write } = cluster()
  expect(write(put('api', { mail: 'a', parent: 'web' }, 0), put('web', { mail: 'w' }))).toEqual({
    done: true,
  })
  expect(write(put('api', { mail: 'w', parent: 'web' }, 3), put('web', { mail: 'a' }))).toEqual({
    done: true,
  })
  expect(['a', 'w'].map((mail) => store.table(teams).rows().find('mail', mail)?.name)).toEqual(['web', 'api'])
  expect(write({ delete: 'web', cas: 4 }, { delete: 'api' })).toEqual({ done: true })
  expect(store.table(teams).rows().size).toBe(0)
})

const names = ['a', 'b', 'ab']
const anyChange: fc.Arbitrary<RowChange<Team>> = fc.oneof(
  fc.record({ delete: fc.constantFrom(...names) }),
  fc.record({
    put: fc.record({
      name: fc.constantFrom(...names),
      mail: fc.constantFrom('', '', 'x', 'y'),
      parent: fc.constantFrom('', '', ...names),
    }),
  }),
)

test('a query wakes its clients and gets a new index exactly when its answer changes, also after a restore', async () => {
  const log = fc.array(fc.array(anyChange, { minLength: 1, maxLength: 2 }), { maxLength: 30, size: 'max' })
  const property = fc.property(log, (commands) => {
    const { store, write } = cluster()
    const queriesOf = (state: StateStore): Query<unknown>[] => {
      const queries = state.table(teams)
      return [queries.all(), ...names.flatMap((name) => [queries.get(name), queries.where('parent', name)])]
    }
    for (const changes of commands) {
      const clients = queriesOf(store).map((query) => {
        const client = { query, last: query.run(), isWoken: false }
        return { client, stop: store.watch(query.topics, () => (client.isWoken = true)) }
      })
      const expected = store.usage().recordBytes + store.growth(changeTable(teams, changes))
      if ('done' in write(...changes)) expect(store.usage().recordBytes).toBe(expected)
      for (const { client, stop } of clients) {
        stop()
        const { index, value } = client.query.run()
        const isChanged = JSON.stringify(value) !== JSON.stringify(client.last.value)
        expect([client.isWoken, index], client.query.key).toEqual([
          isChanged,
          isChanged ? store.applied : client.last.index,
        ])
      }
    }
    const copy = restored(bytesOf(store), store.applied)
    expect(queriesOf(copy).map(({ run }) => run())).toEqual(queriesOf(store).map(({ run }) => run()))
    expect([bytesOf(copy), copy.usage()]).toEqual([bytesOf(store), store.usage()])
  })
  await fc.assert(property, { seed: 32, numRuns: 100 })
})

test('deleted records leave nothing behind once their tombstones are reaped', () => {
  const { store, write } = cluster()
  write(put('web'), put('api', { parent: 'web' }))
  write({ delete: 'web' }, { delete: 'api' })
  store.apply(5, { type: 'reap-tombstones', upTo: 4, atMost: 100 })
  expect(store.usage()).toEqual({ recordBytes: 0, catalogBytes: 0, historyBytes: 0 })
  expect(
    bytesOf(store)
      .toString('latin1')
      .match(/table:team[/?]?/g),
  ).toEqual(['table:team'])
})

test('an unused table leaves no trace, so releases without it read the snapshot', () => {
  expect(bytesOf(newStore(teams))).toEqual(bytesOf(newStore()))
})

test('a release without the table refuses its commands and records, and says what to do', () => {
  const { store, write } = cluster()
  write(put('web'))
  const entry = encodeCommand(changeTable(teams, [put('web')]), undefined, store.schema)
  expect([entry[0], store.schema.levelOf('change team')]).toEqual([230, newestLevel])
  expect(() => decodeCommand(entry, newStore().schema)).toThrow(/type 230.*update this server/)
  expect(() => restored(bytesOf(store), 3, newStore())).toThrow(/kind 230.*update this server/)
  expect(() => newStore().table(teams)).toThrow('there is no table "team"')
})

test('another cluster adopts the records and counts their memory, if it has the level', () => {
  const { store, write } = cluster()
  write(put('web'))
  const adoption = cluster().store.adoption(2)
  const copy = restored(Buffer.concat([...adoption.add(bytesOf(store))]), 2)
  expect(copy.table(teams).all().run()).toEqual(store.table(teams).all().run())
  expect(adoption.recordBytes()).toBe(store.usage().recordBytes)
  const older = cluster(newestLevel - 1).store.adoption(2)
  expect(() => older.add(bytesOf(store))).toThrow(`records of format level ${newestLevel}`)
})

test('`snapshot decode` shows the records, and `migrate` compares them', async () => {
  const { store, write } = cluster()
  write(put('web'))
  const { tables } = store.schema
  async function* state(): AsyncGenerator<Buffer> {
    yield await Promise.resolve(bytesOf(store))
  }
  const shown: string[] = []
  for await (const { type, json } of listRecords(tables, state())) shown.push(`${type} ${json()}`)
  expect(shown).toContain('Team {"Name":"web","Mail":"","Parent":"","CreateIndex":3,"ModifyIndex":3}')
  const content = new Content(tables, 0)
  readSnapshot(tables, (listed) => content.add(listed)).add(bytesOf(store))
  expect(content.end().counts).toEqual([['team', 1]])
  expect(content.missingIn(new Content(tables, 0))).toEqual(['team web'])
})

test('records that Consul or a lower level cannot keep are counted', () => {
  const { store, write } = cluster()
  write(put('web'))
  write(put('db'))
  const lossesWith = (declared: Table): object => {
    const state = inConsulFormat([...allTables, declared], store.snapshot(), 'dc1')
    // An archive reads the state twice.
    expect(Buffer.concat([...state])).toEqual(Buffer.concat([...state]))
    return state.losses()
  }
  expect(lossesWith(teams)).toEqual({})
  expect(lossesWith({ ...teams, consul: 'none' })).toEqual({ teams: 2 })
  expect(lossesWith({ ...teams, consul: 'none', isHistory: true })).toEqual({ 'records of history': 2 })
})

test('snapshots for Consul contain the records, unless the table has no type there', () => {
  const { store, write } = cluster()
  write(put('web', { mail: 'w@x' }))
  const throughConsul = (declared: Table): readonly Team[] => {
    const tables = [...allTables, declared]
    const omit = ({ type }: Omission): void => expect.fail(`${type} is lost`)
    const conversion = new Conversion(tables, (secret) => hash('sha256', secret, 'base64'), omit)
    const chunks = [...inConsulFormat(tables, store.snapshot(), 'dc1')].flatMap((chunk) => [
      ...conversion.add(chunk),
    ])
    return restored(Buffer.concat([...chunks, ...conversion.end()]), 3)
      .table(teams)
      .all()
      .run().value
  }
  expect(throughConsul(teams)).toEqual(store.table(teams).all().run().value)
  expect(throughConsul({ ...teams, consul: 'none' })).toEqual([])
})

test.each<[object, string]>([
  [{ command: 41 }, '"set-prepared-query" and "change team" both have the command number 41'],
  [{ command: 25 }, '"transaction" and "change team" both have the command number 25'],
  [{ command: 11 }, '"timed" and "change team" both have the command number 11'],
  [{ command: 256 }, '"change team" has the command number 256; choose one from 1 to 255'],
  [{ snapshotKind: 20 }, '"session" and "team" both have the snapshot kind 20'],
  [{ snapshotKind: 15 }, '"block" and "team" both have the snapshot kind 15'],
  [{ snapshotKind: 65 }, '"access-bootstrap" and "team" both have the snapshot kind 65'],
  [{ name: 'token' }, 'both have the name token'],
  [{ consul: { type: 17 } }, '"token" and "team" both have the type in snapshots of Consul 17'],
  [{ consul: { type: 2 } }, '"key" and "team" both have the type in snapshots of Consul 2'],
  [{ level: newestLevel + 1 }, `"team" has the format level ${newestLevel + 1}`],
])('a table with %j is refused at the start', (fields, message) => {
  expect(() => new Schema([...allTables, { ...teams, ...fields }])).toThrow(message)
})
