/** The changes of intentions, entries and overrides, with their authors. */
import { expect, onTestFinished, test } from 'vitest'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { startListener } from '../../../src/api/http/listener.ts'
import { trafficChanges } from '../../../src/features/history/tables.ts'
import { ChangeLog, changesMax, ofSubjectMax } from '../../../src/features/history/traffic/change-log.ts'
import { intentionsMax } from '../../../src/features/history/traffic/descriptions.ts'
import { changeFrom, type TrafficChangeJson } from '../../../src/features/history/traffic/record.ts'
import { changeOverrides, type OverrideChange } from '../../../src/features/overrides/table.ts'
import { entryOf } from '../../../src/server/machine.ts'
import { authorOf, type Command } from '../../../src/state/index.ts'
import { runWith } from '../../cli/fake-environment.ts'
import { aclWorld, managementId } from '../../support/acl-world.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { routes } from '../../support/routes.ts'
import { crash, HistoryWorld, instance, limitTo } from './world.ts'

const setUp: readonly Command[] = [
  { type: 'limit-key-versions', limits: { perKey: 1, bytes: 1_000 } },
  limitTo(1_000_000),
  instance('web-1', 'passing'),
  instance('db-1', 'passing', { node: 'n2' }),
]

function api() {
  const world = aclWorld()
  for (const command of setUp) world.registry.apply(command)
  const changes = async (query = '', secret?: string) =>
    (await world.ask(`GET /v1/health/traffic-changes?${query}`, '', secret)).json as TrafficChangeJson[]
  /** The changes that a request adds, oldest first and in short. */
  const told = async (line: string, body?: object, secret?: string): Promise<string[]> => {
    const known = (await changes()).length
    expect(await world.ask(line, body, secret)).toMatchObject({ status: 200 })
    return (await changes()).toReversed().slice(known).map(brief)
  }
  let count = 0
  const tokenWith = async (Rules: string): Promise<string> => {
    const Name = `policy-${++count}`
    await world.ask('PUT /v1/acl/policy', { Name, Rules })
    const { json } = await world.ask('PUT /v1/acl/token', { Description: 'Ada', Policies: [{ Name }] })
    return (json as { SecretID: string }).SecretID
  }
  return { world, changes, told, tokenWith }
}

function brief({ Action, EntryKind, Source, Name, Node, Fields, From, To }: TrafficChangeJson): string {
  const values = (From || To) && `${From}>${To}`
  return [Action, EntryKind, Source, Name, Node, Fields.join(), values].filter(Boolean).join(' ')
}

const webToDb = '/v1/connect/intentions/exact?source=web&destination=db'
const http = { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } }
const drainWeb = { Node: 'n1', ServiceID: 'web-1', Maintenance: 'new disk' }

test('a change has the documented fields', async () => {
  const { told, changes, tokenWith } = api()
  const secret = await tokenWith('service "db" { policy = "read" intentions = "write" }')
  await told(`PUT ${webToDb}`, { Action: 'deny', Description: 'too many calls' }, secret)
  expect(await changes()).toEqual([
    {
      Index: expect.any(Number),
      Time: expect.stringMatching(/^2023-11-14T22:1\d:\d\dZ$/),
      Kind: 'intention',
      Action: 'created',
      Name: 'db',
      EntryKind: '',
      Source: 'web',
      Node: '',
      ServiceID: '',
      Fields: [],
      From: '',
      To: 'deny',
      Reason: 'too many calls',
      Author: { AccessorID: expect.stringMatching(/^aaaaaaaa-/), Description: 'Ada' },
    },
  ])
})

