/** How access control comes into a running company: nothing is denied, and the cluster tells which policies are missing. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const trial = 'acl { enabled = true default_policy = "deny" trial = true }'
const cluster = new TestCluster(net, [
  `-hcl=${trial}`,
  `-hcl=acl { tokens { initial_management = "${management}" } }`,
])
const folder = mkdtempSync(join(tmpdir(), 'proconsul-trial-'))
const client = new AgentProcess(cluster.host(9), 'web-1', [
  `-data-dir=${folder}`,
  `-hcl=${trial}`,
  `-join=${cluster.host(1)}`,
])
beforeAll(async () => {
  await cluster.start(client)
})
afterAll(async () => {
  await client.kill()
  await cluster.stop()
  rmSync(folder, { recursive: true })
})

const as = (token: string, { host }: AgentProcess): ApiClient =>
  new ApiClient({ address: `${host}:8500`, token })

async function ask(
  client: ApiClient,
  request: string,
  body?: object,
): Promise<{ status: number; json: unknown }> {
  const [method = '', path = ''] = request.split(' ')
  const reply = await client.request(method, path, body ? { body: JSON.stringify(body) } : {})
  const isJson = reply.headers['content-type'] === 'application/json'
  return { status: reply.status, json: isJson ? JSON.parse(reply.body.toString()) : reply.body.toString() }
}

test('trial mode collects from all servers what a token needs, and suggests a policy for it', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [one, two, three] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess]
  const admin = as(management, one)
  const created = await eventually('there is a first token', async () => {
    const reply = await ask(admin, 'PUT /v1/acl/token', { Description: 'shop' })
    return reply.status === 200 && (reply.json as { AccessorID: string; SecretID: string })
  })

  expect(await ask(as(created.SecretID, one), 'PUT /v1/kv/shop/colour', {})).toMatchObject({ status: 200 })
  expect(await ask(as(created.SecretID, two), 'GET /v1/kv/shop/colour')).toMatchObject({ status: 200 })
  await eventually('all servers are in the catalog', async () => {
    const { json: found } = await ask(as(created.SecretID, three), 'GET /v1/health/service/consul')
    return (found as unknown[]).length === 3
  })
  expect(await ask(as(created.SecretID, two), 'GET /v1/acl/tokens')).toMatchObject({ status: 403 })

  await eventually('one server tells what all have seen', async () => {
    const { json: denials } = await ask(as(management, two), 'GET /v1/internal/acl/denials')
    const ofShop = (denials as { AccessorID: string; Resource: string; Access: string; Segment: string }[])
      .filter(({ AccessorID }) => AccessorID === created.AccessorID)
      .map(({ Resource, Access, Segment }) => `${Resource}:${Access} ${Segment}`)
    expect(ofShop.toSorted()).toEqual([
      'acl:read ',
      'key:read shop/colour',
      'key:write shop/colour',
      'node:read consul-1',
      'node:read consul-2',
      'node:read consul-3',
      'service:read consul',
    ])
    return true
  })
  // Client agents check such requests themselves, and report them to the servers.
  expect(await ask(as(created.SecretID, client), 'GET /v1/agent/self')).toMatchObject({ status: 200 })
  const manager = as(management, three)
  const Rules = await eventually('the suggestion covers the client agent', async () => {
    const { json } = await ask(manager, `GET /v1/internal/acl/suggest/${created.AccessorID}`)
    const suggestion = json as { readonly Rules: string }
    return suggestion.Rules.includes('agent "web-1"') && suggestion.Rules
  })
  expect(Rules).toContain('key "shop/colour" {\n  policy = "write"\n}\n')
  expect(Rules).toContain('node_prefix "" {\n  policy = "read"\n}\n')
  expect(Rules).toContain('service "consul" {\n  policy = "read"\n}\n')

  const policy = await ask(admin, 'PUT /v1/acl/policy', { Name: 'shop', Rules })
  expect(policy).toMatchObject({ status: 200 })
  const asked = { Resource: 'key', Access: 'write', Segment: 'shop/colour', AccessorID: created.AccessorID }
  expect((await ask(admin, 'POST /v1/internal/acl/explain', asked)).json).toMatchObject({ Allow: false })
  await ask(admin, `PUT /v1/acl/token/${created.AccessorID}`, { Policies: [{ Name: 'shop' }] })
  expect((await ask(admin, 'POST /v1/internal/acl/explain', asked)).json).toEqual({
    Allow: true,
    Policy: 'shop',
    Rule: 'key "shop/colour" { policy = "write" }',
  })
  await eventually('the log says so too', () =>
    /this request would be denied without trial mode: .*key:write/.test(cluster.output()),
  )
})
