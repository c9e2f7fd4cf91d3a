import { expect, test } from 'vitest'
import { Conversion, type Omission } from '../../../../src/archive/consul/index.ts'
import { encodeValues, valueOfUnixMs } from '../../../../src/formats/msgpack/value.ts'
import { consulForm } from '../../../../src/features/mesh/config-api/consul/snapshot.ts'
import { entriesOf } from '../../../../src/features/mesh/entries/table.ts'
import { findById } from '../../../../src/features/mesh/intentions/sources.ts'
import { allTables, newStore } from '../../../support/new-store.ts'
import { entry } from '../chain/world.ts'

const recordOf = (type: number, value: unknown): Buffer =>
  Buffer.concat([Buffer.of(type), encodeValues(value)])

function old(ID: string, source: string, DestinationName: string, Precedence: number): Buffer {
  const [SourceNS, SourceName] = source.split('/')
  const times = { CreatedAt: valueOfUnixMs(1_000), CreateIndex: Precedence, ModifyIndex: Precedence }
  const ends = { SourceNS, SourceName, DestinationNS: 'default', DestinationName }
  return recordOf(12, { ID, ...ends, Action: 'deny', Meta: { a: ID }, Precedence, ...times })
}

test('intentions of Consul before 1.9 become entries and keep their IDs; what cannot is reported', () => {
  const newer = entry('service-intentions', 'api', { Sources: [{ Name: 'new', Action: 'allow' }] })
  const state = Buffer.concat([
    encodeValues({ LastIndex: 20 }),
    old('a', '*/*', 'db', 7),
    old('b', 'default/*', 'db', 8),
    old('c', 'default/web', 'db', 9),
    old('d', 'team/web', 'cache', 9),
    old('e', '*/*', 'mail', 7),
    old('f', 'default/web', 'api', 9),
    recordOf(22, consulForm.wrap?.({ ...newer, createIndex: 10, modifyIndex: 10 })),
  ])
  const omissions: Omission[] = []
  const conversion = new Conversion(allTables, String, (omission) => omissions.push(omission))
  const store = newStore()
  const restore = store.restore()
  restore.add(Buffer.concat([...conversion.add(state), ...conversion.end()]))
  restore.finish(1_000)
  expect(entriesOf(store).list('service-intentions')).toMatchObject([
    { name: 'api', sources: [{ name: 'new' }] },
    {
      name: 'db',
      createIndex: 8,
      modifyIndex: 9,
      sources: [{ legacyId: 'c' }, { legacyId: 'b', precedence: 8 }],
    },
    { name: 'mail', sources: [{ name: '*', action: 'deny', precedence: 8 }] },
  ])
  expect(findById(entriesOf(store), 'c')?.source).toMatchObject({
    legacyMeta: { a: 'c' },
    legacyCreateTime: 1_000,
  })
  expect(omissions.map(({ name }) => name)).toEqual(['web to cache', '* to db', 'service-intentions/api'])
})