test('each intention is a change of its own, whichever API writes it', async () => {
  const { told } = api()
  const entry = (...Sources: object[]) => ({ Kind: 'service-intentions', Name: 'db', Sources })
  const rules = (PathPrefix: string) => ({ Permissions: [{ Action: 'allow', HTTP: { PathPrefix } }] })
  await told('PUT /v1/config', http)
  const old = { SourceName: 'web', DestinationName: 'db', Action: 'allow' }
  expect(await told('POST /v1/connect/intentions', old)).toEqual(['created web db >allow'])
  expect(await told(`PUT ${webToDb}`, { Action: 'allow', Description: 'other words' })).toEqual([])
  expect(await told(`PUT ${webToDb}`, rules('/a'))).toEqual(['changed web db allow>by-request'])
  expect(await told(`PUT ${webToDb}`, rules('/b'))).toEqual(['changed web db by-request>by-request'])
  expect(await told('PUT /v1/config', entry({ Name: '*', Action: 'deny' }))).toEqual([
    'deleted web db by-request>',
    'created * db >deny',
  ])
  const many = Array.from({ length: intentionsMax }, (_, at) => ({ Name: `s${at}`, Action: 'allow' }))
  expect(await told('PUT /v1/config', entry(...many))).toEqual(['changed service-intentions db Sources'])
})

test('an entry tells which fields differ, and only a splitter its values', async () => {
  const { told, changes } = api()
  const split = (Weight: number) => ({
    Kind: 'service-splitter',
    Name: 'web',
    Splits: [{ Weight }, { Weight: 100 - Weight, Service: 'next' }],
  })
  expect(await told('PUT /v1/config', http)).toEqual(['created proxy-defaults global'])
  expect(await told('PUT /v1/config', http)).toEqual([])
  const secret = { ...http, Config: { ...http.Config, password: 'hunter2' } }
  expect(await told('PUT /v1/config', secret)).toEqual(['changed proxy-defaults global Config'])
  expect(JSON.stringify(await changes())).not.toContain('hunter2')
  await told('PUT /v1/config', split(90))
  expect(await told('PUT /v1/config?cas=1', split(50))).toEqual([])
  expect(await told('PUT /v1/config', split(99.5))).toEqual([
    'changed service-splitter web Splits web 90%, next 10%>web 99.5%, next 0.5%',
  ])
  expect(await told('DELETE /v1/config/service-splitter/web')).toEqual([
    'deleted service-splitter web web 99.5%, next 0.5%>',
  ])
  expect((await changes()).every(({ Author }) => Author)).toBe(true)
})

test('each part of an override is a change, unless it keeps its value', async () => {
  const { told, changes } = api()
  const put = 'PUT /v1/catalog/override'
  expect(
    await told(put, { ...drainWeb, Weights: { Passing: 0 }, Tags: ['!v1'], Meta: { b: '2', a: '1' } }),
  ).toEqual([
    'created web n1 Maintenance >new disk',
    expect.stringMatching(/^created web n1 Weights >0\/\d$/),
    'created web n1 Tags >!v1',
    'created web n1 Meta >a=1, b=2',
  ])
  expect(await told(put, { ...drainWeb, TTL: '1h' })).toEqual([])
  expect(await told('DELETE /v1/catalog/override?service=web&part=tags')).toEqual([
    'deleted web n1 Tags !v1>',
  ])
  expect(await told(put, { Node: 'n2', Maintenance: 'kernel' })).toEqual(['created n2 Maintenance >kernel'])
  expect((await changes()).every(({ Author }) => Author)).toBe(true)
})

test('changes are selected by service, node, time and filter', async () => {
  const { told, changes } = api()
  await told('PUT /v1/config', http)
  await told(`PUT ${webToDb}`, { Action: 'deny' })
  await told('PUT /v1/catalog/override', drainWeb)
  const kinds = async (query: string) => (await changes(query)).map(({ Kind }) => Kind).join(' ')
  expect(await kinds('service=WEB')).toBe('override intention entry')
  expect(await kinds('service=db')).toBe('intention entry')
  expect(await kinds('service=other')).toBe('entry')
  expect(await kinds('node=n1')).toBe('override')
  expect(await kinds('limit=1&filter=Kind!=override')).toBe('intention')
  expect(await kinds('search=disk')).toBe('override')
  expect(await kinds('since=1h')).toBe('')
})

