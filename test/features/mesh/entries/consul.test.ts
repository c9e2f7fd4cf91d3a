/** Entries in Consul's snapshots, and for Consul's agents. */
import { expect, test } from 'vitest'
import { Conversion, type Omission } from '../../../../src/archive/consul/index.ts'
import { inConsulFormat } from '../../../../src/archive/consul/to-consul.ts'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { Reader } from '../../../../src/formats/msgpack/reader.ts'
import { encodeValues, plain, readValue } from '../../../../src/formats/msgpack/value.ts'
import { answerWith } from '../../../../src/consul-rpc/answer.ts'
import { callOf, type Outcome } from '../../../../src/consul-rpc/calls.ts'
import { findings } from '../../../../src/features/mesh/config-api/consul/findings.ts'
import { entryMethods } from '../../../../src/features/mesh/config-api/consul/methods.ts'
import { entriesOf } from '../../../../src/features/mesh/entries/table.ts'
import type { StateStore } from '../../../../src/state/index.ts'
import { allTables, newStore } from '../../../support/new-store.ts'
import { contentOf, entryWorld, labelsIn } from './entry-world.ts'
import { accepted } from './recorded.ts'

function imported(chunks: Iterable<Buffer>): {
  readonly state: StateStore
  readonly omitted: readonly string[]
} {
  const omissions: Omission[] = []
  const conversion = new Conversion(allTables, String, (omission) => omissions.push(omission))
  const state = newStore()
  const restore = state.restore()
  restore.add(Buffer.concat([...conversion.add(Buffer.concat([...chunks])), ...conversion.end()]))
  restore.finish(1_000)
  return { state, omitted: omissions.map(({ type, name }) => `${type}: ${name}`) }
}

function importing(kind: string, Entry: object): ReturnType<typeof imported> {
  return imported([encodeValues({ LastIndex: 7 }, 22, encodeValues(kind, { Entry }))])
}

test('every kind survives the way to Consul and back', async () => {
  const { put, registry } = entryWorld()
  await put(...accepted.map(({ given }) => given))
  const { state, omitted } = imported(inConsulFormat(allTables, registry.snapshot().content, 'dc1'))
  expect(contentOf(state)).toEqual(contentOf(registry.state))
  expect(omitted).toEqual([])
})

const JWT = { Providers: [{ Name: 'okta' }] }
const allowed = { Name: 'web', Action: 'allow' }

test('an imported entry that needs a JWT denies every source', () => {
  const { state, omitted } = importing('service-intentions', { Name: 'db', JWT, Sources: [allowed] })
  expect(entriesOf(state).get('service-intentions', 'db')?.sources).toMatchObject([
    { name: 'web', action: 'deny' },
    { name: '*', action: 'deny', precedence: 8 },
  ])
  expect(omitted).toEqual([expect.stringMatching(/^JWT.*denied.*db$/)])
})

test('an imported permission that needs a JWT denies, and the others stay', () => {
  const Permissions = [
    { Action: 'allow', HTTP: { PathPrefix: '/admin' }, JWT },
    { Action: 'allow', HTTP: { PathPrefix: '/' } },
  ]
  const { state } = importing('service-intentions', { Name: 'db', Sources: [{ Name: 'web', Permissions }] })
  expect(entriesOf(state).get('service-intentions', 'db')?.sources).toMatchObject([
    { permissions: [{ action: 'deny' }, { action: 'allow' }] },
  ])
})

test.each(['Peer', 'SamenessGroup', 'Namespace'])(
  'an imported source with a %s allows no local service',
  (field) => {
    const { state, omitted } = importing('service-intentions', {
      Name: 'db',
      Sources: [{ ...allowed, [field]: 'far' }],
    })
    expect(labelsIn(state)).toEqual([])
    expect(omitted).toContainEqual(expect.stringMatching(/^source in a peer/))
  },
)

test('an imported failover to a peer does not go to a local service of that name', () => {
  const Targets = [{ Service: 'api', Peer: 'far' }, { Datacenter: 'dc2' }]
  const { state, omitted } = importing('service-resolver', { Name: 'web', Failover: { '*': { Targets } } })
  expect(entriesOf(state).get('service-resolver', 'web')?.failover['*']?.targets).toMatchObject([
    { datacenter: 'dc2' },
  ])
  expect(omitted).toEqual(['reference to a peer in config entry: service-resolver/web'])
})

test('migrate names the imported fields that have no effect', () => {
  const { state } = importing('service-defaults', { Name: 'web', Mode: 'transparent' })
  expect(findings((table) => state.table(table).rows().all(), [])).toMatchObject([
    { importance: 'lost', names: [expect.stringContaining('service-defaults/web: Mode = "transparent"')] },
  ])
})

test("Consul's agents write, read, list and delete entries", async () => {
  const { api, labels } = entryWorld()
  const answer = answerWith(entryMethods, api, silentLogger)
  const call = (method: string, args: object): Promise<Outcome> => {
    const reader = new Reader(encodeValues({ ServiceMethod: `ConfigEntry.${method}` }, args))
    return answer(callOf([readValue(reader), readValue(reader)]), new Cancellation())
  }
  const change = (method: string, Op: string, Entry: object): Promise<Outcome> =>
    call(method, encodeValues('service-resolver', { Op, Entry }))
  const valuesOf = ({ result }: Outcome): unknown => {
    const reader = new Reader(result as Buffer)
    return [0, 1, 2].map(() => plain(readValue(reader)))
  }
  const web = { Name: 'web', ConnectTimeout: 2e9 }
  expect(await change('Apply', 'upsert-cas', web)).toEqual({ result: true })
  expect(await change('Apply', 'upsert-cas', { Name: 'web' })).toEqual({ result: false })
  expect((await change('Apply', 'upsert', { ...web, Newer: 1 })).error).toContain(
    'invalid config key "Newer"',
  )
  const args = { Kind: 'service-resolver', Name: 'web' }
  expect(valuesOf(await call('Get', args))).toMatchObject([args.Kind, web, { Index: 11 }])
  expect(valuesOf(await call('List', args))).toMatchObject([1, args.Kind, { Entries: [web] }])
  expect(await change('Delete', 'delete-cas', { Name: 'web', ModifyIndex: 3 })).toEqual({
    result: { Deleted: false },
  })
  expect(await change('Delete', 'delete', { Name: 'web' })).toEqual({ result: { Deleted: true } })
  expect(labels()).toEqual([])
})
