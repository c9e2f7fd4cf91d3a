import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { beforeAll, describe, expect, test } from 'vitest'
import { openArchive } from '../../src/archive/read-archive.ts'
import { Writer } from '../../src/formats/msgpack/writer.ts'
import { Conversion, isConsulSnapshot, type Omission } from '../../src/archive/consul/index.ts'
import { writeValue, type Fields } from '../../src/formats/msgpack/value.ts'
import { type StateStore } from '../../src/state/index.ts'
import { allTables, newStore } from '../support/new-store.ts'
import { entriesOf } from '../../src/features/mesh/entries/table.ts'
import { preparedQueries } from '../../src/features/queries/table.ts'

const samples = join(import.meta.dirname, '../releases/consul')
const sha256 = (text: string): string => hash('sha256', text, 'base64')

function convert(state: Buffer, chunkBytes = state.length, omissions: Omission[] = []): Buffer {
  const conversion = new Conversion(allTables, sha256, (omission) => omissions.push(omission))
  const chunks: Buffer[] = []
  for (let at = 0; at < state.length; at += chunkBytes)
    chunks.push(...conversion.add(state.subarray(at, at + chunkBytes)))
  chunks.push(...conversion.end())
  return Buffer.concat(chunks)
}

function restored(state: Buffer): StateStore {
  const store = newStore()
  const restore = store.restore()
  restore.add(convert(state))
  restore.finish(1_000)
  return store
}

function omissionsOf(state: Buffer): readonly Omission[] {
  const omissions: Omission[] = []
  convert(state, state.length, omissions)
  return omissions.filter(({ data }) => data !== undefined)
}

describe.each(['1.8.7', '1.21.4'])('a snapshot of Consul %s', (release) => {
  let state: Buffer
  beforeAll(async () => {
    const archive = await openArchive([readFileSync(join(samples, `${release}.snap`))])
    state = await buffer(archive.state)
  })

  test('is recognized, and converted alike in pieces of any length', () => {
    expect(isConsulSnapshot(state)).toBe(true)
    const whole = convert(state)
    expect(isConsulSnapshot(whole)).toBe(false)
    for (const chunkBytes of [1, 7, 1_000]) expect(convert(state, chunkBytes).equals(whole)).toBe(true)
  })

  test('keeps keys, flags, locks and indexes', () => {
    const kv = restored(state).kvList('').run().value
    expect(kv.length).toBe(14)
    expect(kv.find(({ key }) => key === 'invented/flags-largest')?.flags).toBe(2n ** 64n - 1n)
    expect(kv.filter(({ session }) => session !== undefined)).not.toEqual([])
    expect(kv.find(({ key }) => key === 'invented/empty')?.value).toBeUndefined()
  })

  test('is rejected where it ends too early', () => {
    for (const end of [5, 100, state.length - 1]) {
      expect(() => convert(state.subarray(0, end))).toThrow(/this Consul snapshot cannot be read/)
    }
  })

  test('loses no field', () => {
    const lost = omissionsOf(state).filter(({ type }) => type.startsWith('field '))
    expect(lost).toEqual([])
  })

  test('never shows what only the servers of Consul know', () => {
    const omissions: Omission[] = []
    convert(state, state.length, omissions)
    const secret = omissions.filter(({ type }) => /^CA|system metadata/.test(type))
    // The records of the CA are kept.
    expect(secret.filter(({ type }) => type !== 'system metadata')).toEqual([])
    expect(secret.filter(({ data }) => data !== undefined)).toEqual([])
  })

  test('keeps config entries, and names those of kinds that we lack', () => {
    expect(entriesOf(restored(state)).list('service-router')).toMatchObject([{ name: 'invented-web' }])
    const providers = omissionsOf(state).filter(({ type }) => type === 'jwt-provider')
    expect(providers.map(({ name }) => name)).toEqual(release === '1.8.7' ? [] : ['invented-provider'])
  })

  test('keeps API gateways with their routes, and without what Consul has derived', () => {
    const routes = entriesOf(restored(state)).list('http-route')
    const route = {
      name: 'invented-route',
      parents: [{ name: 'invented-gateway' }],
      status: { conditions: [] },
    }
    expect(routes).toMatchObject(release === '1.8.7' ? [] : [route])
    expect(omissionsOf(state).filter(({ type }) => /api-gateway|-route$|certificate$/.test(type))).toEqual([])
  })
})

/** The header, then one record. */
function stateWith(type: number, fields: Fields): Buffer {
  const writer = new Writer()
  writer.map(1)
  writer.text('LastIndex')
  writer.unsigned(7)
  writer.byte(type)
  writeValue(writer, fields)
  return writer.finish()
}

test('records of unknown types are named, because something would be missing without them', () => {
  expect(() => convert(stateWith(99, {}))).toThrow('records of type 99, which only Consul Enterprise has')
  expect(() => convert(stateWith(50, {}))).toThrow('records of type 50, which only a newer Consul release')
})