test('a reader sees the changes of what it may read, and authors only with acl:read', async () => {
  const { told, changes, tokenWith } = api()
  await told('PUT /v1/config', { Kind: 'service-defaults', Name: 'db', Protocol: 'http' })
  await told(`PUT ${webToDb}`, { Action: 'deny' })
  await told('PUT /v1/catalog/override', drainWeb)
  const seen = async (rules: string, query = '') =>
    (await changes(query, await tokenWith(rules))).map(({ Kind, Author }) => Kind + (Author ? ' by' : ''))
  const web = 'service "web" { policy = "read" }'
  expect(await seen(web)).toEqual([])
  expect(await seen(`${web} node "n1" { policy = "read" }`)).toEqual(['override'])
  expect(await seen('service "db" { policy = "read" intentions = "deny" }')).toEqual(['entry'])
  const db = 'service "db" { policy = "read" }'
  expect(await seen(`${db} acl = "read"`)).toEqual(['intention by', 'entry by'])
  const byAuthor = `filter=${encodeURIComponent('Author.AccessorID != ""')}`
  expect(await seen(`${db} acl = "read"`, byAuthor)).toHaveLength(2)
  expect(await seen(db, byAuthor)).toEqual([])
  expect(await seen(`${db} acl = "read"`, `search=${managementId}`)).toHaveLength(2)
  expect(await seen(db, `search=${managementId}`)).toEqual([])
  expect(await seen(db, 'search=disk')).toEqual([])
  expect(await changes('', '')).toEqual([])
})

test('without a record the endpoint says why', async () => {
  const { world } = api()
  const answer = () => world.ask('GET /v1/health/traffic-changes')
  expect((await answer()).json).toEqual([])
  await world.ask(`PUT ${webToDb}`, { Action: 'deny' })
  world.registry.apply(limitTo(0))
  expect(await answer()).toMatchObject({ status: 404, text: expect.stringContaining('health_history_size') })
  world.registry.apply(limitTo(1_000_000))
  expect((await answer()).json).toEqual([])
})

const target = { node: 'n1', serviceId: 'web-1', serviceName: 'web' }

function drain(maintenance: string, expiresAt?: number): Command {
  const origin = { accessorId: '', description: '', reason: '', setAt: 1, ...(expiresAt && { expiresAt }) }
  return changeOverrides([{ ...target, set: { parts: { maintenance }, origin } }])
}

function stateWorld(level = floorLevel) {
  const world = new HistoryWorld(1_000_000, level)
  world.write(instance('web-1', 'passing'))
  const all = () => world.store.store(trafficChanges).current().copy()
  const restore = (backup: readonly Buffer[]): void => {
    const { store } = world
    const adoption = store.adoption(world.index, { restore: { time: world.time, author: 'id\nAda' } })
    const restoring = store.restore('log')
    for (const chunk of backup) for (const part of adoption.add(chunk)) restoring.add(part)
    restoring.finish(++world.index)
  }
  return { world, all, restore, story: () => all().map(({ kind, to }) => to || kind) }
}

test('an override expires, and one of an absent instance ends without a change', () => {
  const { world, all } = stateWorld()
  const removal: OverrideChange = { ...target, remove: ['maintenance'] }
  world.write(drain('a', world.time * 1_000 + 500), changeOverrides([removal]))
  world.write(drain('b', world.time * 1_000 + 5_000), changeOverrides([removal]))
  world.write(drain('c'), crash(), changeOverrides([removal]))
  expect(all().map(({ action }) => action)).toEqual(['created', 'expired', 'created', 'deleted', 'created'])
})

test('a restore keeps the changes that it undoes, and is one itself', () => {
  const { world, all, restore, story } = stateWorld()
  world.write(drain('before'))
  const backup = [...world.store.snapshot()]
  world.write(drain('after'))
  const indexOf = (): number =>
    world.store
      .store(trafficChanges)
      .query(() => 0)
      .run().index
  const known = indexOf()
  restore(backup)
  expect(story()).toEqual(['before', 'after', 'restore'])
  expect([all().at(-1)?.author, indexOf() > known]).toEqual(['id\nAda', true])
  restore(backup)
  world.write(drain('later'))
  expect(story()).toEqual(['before', 'after', 'restore', 'restore', 'later'])

  const [before, hash] = [Buffer.concat([...world.store.snapshot()]), world.store.hash()]
  world.restart()
  expect([Buffer.concat([...world.store.snapshot()]), world.store.hash()]).toEqual([before, hash])
})

