/** Consul's agents know no namespaces, but meet policies with blocks. If they failed on one, `down_policy` would allow everything. */
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-namespace-policies-'))
const root = '11111111-2222-3333-4444-555555555555'
const acl = `-hcl=primary_datacenter = "dc1" acl { enabled = true default_policy = "deny" down_policy = "allow"
    tokens { master = "${root}" replication = "${root}" default = "${root}" } }`

const primary = new AgentProcess(`${net}.1`, 'primary', ['-dev', '-accept-consul-agents', acl])
const consul = new ConsulProcess(`${net}.2`, 'consul-client', [acl, `-data-dir=${folder}`, `-join=${net}.1`])

const policies = {
  hcl: `service "a" { policy = "write" }
    namespace "dev" { service "a" { policy = "deny" } service "b" { policy = "write" } }
    namespace_prefix "team-" { service_prefix "" { policy = "deny" } }
    namespace_prefix "" { service_prefix "" { policy = "write" } agent_prefix "" { policy = "write" } }`,
  json: JSON.stringify({
    service: { a: { policy: 'write' } },
    namespace: { dev: { service: { a: { policy: 'deny' }, b: { policy: 'write' } } } },
  }),
  unreadable: 'service "a" { policy = "write" } namespace "dev" { service "b" { policy = "wirte" } }',
}

async function tokenWith(...names: readonly string[]): Promise<string> {
  const created = await primary.put('/v1/acl/token', { Policies: names.map((Name) => ({ Name })) })
  return (JSON.parse(created) as { SecretID: string }).SecretID
}

beforeAll(async () => {
  await primary.start()
  await eventually('ACLs are ready', () => primary.get('/v1/acl/token/self'))
  await eventually('it has a namespace', () => primary.put('/v1/namespace', { Name: 'dev' }))
  for (const [Name, Rules] of Object.entries(policies)) await primary.put('/v1/acl/policy', { Name, Rules })
  await consul.start()
  // It starts in Consul's legacy mode, in which it cannot resolve any token, so `down_policy` applies.
  await eventually('it refuses an unknown token', async () => {
    const api = new ApiClient({ address: `${consul.host}:8500`, token: randomUUID() })
    return (await api.request('GET', '/v1/agent/self')).status === 403
  })
})
afterAll(async () => {
  await Promise.all([primary, consul].map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

/** The agent authorizes these requests itself. */
async function statuses({ host }: AgentProcess, token: string): Promise<readonly number[]> {
  const api = new ApiClient({ address: `${host}:8500`, token })
  const replies = await Promise.all([
    ...['a', 'b', 'c'].map((Name) =>
      api.request('PUT', '/v1/agent/service/register', { body: JSON.stringify({ Name }) }),
    ),
    api.request('GET', '/v1/agent/self'),
  ])
  return replies.map(({ status }) => status)
}

test.for([primary, consul])('$name gives exactly the plain rules', async (agent) => {
  for (const name of Object.keys(policies))
    expect(await statuses(agent, await tokenWith(name)), name).toEqual([200, 403, 403, 403])
  expect(await statuses(agent, await tokenWith('hcl', 'builtin/global-read-only'))).toEqual([
    200, 403, 403, 200,
  ])
})

test("a new namespace warns of Consul's agent", async () => {
  const { headers } = await primary.api.request('PUT', '/v1/namespace', { body: '{"Name": "new"}' })
  expect(headers['x-proconsul-warnings']).toContain('consul-client')
})
