import { beforeEach, describe, expect, test } from 'vitest'
import { clientRowsMax } from '../../../src/access/denial-table.ts'
import { markOf, policyNameOf } from '../../../src/access/grant-command.ts'
import { Usage } from '../../../src/access/usage.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { Denials } from '../../../src/features/acl/denials/recorder.ts'
import { reportDenials } from '../../../src/features/acl/denials/reports.ts'
import { unrecorded } from '../../../src/features/mesh/xds/consumers.ts'
import { unknownTokenDenial } from '../../../src/ports/denials.ts'
import type { Lease } from '../../../src/ports/lease.ts'
import { apiRequest, type ApiHandler } from '../../../src/ports/request.ts'
import { aclWorld, management, type AclWorld } from '../../support/acl-world.ts'
import { eventually } from '../../support/eventually.ts'
import { ManualClock } from '../../support/manual-clock.ts'

type Row = Readonly<Record<string, unknown>>
let world: AclWorld
let made = 0

beforeEach(() => void (world = aclWorld()))

async function tokenWith(Rules: string): Promise<{ AccessorID: string; SecretID: string }> {
  const Name = `policy-${made++}`
  await world.ask('PUT /v1/acl/policy', { Name, Rules })
  return (await world.ask('PUT /v1/acl/token', { Policies: [{ Name }] })).json as never
}

const listed = async (query = '', secret = management): Promise<Row[]> =>
  (await world.ask(`GET /v1/internal/acl/denials${query}`, '', secret)).json as Row[]

const [nodes, services] = ['node_prefix "" { policy = "read" }', 'service_prefix "" { policy = "read" }']
const intention = '/v1/connect/intentions/exact?source=a&destination='
const txn = (Verb: string, Key: string): object => [{ KV: { Verb, Key } }]

test.each<[string, string, string, object?]>([
  ['GET /v1/kv/flags/beta', '', 'refused -allow=key:read:flags/beta'],
  ['GET /v1/kv/a,-spring', '', "refused '-allow=key:read:a,-spring'"],
  ['PUT /v1/kv/a', '', 'refused -allow=key:write:a'],
  ['DELETE /v1/kv/a/?recurse', '', 'refused -allow=key_prefix:write:a/'],
  ['PUT /v1/txn', '', 'refused -allow=key:write:a', txn('set', 'a')],
  ['PUT /v1/txn', '', 'empty -allow=key:read:a', txn('get-or-empty', 'a')],
  ['PUT /v1/txn', '', 'empty -allow=key_prefix:read:a/', txn('get-tree', 'a/')],
  ['GET /v1/kv/a/?recurse', '', 'empty -allow=key_prefix:read:a/'],
  ['GET /v1/kv/a/?keys', '', 'empty -allow=key_prefix:read:a/'],
  ['GET /v1/health/service/billing', nodes, 'empty -allow=service:read:billing'],
  ['GET /v1/health/checks/billing', nodes, 'empty -allow=service:read:billing'],
  ['GET /v1/catalog/service/billing', '', 'empty -allow=service:read:billing -allow=node_prefix:read:'],
  ['GET /v1/health/service/billing', services, 'empty -allow=node_prefix:read:'],
  ['GET /v1/catalog/node/db-1', '', 'empty -allow=node:read:db-1'],
  ['GET /v1/catalog/node-services/db-1', '', 'empty -allow=node:read:db-1'],
  ['GET /v1/catalog/services', nodes, 'empty -allow=service_prefix:read:'],
  ['GET /v1/catalog/nodes', '', 'empty -allow=node_prefix:read:'],
  ['GET /v1/catalog/services', `${nodes} service "a" { policy = "read" }`, ''],
  ['GET /v1/health/service/billing', nodes + services, ''],
  ['GET /v1/kv/a/?recurse', 'key_prefix "a/" { policy = "read" }', ''],
  ['GET /v1/kv/absent', 'key "absent" { policy = "read" }', ''],
  [`PUT ${intention}b`, '', 'refused -allow=intention:write:b', { Action: 'allow' }],
  [`PUT ${intention}*`, '', 'refused -allow=intention_prefix:write:', { Action: 'allow' }],
  ['GET /v1/acl/tokens', '', 'refused'],
  ['GET /v1/operator/usage', '', 'refused'],
  ['GET /v1/operator/keyring', '', 'refused'],
  [`GET /v1/kv/${'é'.repeat(129)}`, '', 'refused'],
])('%s with the rules %j is listed as %j', async (line, rules, expected, body) => {
  const { AccessorID, SecretID } = await tokenWith(rules)
  await world.ask(line, body, SecretID)
  const rows = await listed()
  const flags = (row: Row): string =>
    ((row['Command'] as string) ?? '').replace(`proconsul acl grant -accessor-id=${AccessorID}`, '')
  expect(rows.map((row) => `${row['Result'] as string}${flags(row)}`).join()).toBe(expected)
  for (const row of rows) expect(row).toMatchObject({ AccessorID, Count: 1, Hosts: ['n1'] })
})

