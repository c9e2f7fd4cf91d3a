import { expect, test } from 'vitest'
import { readInstances } from '../../../src/dns/directory/remote-records.ts'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'

const put = 'PUT /v1/catalog/override'
const web = { Node: 'host-1', ServiceID: 'web-1' }

async function world(): Promise<AclWorld> {
  const world = aclWorld()
  for (const [ID, Service] of [
    ['web-1', 'web'],
    ['web-2', 'web'],
    ['db-1', 'db'],
  ]) {
    await world.ask('PUT /v1/catalog/register', {
      Node: 'host-1',
      Address: '10.0.0.1',
      Service: { ID, Service, Tags: ['v1'] },
    })
  }
  return world
}

let policies = 0

async function tokenWith(
  { ask }: AclWorld,
  Rules: string,
  Description = '',
): Promise<{ SecretID: string; AccessorID: string }> {
  const Name = `policy-${++policies}`
  await ask('PUT /v1/acl/policy', { Name, Rules })
  return (await ask('PUT /v1/acl/token', { Description, Policies: [{ Name }] })).json as never
}

const readsNodes = 'node_prefix "" { policy = "read" }\n'

test('draining keeps a canary weight, and each part is removed by itself', async () => {
  const { ask } = await world()
  await ask(put, { ...web, Weights: { Passing: 5 }, Reason: 'canary' })
  await ask(put, { Node: 'HOST-1', ServiceID: 'web-1', Maintenance: 'disks', Weights: null, TTL: '1h' })
  const by = {
    AccessorID: '22222222-2222-4222-8222-222222222222',
    Description: '',
    SetAt: '2026-12-24T08:00:00Z',
  }
  expect((await ask('GET /v1/catalog/overrides')).json).toEqual([
    {
      ...web,
      ServiceName: 'web',
      Maintenance: 'disks',
      Weights: { Passing: 5, Warning: 1 },
      Origins: {
        Maintenance: { ...by, Reason: '', ExpiresAt: '2026-12-24T09:00:00Z' },
        Weights: { ...by, Reason: 'canary' },
      },
      CreateIndex: expect.any(Number),
      ModifyIndex: expect.any(Number),
    },
  ])
  expect((await ask('GET /v1/health/service/web?passing')).json).toMatchObject([{ Service: { ID: 'web-2' } }])
  expect((await ask('GET /v1/health/state/critical')).json).toMatchObject([
    {
      CheckID: '_service_maintenance:web-1',
      Name: 'Service Maintenance Mode',
      Notes: 'disks',
      ServiceTags: ['v1'],
    },
  ])
  const remove = 'DELETE /v1/catalog/override?node=host-1&service-id=web-1'
  expect([
    (await ask(`${remove}&part=maintenance`)).json,
    (await ask(`${remove}&part=maintenance`)).json,
  ]).toEqual([true, false])
  expect((await ask('GET /v1/health/service/web?passing')).json).toMatchObject([
    { Service: { Weights: { Passing: 5 } } },
    {},
  ])
  await ask(remove)
  expect((await ask('GET /v1/catalog/overrides')).json).toEqual([])
})

test('tags, filters and blocking queries show an override', async () => {
  const { ask } = await world()
  const index = (await ask('GET /v1/catalog/services')).headers['X-Consul-Index']
  const waiting = ask(`GET /v1/catalog/services?index=${index}`)
  await ask(put, { ...web, Tags: ['canary'], Meta: { track: 'beta' } })
  expect((await waiting).json).toEqual({ db: ['v1'], web: ['canary', 'v1'] })
  for (const query of ['tag=canary', 'filter=ServiceMeta.track==beta']) {
    expect((await ask(`GET /v1/catalog/service/web?${query}`)).json).toMatchObject([{ ServiceID: 'web-1' }])
  }
})

test('weight 0 reaches the DNS of a client agent', async () => {
  const { ask } = await world()
  await ask(put, { ...web, Weights: { Passing: 0 } })
  const [first] = readInstances((await ask('GET /v1/health/service/web')).json)
  expect(first?.service.weights).toEqual({ passing: 0, warning: 0, isOverridden: true })
})

test('an agent that compares its node sees what is registered', async () => {
  const { ask } = await world()
  await ask(put, [
    { ...web, Tags: ['canary'] },
    { Node: 'host-1', Maintenance: 'disks' },
  ])
  for (const [path, mark] of [
    ['catalog/node-services', 'canary'],
    ['health/node', 'disks'],
  ] as const) {
    expect((await ask(`GET /v1/${path}/host-1?stale`)).text).toContain(mark)
    expect((await ask(`GET /v1/${path}/host-1?registered`)).text).not.toContain(mark)
    expect((await ask(`GET /v1/${path}/host-1`)).text).toContain(mark)
  }
})

