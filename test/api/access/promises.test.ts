/** Tries the opposite of what `docs/access-control.md` promises, with real tokens and policies. */
import { readFileSync } from 'node:fs'
import { beforeEach, expect, test } from 'vitest'
import { aPolicy } from '../../state/builders.ts'
import { aclWorld, management, type AclWorld } from '../../support/acl-world.ts'

let world: AclWorld
beforeEach(async () => {
  world = aclWorld()
  await world.ask('PUT /v1/kv/vault/key', 'secret')
  await world.ask('PUT /v1/kv/other', 'secret')
  await world.ask('PUT /v1/catalog/register', { Node: 'n1', Address: '10.0.0.1', Service: { Service: 'db' } })
})

async function tokenWith(
  grants: object,
): Promise<{ readonly AccessorID: string; readonly SecretID: string }> {
  const { status, json } = await world.ask('PUT /v1/acl/token', grants)
  expect(status).toBe(200)
  return json as { AccessorID: string; SecretID: string }
}

async function secretFor(Rules: string): Promise<string> {
  await world.ask('PUT /v1/acl/policy', { Name: 'p', Rules })
  return (await tokenWith({ Policies: [{ Name: 'p' }] })).SecretID
}

const statusOf = async (secret: string, line: string, body: object | string = ''): Promise<number> =>
  (await world.ask(line, body, secret)).status

const forOperators = [
  'GET /v1/kv/other',
  'PUT /v1/kv/other',
  'GET /v1/acl/tokens',
  'PUT /v1/acl/token',
  'GET /v1/snapshot',
  'GET /v1/operator/usage',
]

async function expectNoMore(secret: string): Promise<void> {
  for (const line of forOperators) expect([line, await statusOf(secret, line)]).toEqual([line, 403])
}

const service = (Service: string, Node = 'n1') => ({ Node, SkipNodeUpdate: true, Service: { Service } })
const register = 'PUT /v1/catalog/register'
const manual = readFileSync(new URL('../../../docs/access-control.md', import.meta.url), 'utf8')
const readyPolicies = [...manual.matchAll(/policy create -name=(\w+) -rules=- <<'END'\n([^]*?)^END/gm)]

test.each(readyPolicies.map(([, name, rules]) => [name as string, rules as string]))(
  'the ready policy %s gives no access to tokens, backups or the keys of others',
  async (name, rules) => {
    const secret = await secretFor(rules)
    await expectNoMore(secret)
    expect(await statusOf(secret, 'GET /v1/kv/vault/key')).toBe(name === 'vault' ? 200 : 403)
    expect(await statusOf(secret, register, service('db'))).toBe(name === 'nomad' ? 200 : 403)
  },
)

test('with the policy for DNS, requests without a token find services and change nothing', async () => {
  const TemplatedPolicies = [{ TemplateName: 'builtin/dns' }]
  await world.ask('PUT /v1/acl/token/00000000-0000-0000-0000-000000000002', { TemplatedPolicies })
  expect((await world.ask('GET /v1/catalog/service/db', '', '')).json).toHaveLength(1)
  expect(await statusOf('', register, service('db'))).toBe(403)
  await expectNoMore('')
})

test('identities register only their own service or node', async () => {
  const shop = (await tokenWith({ ServiceIdentities: [{ ServiceName: 'shop' }] })).SecretID
  const node = (await tokenWith({ NodeIdentities: [{ NodeName: 'web-1', Datacenter: 'dc1' }] })).SecretID
  expect([
    await statusOf(shop, register, service('shop')),
    await statusOf(shop, register, service('db')),
    await statusOf(node, register, { Node: 'web-1', Address: '10.0.0.2' }),
    await statusOf(node, register, { Node: 'web-2', Address: '10.0.0.2' }),
    await statusOf(node, register, service('db', 'web-1')),
  ]).toEqual([200, 403, 200, 403, 403])
  for (const secret of [shop, node]) await expectNoMore(secret)
})

test('an accessor id is no secret, and a deleted token ends while its clone goes on', async () => {
  await secretFor('key "other" { policy = "read" }')
  const old = await tokenWith({ Policies: [{ Name: 'p' }] })
  expect(await statusOf(old.AccessorID, 'GET /v1/kv/other')).toBe(403)
  const clone = (await world.ask(`PUT /v1/acl/token/${old.AccessorID}/clone`, {})).json as typeof old
  await world.ask(`DELETE /v1/acl/token/${old.AccessorID}`)
  expect(await statusOf(old.SecretID, 'GET /v1/kv/other')).toBe(403)
  expect(await statusOf(clone.SecretID, 'GET /v1/kv/other')).toBe(200)
})

test('read access to tokens reveals no secret, and omits no row', async () => {
  const reader = await secretFor('acl = "read" query_prefix "" { policy = "read" }')
  const query = { Name: 'q', Token: management, Service: { Service: 'db' } }
  const { ID } = (await world.ask('POST /v1/query', query)).json as { readonly ID: string }
  for (const path of [
    'acl/tokens',
    'acl/token/22222222-2222-4222-8222-222222222222',
    'query',
    `query/${ID}`,
  ]) {
    const { text, headers } = await world.ask(`GET /v1/${path}`, '', reader)
    expect(text).toMatch(/hidden/)
    expect(text).not.toContain(management)
    expect(headers).not.toHaveProperty('X-Consul-Results-Filtered-By-Acls')
  }
  for (const path of ['snapshot', 'internal/acl/records/tokens']) {
    expect(await statusOf(reader, `GET /v1/${path}`)).toBe(403)
  }
})

test('a request without a token has no token of its own', async () => {
  expect(await statusOf('', 'GET /v1/acl/token/self')).toBe(403)
  expect(await statusOf('anonymous', 'GET /v1/acl/token/self')).toBe(200)
})

test('a stored policy in JSON keeps a deny that it names first', async () => {
  const rules = '{"key_prefix": {"vault/": {"policy": "deny"}}, "key_prefix": {"": {"policy": "read"}}}'
  const policies = [aPolicy({ id: '33333333-3333-4333-8333-333333333333', name: 'old', rules })]
  world.registry.apply({ type: 'change-access', set: { policies }, remove: {} })
  const { SecretID } = await tokenWith({ Policies: [{ Name: 'old' }] })
  expect([
    await statusOf(SecretID, 'GET /v1/kv/vault/key'),
    await statusOf(SecretID, 'GET /v1/kv/other'),
  ]).toEqual([403, 200])
})

test('a request body that repeats a name is merged as in Consul', async () => {
  expect((await world.ask('PUT /v1/acl/token', '{"Local": true, "local": null}')).json).toMatchObject({
    Local: true,
  })
  const body = `{"Node": "n2", "Address": "10.0.0.2", "NodeMeta": {"a": "1"}, "NodeMeta": {"b": "2"},
    "Service": {"Service": "x", "Tags": ["a"]}, "service": {"Port": 4, "Tags": ["b"]}}`
  await world.ask(register, body)
  expect((await world.ask('GET /v1/catalog/node/n2')).json).toMatchObject({
    Node: { Meta: { a: '1', b: '2' } },
    Services: { x: { Port: 4, Tags: ['b'] } },
  })
})