test('a token with rules of its own gets a policy in which every name is a prefix', () => {
  const rules = 'key "a/" { policy = "deny" }\noperator = "read"'
  const store = restored(stateWith(17, { AccessorID: 'one', SecretID: 'two', Type: 'client', Rules: rules }))
  const [policy] = store.access.all('policies').run().value
  expect(policy?.rules).toBe('operator = "read"\nkey_prefix "a/" { policy = "deny" }')
  expect(store.access.all('tokens').run().value).toMatchObject([
    { accessorId: 'one', policies: [policy?.id] },
  ])
})

test('a service with a negative port, which Consul accepts, is restored without a port', () => {
  const Service = {
    ID: 'web',
    Service: 'web',
    Port: -1,
    TaggedAddresses: { lan: { Address: 'a', Port: -1 } },
  }
  const [instance] = restored(stateWith(0, { Node: 'n1', Address: '10.0.0.1', Service }))
    .instances('web')
    .run().value
  expect(instance?.service).toMatchObject({ port: 0, taggedAddresses: { lan: { address: 'a', port: 0 } } })
})

describe('a snapshot of a cluster that imports the service db from its peer stage', () => {
  let state: Buffer
  beforeAll(async () => {
    state = await buffer((await openArchive([readFileSync(join(samples, '1.21.4-peered.snap'))])).state)
  })

  test('brings only local instances, at their own addresses', () => {
    const store = restored(state)
    const addresses = (name: string): readonly string[] =>
      store
        .instances(name)
        .run()
        .value.map(({ node }) => node.address)
    expect(addresses('db')).toEqual(['10.1.0.1'])
    // The peer has a node of the same name.
    expect(addresses('shop')).toEqual(['10.1.0.5'])
    expect(
      store
        .instances('shop')
        .run()
        .value[0]?.checks.map(({ id }) => id),
    ).toEqual(['shop-up'])
  })

  test('lists the records of the peer', () => {
    expect(
      omissionsOf(state)
        .map(({ type, name }) => `${type}: ${name}`)
        .toSorted(),
    ).toEqual([
      'imported check: db:overall-check on app-1 from stage',
      'imported check: db:overall-check on db-9 from stage',
      'imported node: app-1 from stage',
      'imported node: db-9 from stage',
      'imported service: db on app-1 from stage',
      'imported service: db on db-9 from stage',
      'peering: stage',
    ])
  })

  test('keeps queries for the peer and the mesh from finding local instances', () => {
    const queries = restored(state).table(preparedQueries).all().run().value
    const searches = Object.fromEntries(queries.map(({ name, search }) => [name, search]))
    expect(searches).toMatchObject({
      staged: { nodeMeta: undefined, peer: 'stage' },
      meshed: { nodeMeta: undefined, connect: true },
      fallback: { nodeMeta: undefined, failover: { targets: [{ peer: 'stage' }, 'dc2'] } },
      local: { nodeMeta: undefined },
    })
  })
})

test.each(['Partition', 'Namespace'])('a record of another %s does not become a local one', (field) => {
  const keys = (state: Buffer): number => restored(state).kvList('').run().value.length
  const foreign = stateWith(2, { Key: 'a', CreateIndex: 5, ModifyIndex: 5, [field]: 'team' })
  expect(keys(foreign)).toBe(0)
  expect(omissionsOf(foreign)).toMatchObject([
    { type: `key of another ${field.toLowerCase()}`, name: 'a from team' },
  ])
  const local = stateWith(2, { Key: 'a', CreateIndex: 5, ModifyIndex: 5, [field]: 'default' })
  expect([keys(local), omissionsOf(local)]).toEqual([1, []])
})

test('a query for a sameness group finds nothing, and is listed', () => {
  const state = stateWith(7, { ID: 'q', Service: { Service: 'db', SamenessGroup: 'all' } })
  expect(restored(state).table(preparedQueries).all().run().value[0]?.search.nodeMeta).toEqual({
    'proconsul-not-supported': 'SamenessGroup',
  })
  expect(omissionsOf(state)).toMatchObject([{ name: 'q', data: { 'Service.SamenessGroup': 'all' } }])
})

test('a service keeps its named ports, and every unknown field with a value is listed', () => {
  const Ports = [
    { Name: 'admin', Port: 9090 },
    { Name: 'http', Port: 8080, Default: true },
  ]
  const Service = {
    ID: 'api',
    Service: 'api',
    Port: 0,
    Ports,
    Weights: { Passing: 1, Newer: 2 },
    Unset: { Inner: '' },
  }
  const state = stateWith(0, { Node: 'n1', Address: '10.0.0.1', Service })
  expect(restored(state).instances('api').run().value[0]?.service).toMatchObject({
    port: 8080,
    ports: [
      { name: 'admin', port: 9090 },
      { name: 'http', isDefault: true },
    ],
  })
  expect(omissionsOf(state)).toEqual([
    { type: 'field Weights.Newer of service', name: 'api on n1', data: { 'Weights.Newer': 2 } },
  ])
})