test.each(['/v1/query/q/execute', '/v1/internal/query/q'])(
  'a prepared query that %s finds empty is listed for the token that it ran with',
  async (path) => {
    const { AccessorID, SecretID } = await tokenWith(nodes)
    await world.ask('POST /v1/query', { Name: 'q', Token: SecretID, Service: { Service: 'billing' } })
    await world.ask(`GET ${path}`, '', '')
    expect(await listed()).toMatchObject([{ AccessorID, Result: 'empty', Segment: 'billing', Count: 1 }])
  },
)

test('a caller without a token is offered discovery, and nothing more', async () => {
  for (const line of ['GET /v1/catalog/node/a', 'GET /v1/kv/a']) await world.ask(line, '', '')
  expect((await listed()).map(({ Command }) => Command)).toEqual([
    'proconsul acl grant -accessor-id=anonymous -allow=node:read:a',
    undefined,
  ])
})

test('all unknown tokens are one row, and no secret is kept', async () => {
  const { SecretID } = await tokenWith('')
  for (const secret of ['stale-1', 'stale-2']) await world.ask('GET /v1/kv/a', '', secret)
  await world.ask('GET /v1/internal/acl/rights', '', 'stale-3')
  for (const key of [SecretID, 'a&token=abc']) await world.ask(`GET /v1/kv/${key}`, '', SecretID)
  const rows = await listed()
  expect(rows).toMatchObject([
    { AccessorID: 'unknown', Count: 2 },
    { Segment: '<hidden>', Altered: true },
    { Segment: 'a&token=<hidden>', Altered: true },
  ])
  expect(rows.filter(({ Command }) => Command)).toEqual([])
  expect(JSON.stringify(world.denials.table.rows())).not.toMatch(new RegExp(`stale|abc|${SecretID}`))
})

test('an empty response counts each time that an HTTP thread repeats it', async () => {
  const repeats: Parameters<Lease['onRepeat']>[0][] = []
  const lease: Lease = { cover: () => {}, end: () => {}, onRepeat: (record) => repeats.push(record) }
  await world.api({ ...apiRequest('GET', '/v1/catalog/node/a'), lease })
  for (const record of repeats) record({ caller: {}, status: 200, tookMs: 0 })
  expect(await listed()).toMatchObject([{ Count: 2 }])
})

test('a read that the web UI only tries leaves no row, but its write does', async () => {
  const headers = { 'x-proconsul-observer': '1' }
  for (const method of ['GET', 'PUT']) await world.ask(`${method} /v1/kv/a`, '', '', { headers })
  expect(await listed()).toMatchObject([{ Access: 'write' }])
})

test('of the reads that xDS makes for a client, those of services leave a row', async () => {
  for (const path of ['/v1/health/service/billing', '/v1/peerings'])
    await unrecorded(world.api)(apiRequest('GET', path))
  expect(await listed()).toMatchObject([{ Result: 'empty', Segment: 'billing' }])
})

test('a refusal that a server takes back once it has caught up leaves no row', async () => {
  const { SecretID } = await tokenWith('')
  const { ID, Name } = (await world.ask(`GET /v1/acl/policy/name/policy-${made - 1}`)).json as Row
  const { registry } = world
  const { readBarrier } = registry
  registry.readBarrier = async () => {
    registry.readBarrier = readBarrier
    await world.ask(`PUT /v1/acl/policy/${ID as string}`, { Name, Rules: 'operator = "read"' })
  }
  expect((await world.ask('GET /v1/operator/usage', '', SecretID)).status).toBe(200)
  expect(await listed()).toEqual([])
})

test.each([
  [{ node: 'web-1', address: '10.0.0.1' }, undefined, 'web-1'],
  [{ address: '10.0.0.1' }, undefined, '10.0.0.1'],
  [{ node: 'n2', address: '10.0.0.2' }, 'web-1', 'web-1'],
  [{ node: 'n2', address: '10.0.0.2' }, '1', 'n2'],
])('a request from %j, forwarded for %s, has the host %s', async (peer, forwarded, host) => {
  const headers = forwarded ? { 'x-proconsul-forwarded': forwarded } : {}
  await world.api({ ...apiRequest('PUT', '/v1/kv/a'), headers, peer: { ...peer, isLegacy: false } })
  expect(await listed()).toMatchObject([{ Hosts: [host] }])
})