test('a log of level 4 records nothing', () => {
  const { world, story } = stateWorld(4)
  world.write(drain('old'), { type: 'raise-format-level', level: floorLevel }, drain('new'))
  expect(story()).toEqual(['new'])
})

test('a new cluster takes the changes of a backup', () => {
  const { world } = stateWorld()
  world.write(drain('saved'))
  const { restore, story } = stateWorld()
  restore([...world.store.snapshot()])
  expect(story()).toEqual(['saved', 'restore'])
})

test('the author of a change is in the log also while keys have no versions', () => {
  const { store } = stateWorld().world
  const put: Command = { type: 'kv-set', key: 'a', value: Buffer.alloc(0), flags: 0, cas: undefined }
  expect([drain('a'), put].map((each) => authorOf(entryOf(each, store, 'id\nAda')))).toEqual([
    'id\nAda',
    undefined,
  ])
})

test('a full log drops the past of what changes all the time, and then the oldest', () => {
  const log = new ChangeLog(() => {})
  const add = (name: string, bytesMax: number): void =>
    log.append(
      changeFrom({ kind: 'entry', action: 'changed', name }, { index: 1, time: 1, author: '' }),
      bytesMax,
    )
  add('rare', 100_000)
  for (let count = 0; count < 2_000; count++) add('busy', 100_000)
  expect([log.copy()[0]?.name, log.bytes <= 100_000]).toEqual(['rare', true])
  expect(log.copy().length).toBeGreaterThan(ofSubjectMax)
  for (let count = 0; count <= changesMax; count++) add(`s${count}`, Infinity)
  expect(log.copy().length).toBeLessThanOrEqual(changesMax)
  expect([log.copy()[0]?.name === 'rare', log.copy().at(-1)?.name]).toEqual([false, `s${changesMax}`])
})

test('the commands print changes of traffic, and an exit code without an output', async () => {
  const { api: handler, registry } = registryWorld()
  for (const command of setUp) registry.apply(command)
  const listener = await startListener({ routes, handler }, { host: '127.0.0.1', port: 0 })
  onTestFinished(() => listener.stop())
  const environment = { CONSUL_HTTP_ADDR: `127.0.0.1:${listener.address.port}` }
  const health = async (...argv: string[]) => (await runWith(['health', ...argv], { environment })).stdout
  await ask(handler, `PUT ${webToDb}`, { body: { Action: 'allow' } })
  await ask(handler, `PUT ${webToDb}`, { body: { Action: 'deny', Description: 'too many' } })
  registry.apply(drain('new\ndisk'), 'id\nAda')
  expect((await health('traffic-changes', '-service=web', '-limit=2')).split('\n')).toEqual([
    expect.stringMatching(/^Time +Author +Subject +Change +Reason$/),
    expect.stringMatching(/Z +Ada +web-1 on n1 +maintenance set: new disk *$/),
    expect.stringMatching(/Z +- +intention web => db +changed: allow → deny +too many$/),
    '',
  ])
  registry.apply(instance('api-1', 'passing'))
  registry.apply(crash('api-1', { cause: 'crashed', output: '', exitCode: 3 }))
  expect(await health('services', '-failing')).toContain('crashed on n1 with exit code 3')
  expect(await health('history', '-service=api')).toContain('crashed with exit code 3')
})

test('the changes before an incident omit the deployments and overrides that a reader may not see', async () => {
  const { world, told, changes, tokenWith } = api()
  await told('PUT /v1/catalog/override', drainWeb)
  const target = `GET /v1/internal/ui/changes-before?at=${(await changes())[0]?.Time}`
  const counts = async (secret?: string): Promise<number[]> => {
    const { Health, Traffic } = (await world.ask(target, '', secret)).json as Record<
      'Health' | 'Traffic',
      object[]
    >
    return [Health.length, Traffic.length]
  }
  expect(await counts()).not.toContain(0)
  expect(await counts(await tokenWith('service "db" { policy = "read" }'))).toEqual([0, 0])
})
