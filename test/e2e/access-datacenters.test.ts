/** Access control in two datacenters: tokens are managed in one and valid in both. */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'

const allTokens = `initial_management = "${management}" replication = "${management}" default = "${management}"`

function server(name: string, host: string, acl: string, tokens = allTokens): AgentProcess {
  return new AgentProcess(host, name, [
    '-dev',
    `-retry-join-wan=${net}.1`,
    `-datacenter=${name}`,
    '-hcl=primary_datacenter = "west"',
    `-hcl=acl { enabled = true default_policy = "deny" ${acl} tokens { ${tokens} } }`,
  ])
}
const west = server('west', `${net}.1`, '')
const copying = server('east', `${net}.2`, 'enable_token_replication = true', '')
const asking = server('north', `${net}.3`, '')
const all = [west, copying, asking]

beforeAll(async () => {
  await west.start()
  await Promise.all([copying.start(), asking.start()])
})
afterAll(() => Promise.all(all.map((agent) => agent.kill())))

async function statusFor(token: string, { host }: AgentProcess, request: string): Promise<number> {
  const [method = '', path = ''] = request.split(' ')
  const client = new ApiClient({ address: `${host}:8500`, token })
  return (await client.request(method, path, method === 'PUT' ? { body: '{}' } : {})).status
}

test('a new datacenter can be given its replication token, and new tokens work there at once', async () => {
  onTestFailed(() => console.log(copying.output))
  const admin = new ApiClient({ address: `${copying.host}:8500`, token: management })
  const body = JSON.stringify({ Token: management })
  await eventually('the primary datacenter confirms the token', async () => {
    return (await admin.request('PUT', '/v1/agent/token/replication', { body })).status === 200
  })
  await admin.request('PUT', '/v1/agent/token/default', { body })
  await eventually('tokens are copied', async () => {
    const copies = await admin.request('GET', '/v1/acl/tokens')
    return copies.body.includes('Initial Management Token')
  })
  for (const Name of ['one', 'two', 'three']) {
    await west.put('/v1/acl/policy', { Name, Rules: `key "${Name}" { policy = "write" }` })
    const created = await west.put('/v1/acl/token', { Policies: [{ Name }] })
    const { SecretID } = JSON.parse(created) as { readonly SecretID: string }
    expect(await statusFor(SecretID, copying, 'GET /v1/acl/token/self')).toBe(200)
    expect(await statusFor(SecretID, copying, `PUT /v1/kv/${Name}`)).toBe(200)
  }
})

test('in another datacenter, a local token has the rights of the anonymous token, and none of its own', async () => {
  const Rules = 'key "open" { policy = "read" }'
  await west.put('/v1/acl/policy', { Name: 'open', Rules })
  await west.put('/v1/acl/token/00000000-0000-0000-0000-000000000002', { Policies: [{ Name: 'open' }] })
  await west.put('/v1/kv/open', 'yes')
  const created = await copying.put('/v1/acl/token', {
    Local: true,
    Policies: [{ Name: 'global-management' }],
  })
  const { SecretID, AccessorID } = JSON.parse(created) as Record<'SecretID' | 'AccessorID', string>
  const statusOf = (request: string): Promise<number> => statusFor(SecretID, copying, request)
  expect(await statusOf('GET /v1/kv/open?dc=west')).toBe(200)
  expect(await statusOf('PUT /v1/kv/open?dc=west')).toBe(403)
  expect(await statusOf('GET /v1/acl/tokens?dc=west')).toBe(403)
  await copying.api.request('DELETE', `/v1/acl/token/${AccessorID}`)
  expect(await statusOf('GET /v1/kv/open?dc=west')).toBe(403)
})

test('a token of the primary datacenter works in others, with and without replication', async () => {
  onTestFailed(() => console.log(...all.map(({ name, output }) => `\n--- ${name}\n${output}`)))
  const Rules = 'key_prefix "shop/" { policy = "write" }'
  await eventually('there are policies', () => west.put('/v1/acl/policy', { Name: 'shop', Rules }))
  const created = await west.put('/v1/acl/token', { Policies: [{ Name: 'shop' }] })
  const { SecretID, AccessorID } = JSON.parse(created) as {
    readonly SecretID: string
    readonly AccessorID: string
  }
  for (const agent of [copying, asking]) {
    await eventually(`${agent.name} knows what the token allows`, async () => {
      return (await statusFor(SecretID, agent, 'PUT /v1/kv/shop/a')) === 200
    })
    expect(await statusFor(SecretID, agent, 'PUT /v1/kv/other')).toBe(403)
    expect(await statusFor('unknown', agent, 'PUT /v1/kv/shop/a')).toBe(403)
  }
  expect(await copying.get('/v1/acl/replication')).toMatchObject({
    Enabled: true,
    Running: true,
    SourceDatacenter: 'west',
    ReplicationType: 'tokens',
  })
  expect(await asking.get('/v1/acl/replication')).toMatchObject({ ReplicationType: 'policies' })

  // Requests that name a datacenter, sent to an agent there and to others.
  for (const [agent, target] of [
    [copying, 'GET /v1/acl/policies?dc=east'],
    [copying, 'PUT /v1/acl/token/clone?dc=north'],
    [asking, 'GET /v1/acl/token/self?dc=north'],
    [west, 'GET /v1/acl/tokens?dc=north'],
  ] as const) {
    const path = target.replace('clone', `${AccessorID}/clone`)
    // They may still be finding each other.
    await eventually(target, async () => (await statusFor(management, agent, path)) === 200)
  }
  const question = { Resource: 'key', Access: 'write', Segment: 'shop/a' }
  for (const [{ host }, query] of [
    [asking, ''],
    [west, '?dc=north'],
  ] as const) {
    const client = new ApiClient({ address: `${host}:8500`, token: SecretID })
    const body = JSON.stringify(question)
    const explained = await eventually(`${host}${query} explains it`, async () => {
      const reply = await client.request('POST', `/v1/internal/acl/explain${query}`, { body })
      return reply.status === 200 && reply.body.toString()
    })
    expect(JSON.parse(explained)).toMatchObject({ Allow: true, Policy: 'shop' })
  }

  await west.api.request('DELETE', `/v1/acl/token/${AccessorID}`)
  await eventually('the copy is deleted too', async () => {
    return (await statusFor(SecretID, copying, 'PUT /v1/kv/shop/a')) === 403
  })
})