test('filters select by token, host and age', async () => {
  const { AccessorID, SecretID } = await tokenWith('')
  await world.ask('GET /v1/kv/old', '', SecretID)
  world.nowMs += 60_000
  await world.ask('GET /v1/kv/new', '', '', { headers: { 'x-proconsul-forwarded': 'web-1' } })
  const names = async (query: string) => (await listed(query)).map(({ Segment }) => Segment).join()
  const queries = ['', `?accessor=${AccessorID}`, '?node=WEB-1', '?since=30s']
  expect(await Promise.all(queries.map(names))).toEqual(['new,old', 'old', 'new', 'new'])
  expect(await world.ask('GET /v1/internal/acl/denials?since=soon')).toMatchObject({ status: 400 })
})

test('the rows of all servers are merged, and those that do not answer are named', async () => {
  const other = aclWorld({ nodeName: 'n2' })
  const raft = world.registry.raft()
  const servers = ['n1', 'n2', 'old', 'down'].map((node) => ({ ...raft.servers[0]!, node, id: `id-${node}` }))
  for (const each of [world, other]) each.registry.raft = () => ({ ...raft, servers })
  world.registry.otherServers = [other.api, (request) => other.api({ ...request, path: '/v1/absent' })]
  for (const each of [world, other]) await each.ask('GET /v1/kv/a', '', '')
  expect(await world.ask('GET /v1/internal/acl/denials')).toMatchObject({
    json: [{ Count: 2, Hosts: ['n2', 'n1'] }],
    headers: { 'X-Proconsul-Servers-Answered': '2', 'X-Proconsul-Servers-Missing': 'old,down' },
  })
  const { SecretID } = await tokenWith('acl = "read"')
  expect(JSON.stringify(await world.ask('GET /v1/internal/acl/denials', '', SecretID))).not.toMatch(/down|n1/)
})

test.each<[string, string | undefined, string]>([
  ['shop', undefined, 'shop'],
  ['shop cart', undefined, '-accessor-id=ID'],
  ['shop cart@dev', 'dev', 'cart -namespace=dev'],
  ['shop', 'dev', '-accessor-id=ID -namespace=dev'],
  ['shop@@renamed', undefined, '-accessor-id=ID'],
])('a token of %s that lacks a key in %s is offered a grant to %s', async (owners, namespace, target) => {
  const Policies = owners.split(' ').map((owner) => {
    const [name = '', place, renamed] = owner.split('@')
    const application = { name, namespace: place || undefined }
    return { Name: renamed ?? policyNameOf(application), Description: markOf(application) }
  })
  for (const policy of Policies) await world.ask('PUT /v1/acl/policy', policy)
  const { json } = await world.ask('PUT /v1/acl/token', { Policies: Policies.map(({ Name }) => ({ Name })) })
  const accessorId = (json as Row)['AccessorID'] as string
  const right = { resource: 'key', access: 'read', name: 'a', namespace } as const
  world.denials.note({ accessorId, result: 'refused', right })
  const Command = `proconsul acl grant ${target.replace('ID', accessorId)} -allow=key:read:a`
  expect(await listed()).toMatchObject([{ Command }])
})

test('rights in default show neither the name nor the hosts of another namespace', async () => {
  const right = { resource: 'key', access: 'read', name: '', isBelow: true, namespace: 'team' } as const
  world.denials.note({ accessorId: 'other', result: 'empty', right })
  const { SecretID } = await tokenWith(`acl = "read" ${nodes}`)
  expect(await listed('', SecretID)).toMatchObject([{ Namespace: '<hidden>', Hosts: ['<hidden>'] }])
})

test('a service is listed under its registered name, for those who may read that', async () => {
  await world.ask('PUT /v1/catalog/register', {
    Node: 'a',
    Address: '10.0.0.1',
    Service: { Service: 'Orders' },
  })
  await world.ask('GET /v1/health/service/orders', '', '')
  const { SecretID } = await tokenWith('acl = "read" service "orders" { policy = "read" }')
  expect([await listed(), await listed('', SecretID)]).toMatchObject([
    [{ Segment: 'Orders' }],
    [{ Hidden: true }],
  ])
})

