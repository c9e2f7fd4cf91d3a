/** The token of a service cannot remove, replace or block the checks of the node or of other services. */
import { beforeEach, expect, test } from 'vitest'
import { denied } from '../../../src/access/authorizers.ts'
import { tokens } from '../../support/access-control.ts'
import { guardedWorld } from '../../support/agent-world.ts'
import { ask } from '../../support/api-world.ts'

const { access } = tokens({
  node: 'node "n1" { policy = "write" } service_prefix "" { policy = "read" }',
  web: 'service "web" { policy = "write" }',
  api: 'service "api" { policy = "write" }',
  both: 'node "n1" { policy = "write" } service "web" { policy = "write" }',
})
let world: Awaited<ReturnType<typeof guardedWorld>>

const put = async (token: string, path: string, body: object | string = ''): Promise<number> =>
  (await ask(world.api, `PUT /v1/${path}`, { headers: { 'x-consul-token': token }, body })).status
const register = (Name: string, CheckID: string, { ID = Name, token = Name } = {}): Promise<number> =>
  put(token, 'agent/service/register', { ID, Name, Checks: [{ CheckID, TTL: '1m' }] })
const owners = (): object =>
  Object.fromEntries([...world.local.checks()].map(([id, { serviceId }]) => [id, serviceId]))

beforeEach(async () => {
  world = await guardedWorld({ access })
  for (const ID of ['disk', 'service:web'])
    await put('node', 'agent/check/register', { ID, Name: ID, TTL: '1m' })
  await register('api', 'up')
})

test.each([
  'disk',
  '',
  '_node_maintenance',
  'serfHealth',
  '_service_maintenance:api',
  '_service_maintenance:later',
])('a service cannot take the check ID %j', async (id) => {
  await put('web', 'agent/service/register', { Name: 'web' })
  const before = owners()
  expect(await register('web', id)).toBe(403)
  const check = { ID: id || 'service:web', Name: 'x', ServiceID: 'web', TTL: '1m' }
  expect(await put('web', 'agent/check/register', check)).toBe(403)
  expect(await put('web', 'agent/service/deregister/web')).toBe(200)
  expect(owners()).toEqual(before)
})

test('a service cannot end the maintenance of its node', async () => {
  await put('node', 'agent/maintenance?enable=true')
  expect(await register('web', '_node_maintenance')).toBe(403)
  expect(await put('web', 'agent/check/deregister/_node_maintenance')).toBe(403)
  expect(await put('web', 'agent/maintenance?enable=false')).toBe(403)
  expect(owners()).toMatchObject({ _node_maintenance: '' })
})

test('a token that may write both moves a check from the node to a service', async () => {
  expect(await register('web', 'disk', { token: 'both' })).toBe(200)
  expect(owners()).toMatchObject({ disk: 'web' })
})

test('services that share a check ID each report for their own check only', async () => {
  expect(await register('web', 'up')).toBe(200)
  expect([await put('api', 'agent/check/warn/up'), await put('web', 'agent/check/pass/up')]).toEqual([
    200, 200,
  ])
  expect(['up', 'up@web'].map((id) => world.local.checks().get(id)?.status)).toEqual(['warning', 'passing'])
  expect(await put('node', 'agent/check/pass/up')).toBe(403)
  expect(await put('web', 'agent/check/deregister/up')).toBe(403)
})

test('an ID that the agent derives does not give access to the check of another service', async () => {
  await register('api', 'up', { ID: 'two' })
  await register('web', 'up@two')
  expect(await put('web', 'agent/check/deregister/up@two')).toBe(403)
  await register('api', 'up@a', { ID: 'three' })
  await register('api', 'up@a', { ID: 'b' })
  await register('web', 'up', { ID: 'a@b' })
  expect(owners()).toMatchObject({ 'up@two': 'two', 'up@a@b': 'b', 'up@a@b:2': 'a@b' })
})

test.each(['disk', 'up', '_node_maintenance', 'serfHealth', '_service_maintenance:api'])(
  'in the catalog, a service cannot take or remove the check %s',
  async (CheckID) => {
    const Node = 'n1'
    const write = (token: string, more: object) =>
      put(token, 'catalog/register', { Node, SkipNodeUpdate: true, ...more })
    expect([
      await put('node', 'catalog/register', { Node, Address: '10.0.0.1', Check: { CheckID: 'disk' } }),
      await write('api', { Service: { Service: 'api' }, Check: { CheckID: 'up', ServiceID: 'api' } }),
      await write('web', { Service: { Service: 'web' } }),
    ]).toEqual([200, 200, 200])
    const { index } = world.registry
    const Check = { Node, CheckID, ServiceID: 'web' }
    expect(await write('web', { Check })).toBe(403)
    for (const Verb of ['set', 'cas', 'delete', 'delete-cas']) {
      expect(await put('web', 'txn', [{ Check: { Verb, Check } }])).toBe(409)
    }
    expect(await put('web', 'catalog/deregister', { Node, CheckID })).not.toBe(200)
    expect(world.registry.index).toBe(index)
  },
)

test('a deregistration of a shared ID removes no check, because any instance may have sent it', async () => {
  await register('api', 'up', { ID: 'two' })
  const before = owners()
  const headers = { 'x-consul-token': 'api' }
  const reply = await ask(world.api, 'PUT /v1/agent/check/deregister/up', { headers })
  expect([reply.status, owners()]).toEqual([200, before])
  expect(reply.headers['X-Proconsul-Warnings']).toContain('one of up@api, up@two')
  expect(await put('web', 'agent/check/deregister/up@api')).toBe(403)
  expect(await put('api', 'agent/check/deregister/up@api')).toBe(200)
  expect(owners()).toEqual({ ...before, up: undefined })
})

test.each([
  ['its own token', 'api', 'check/pass/up', true, 200],
  ["the token of the node's check", 'node', 'check/fail/disk', true, 200],
  ["another registration's token", 'node', 'check/pass/up', true, 503],
  ['no token', '', 'check/pass/up', true, 503],
  ['its own token, for a removal', 'api', 'check/deregister/up', true, 503],
  ['its own token, and the down policy deny', 'api', 'check/pass/up', false, 503],
])(
  'while no server resolves tokens, a check is changed with %s',
  async (_, token, path, trustsSavedTokens, status) => {
    const unresolved = { accessorId: 'unresolved', authorizer: denied, isUnresolved: true, trustsSavedTokens }
    let isDown = false
    const callers = { of: (secret: string) => (isDown ? unresolved : access.callers.of(secret)) }
    world = await guardedWorld({ access: { ...access, callers } })
    await put('node', 'agent/check/register', { ID: 'disk', Name: 'disk', TTL: '1m' })
    await register('api', 'up')
    isDown = true
    expect(await put(token, `agent/${path}`)).toBe(status)
  },
)