test('a list applies completely or not at all, and a node keeps the overrides of its instances', async () => {
  const { ask } = await world()
  const drained = (ServiceID: string) => ({ Node: 'host-1', ServiceID, Maintenance: 'x' })
  const list = async (query = '') =>
    ((await ask(`GET /v1/catalog/overrides?${query}`)).json as { ServiceID: string }[]).map(
      ({ ServiceID }) => ServiceID,
    )
  expect((await ask(put, ['web-1', 'typo'].map(drained))).status).toBe(404)
  expect(await list()).toEqual([])
  await ask(put, ['', 'web-1', 'web-2', 'db-1'].map(drained))
  expect([await list('service=WEB'), await list('node=host-1&service-id=db-1')]).toEqual([
    ['web-1', 'web-2'],
    ['db-1'],
  ])
  await ask('DELETE /v1/catalog/override?node=host-1')
  await ask('DELETE /v1/catalog/override?service=web')
  expect(await list()).toEqual(['db-1'])
})

test.each([
  [{}, 'needs a Node'],
  [[], 'send 1 to 1000'],
  [web, 'changes nothing'],
  [{ ...web, Maintenance: '' }, '?part=maintenance'],
  [{ ...web, Tags: [] }, 'Tags is empty'],
  [{ ...web, Weights: { Warning: 1 } }, 'needs Passing'],
  [{ ...web, Weights: { Passing: -1 } }, 'Weights.Passing'],
  [{ ...web, Weight: 1 }, 'unknown field "Weight"'],
  [{ ...web, Tags: ['a', '!A'] }, 'names "a" twice'],
  [{ ...web, Tags: ['!'] }, 'has 0 characters'],
  [{ ...web, Meta: { 'a b': 'c' } }, 'invalid characters'],
  [{ ...web, Maintenance: 'x'.repeat(1_025) }, 'shorten it to 1024'],
  [{ ...web, Maintenance: 'x', TTL: 60 }, 'use a duration'],
  [{ Node: 'host-1', Tags: ['a'] }, 'give a ServiceID'],
  [
    [
      { ...web, Tags: ['a'] },
      { ...web, Tags: ['b'] },
    ],
    'twice',
  ],
])('bad input %# is refused with the reason', async (body, reason) => {
  expect(await (await world()).ask(put, body)).toMatchObject({
    status: 400,
    text: expect.stringContaining(reason),
  })
})

test.each([
  '',
  'service-id=a',
  'node=host-1&service-id=',
  'node=&service=web',
  'node=host-1&part=',
  'node=host-1&part=weight',
])('DELETE with ?%s is refused', async (query) =>
  expect((await (await world()).ask(`DELETE /v1/catalog/override?${query}`)).status).toBe(400),
)

test('a token changes only what it may write, and learns nothing about other services', async () => {
  const all = await world()
  const { ask } = all
  const { SecretID: team } = await tokenWith(all, `${readsNodes}service "web" { policy = "write" }`)
  const { SecretID: reader } = await tokenWith(all, `${readsNodes}service_prefix "" { policy = "read" }`)
  const drain = (ServiceID: string, secret: string) =>
    ask(put, { Node: 'host-1', ServiceID, Maintenance: 'x' }, secret)
  await ask(put, [
    { Node: 'host-1', ServiceID: 'db-1', Tags: ['a'] },
    { Node: 'host-1', Maintenance: 'x' },
  ])
  expect((await drain('web-1', team)).status).toBe(200)
  for (const [id, secret] of [
    ['', team],
    ['web-1', reader],
    ['web-1', ''],
    ['typo', ''],
  ] as const) {
    expect((await drain(id, secret)).status).toBe(403)
  }
  expect((await drain('db-1', team)).text).toBe((await drain('db-9', team)).text.replace('db-9', 'db-1'))
  for (const query of ['node=host-1', 'service=web', 'node=host-1&service-id=web-1']) {
    expect((await ask(`DELETE /v1/catalog/override?${query}`, '', reader)).status).toBe(403)
  }
  expect((await ask('DELETE /v1/catalog/override?node=host-1&service-id=db-1', '', team)).json).toBe(false)
  expect((await ask('GET /v1/catalog/overrides')).json).toHaveLength(3)
  expect((await ask('GET /v1/catalog/overrides', '', team)).json).toMatchObject([{ ServiceID: '' }, web])
  expect((await ask('GET /v1/catalog/overrides', '', '')).json).toEqual([])
})

test('only those who may read tokens see the description of the author, and nobody sees a secret', async () => {
  const all = await world()
  const { SecretID, AccessorID } = await tokenWith(
    all,
    `${readsNodes}service "web" { policy = "write" }`,
    'Ada',
  )
  await all.ask(put, { ...web, Maintenance: 'x' }, SecretID)
  const [whole, own] = [
    await all.ask('GET /v1/catalog/overrides'),
    await all.ask('GET /v1/catalog/overrides', '', SecretID),
  ]
  expect(whole.json).toMatchObject([{ Origins: { Maintenance: { AccessorID, Description: 'Ada' } } }])
  expect(own.json).toMatchObject([{ Origins: { Maintenance: { AccessorID, Description: '' } } }])
  expect(whole.text).not.toContain(SecretID)
})