describe.each(['enforced', 'trial'])('a viewer, with ACLs %s,', (mode) => {
  const views = [
    'denials',
    'denials/local',
    'usage/00000000-0000-0000-0000-000000000002',
    'suggest/00000000-0000-0000-0000-000000000002',
  ]
  const seenBy = async (rules: string): Promise<{ text: string; rows: Row[]; secret: string }> => {
    const { SecretID: secret } = await tokenWith(rules)
    const replies = await Promise.all(
      views.map((view) => world.ask(`GET /v1/internal/acl/${view}`, '', secret)),
    )
    return { text: replies.map(({ text }) => text).join(), rows: replies[0]?.json as Row[], secret }
  }

  beforeEach(async () => {
    const usage = new Usage((denial, { origin }) => world.denials.note(denial, origin))
    if (mode === 'trial') world = aclWorld({ usage }, usage)
    const headers = { 'x-proconsul-forwarded': 'secret-host' }
    for (const key of ['secret/a', 'secret/b', 'open/a'])
      await world.ask(`PUT /v1/kv/${key}`, '', '', { headers })
  })

  test('sees no name with only acl:read, and cannot guess a host', async () => {
    const { text, rows, secret } = await seenBy('acl = "read"')
    expect(text).not.toMatch(/secret|open|n1/)
    expect(rows).toMatchObject([{ Segment: '<hidden>', Hidden: true, Count: 3, Hosts: ['<hidden>'] }])
    expect(await listed('?node=secret-host', secret)).toEqual([])
    expect(text.includes('"Incomplete":true')).toBe(mode === 'trial')
  })

  test('sees the names that it may read in that namespace', async () => {
    const right = { resource: 'key', access: 'read', name: 'open/secret', namespace: 'secret-team' } as const
    world.denials.note({ accessorId: 'other', result: 'refused', right })
    const { text } = await seenBy('acl = "read" key_prefix "open/" { policy = "read" }')
    expect([text.includes('open/a'), text.includes('secret')]).toEqual([true, false])
  })

  test('sees all with acl:write', async () => {
    expect((await seenBy('acl = "write"')).rows).toMatchObject(
      ['secret/a', 'secret/b', 'open/a'].map((Segment) => ({ Segment, Hosts: ['secret-host'] })),
    )
  })
})

describe('a client agent', () => {
  const report = (body: object, headers = { 'x-proconsul-reporter': 'id web-1' }) =>
    world.ask('PUT /v1/internal/acl/denials', body, '', { headers })
  const right = { resource: 'key', access: 'read', name: 'a' }

  test('reports ten seconds after a denial, keeps what an old server refuses, and is silent while idle', async () => {
    const clock = new ManualClock()
    const denials = new Denials('web-1', clientRowsMax, clock)
    let asked = 0
    const ask: ApiHandler = (request) =>
      world.api(asked++ === 0 ? { ...request, path: '/v1/acl/tokens' } : request)
    const stop = reportDenials({ denials, self: { id: 'id', node: 'web-1' }, ask, clock, log })
    expect(clock.pending).toBe(0)
    for (let count = 0; count < 3; count++) denials.note(unknownTokenDenial)
    clock.advance(10_000)
    await eventually('it tries again', () => clock.pending === 1)
    clock.advance(10_000)
    await eventually('the server knows', async () => (await listed()).length > 0)
    const LastSeen = new Date(world.nowMs - 20_000).toISOString()
    expect(await listed()).toMatchObject([{ AccessorID: 'unknown', Count: 3, Hosts: ['web-1'], LastSeen }])
    expect([asked, clock.pending]).toEqual([2, 0])
    stop()
  })

  test('cannot put its own text into a command, and nobody else can report', async () => {
    const row = { accessorId: '$(reboot)', result: 'refused', right, count: 1 }
    const refused = [
      await report({ rows: [row] }, {} as never),
      await report({ rows: [{ ...row, right: { ...right, namespace: '$(reboot)' } }] }),
      await report({ rows: [{ ...row, right: { ...right, access: '$(reboot)' } }] }),
      await report({ rows: Array.from({ length: clientRowsMax + 1 }, () => row) }),
    ]
    expect(refused.map(({ status }) => status)).toEqual([403, 400, 400, 400])
    await report({ rows: [row], dropped: 7 })
    const { json, headers } = await world.ask('GET /v1/internal/acl/denials')
    expect([(json as Row[]).map(({ Command }) => Command), headers['X-Proconsul-Denials-Dropped']]).toEqual([
      [undefined],
      '7',
    ])
  })
})

test('of several updates of a policy with the same cas, one wins', async () => {
  const { ID, ModifyIndex } = (await world.ask('PUT /v1/acl/policy', { Name: 'a' })).json as Record<
    string,
    string
  >
  const { registry } = world
  const write = registry.write.bind(registry)
  // As in a cluster, an entry is applied some time after it is proposed.
  registry.write = async (...given) => (await new Promise(setImmediate), write(...given))
  const update = async (cas = ModifyIndex) =>
    (await world.ask(`PUT /v1/acl/policy/${ID}?cas=${cas}`, { Name: 'a' })).status
  expect(await Promise.all([update(), update(), update()])).toEqual([200, 409, 409])
  expect([await update(), await update('x')]).toEqual([409, 400])
})
