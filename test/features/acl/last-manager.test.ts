import { expect, test } from 'vitest'
import { aclWorld, management, managementId, type AclWorld } from '../../support/acl-world.ts'

/** The only manager has its right from the policy `admin`, through the role `admins`. */
async function worldWithRole(): Promise<{ world: AclWorld; paths: Record<string, string> }> {
  const world = aclWorld()
  const create = async (kind: string, body: object): Promise<string> =>
    `/v1/acl/${kind}/${((await world.ask(`PUT /v1/acl/${kind}`, body)).json as { ID: string }).ID}`
  const policy = await create('policy', { Name: 'admin', Rules: 'acl = "write"' })
  await create('policy', { Name: 'never', Rules: 'acl = "deny"' })
  const role = await create('role', { Name: 'admins', Policies: [{ Name: 'admin' }] })
  const token = `/v1/acl/token/${managementId}`
  expect((await world.ask(`PUT ${token}`, { Roles: [{ Name: 'admins' }] })).status).toBe(200)
  return { world, paths: { policy, role, token } }
}

const lockouts: [string, string, object][] = [
  ['PUT', 'token', {}],
  ['PUT', 'token', { Roles: [{ Name: 'admins' }], Policies: [{ Name: 'never' }] }],
  ['PUT', 'role', { Name: 'admins' }],
  ['DELETE', 'role', {}],
  ['PUT', 'policy', { Name: 'admin', Rules: 'acl = "read"' }],
  ['PUT', 'policy', { Name: 'admin', Rules: 'acl = "write"', Datacenters: ['elsewhere'] }],
  ['DELETE', 'policy', {}],
]

test.each(lockouts)('%s of the %s with %j needs another manager', async (method, kind, body) => {
  const { world, paths } = await worldWithRole()
  const change = () => world.ask(`${method} ${paths[kind]}`, body)
  const Policies = [{ Name: 'global-management' }]
  await world.ask('PUT /v1/acl/token', { Policies, ExpirationTTL: '1m' })
  world.nowMs += 61_000
  expect(await change()).toMatchObject({
    status: 400,
    text: expect.stringContaining('the last one that has it'),
  })
  expect((await world.ask('PUT /v1/acl/token', { Policies })).status).toBe(200)
  expect((await change()).status).toBe(200)
})

test('the last manager may change what leaves it the right', async () => {
  const { world, paths } = await worldWithRole()
  const body = { Name: 'renamed', Rules: 'acl = "write" operator = "read"' }
  expect((await world.ask(`PUT ${paths['policy']}`, body)).status).toBe(200)
})

test.each([
  ['demote themselves', 'PUT', false],
  ['demote each other', 'PUT', true],
  ['delete each other', 'DELETE', true],
])('of two managers that %s at once, one remains', async (_, method, isCrosswise) => {
  const world = aclWorld()
  const created = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'global-management' }] })
  const { AccessorID, SecretID } = created.json as Record<'AccessorID' | 'SecretID', string>
  const secrets = [management, SecretID]
  const ids = isCrosswise ? [AccessorID, managementId] : [managementId, AccessorID]
  const statusesOf = (line: (at: number) => string): Promise<number[]> =>
    Promise.all(secrets.map(async (secret, at) => (await world.ask(line(at), {}, secret)).status))
  expect(new Set(await statusesOf((at) => `${method} /v1/acl/token/${ids[at]}`))).toEqual(new Set([200, 400]))
  expect(await statusesOf(() => 'PUT /v1/acl/token')).toContain(200)
})

test('a change that fails neither makes a manager nor unmakes one', async () => {
  const { world, paths } = await worldWithRole()
  const spare = (await world.ask('PUT /v1/acl/policy', { Name: 'spare' })).json as { ID: string }
  await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'spare' }] })
  const write = (Rules: string, query = '') =>
    world.ask(`PUT /v1/acl/policy/${spare.ID}${query}`, { Name: 'spare', Rules })
  const demote = () => world.ask(`PUT ${paths['token']}`, {})
  const replies = await Promise.all([write('acl = "write"', '?cas=1'), demote()])
  expect(replies.map(({ status }) => status)).toEqual([409, 400])
  expect((await write('acl = "write"')).status).toBe(200)
  expect((await write('', '?cas=1')).status).toBe(409)
  expect((await demote()).status).toBe(200)
})
