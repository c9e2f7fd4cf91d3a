/** What an agent does itself, it does with its own tokens: running commands and watches, answering names, registering. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const folder = mkdtempSync(join(tmpdir(), 'proconsul-agent-tokens-'))
const seen = join(folder, 'seen')
const agent = new AgentProcess(`${net}.1`, 'one', [
  '-dev',
  '-hcl=disable_remote_exec = false',
  `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${management}" } }`,
  `-hcl=watches = [{ type = "key", key = "shop/colour", args = ["sh", "-c", "cat > ${seen}"] }]`,
])
const admin = new ApiClient({ address: `${agent.host}:8500`, token: management })

async function write(path: string, body: object | string): Promise<string> {
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  const reply = await admin.request('PUT', path, { body: text })
  expect(reply.status, `${path}: ${reply.body.toString()}`).toBe(200)
  return reply.body.toString()
}

/** Gives the agent a token with these rules. */
async function useToken(purpose: string, rules: string): Promise<void> {
  await write('/v1/acl/policy', { Name: purpose, Rules: rules })
  const { SecretID: Token } = JSON.parse(await write('/v1/acl/token', { Policies: [{ Name: purpose }] })) as {
    readonly SecretID: string
  }
  await write(`/v1/agent/token/${purpose}`, { Token })
}

beforeAll(async () => {
  await agent.start()
  await eventually('there is a token that may do everything', async () => {
    return (await admin.request('GET', '/v1/acl/tokens')).status === 200
  })
})
afterAll(async () => {
  await agent.kill()
  rmSync(folder, { recursive: true })
})

test('a command of exec is run if the token of the agent may read it and write its output', async () => {
  onTestFailed(() => console.log(agent.output))
  const exec = async (wait: string): Promise<string> => {
    const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500`, CONSUL_HTTP_TOKEN: management }
    return (await run(['exec', `-wait=${wait}`, 'printf hello'], environment)).stdout
  }
  expect(await exec('100ms')).toBe('0 / 0 node(s) completed / acknowledged\n')
  await useToken('agent', 'node "one" { policy = "write" } key_prefix "_rexec/" { policy = "write" }')
  await eventually('the command has run', async () => (await exec('4s')).includes('one: hello'))
})

test('watches have the default token, and names the one for DNS', async () => {
  onTestFailed(() => console.log(agent.output))
  await write('/v1/kv/shop/colour', 'green')
  await write('/v1/catalog/register', { Node: 'n2', Address: '10.0.0.2', Service: { Service: 'db' } })
  const addresses = async (): Promise<string[]> => {
    const { answers } = await new DnsClient(agent.host).ask({ name: 'db.service.consul', type: 'A' })
    return answers.map(({ data }) => data)
  }
  expect([existsSync(seen), await addresses()]).toEqual([false, []])
  await useToken('default', 'key "shop/colour" { policy = "read" }')
  await eventually(
    'the watch has run its handler',
    () => existsSync(seen) && readFileSync(seen, 'utf8') !== '',
  )
  expect(await addresses()).toEqual([])
  await useToken('dns', 'service "db" { policy = "read" } node "n2" { policy = "read" }')
  expect(await addresses()).toEqual(['10.0.0.2'])
})

test('a registration says when its token no longer suffices', async () => {
  onTestFailed(() => console.log(agent.output))
  const rules = (policy: string) => ({ Name: 'web', Rules: `service "web" { policy = "${policy}" }` })
  const { ID } = JSON.parse(await write('/v1/acl/policy', rules('write'))) as { readonly ID: string }
  const { SecretID: token } = JSON.parse(await write('/v1/acl/token', { Policies: [{ ID }] })) as {
    readonly SecretID: string
  }
  const web = new ApiClient({ address: `${agent.host}:8500`, token })
  const body = JSON.stringify({ Name: 'web', Check: { CheckID: 'web', TTL: '1h' } })
  expect(await web.request('PUT', '/v1/agent/service/register', { body })).toMatchObject({ status: 200 })
  await write(`/v1/acl/policy/${ID}`, rules('read'))
  // The agent's own token may report a new result, but not bring back a check that the catalog has lost.
  const { body: self } = await admin.request('GET', '/v1/agent/self')
  const { Config } = JSON.parse(self.toString()) as { readonly Config: { readonly NodeName: string } }
  await write('/v1/catalog/deregister', { Node: Config.NodeName, CheckID: 'web' })
  expect(await admin.request('PUT', '/v1/agent/check/pass/web')).toMatchObject({ status: 200 })
  const shown = await eventually('the catalog has refused it', async () => {
    const { body: checks } = await admin.request('GET', '/v1/agent/checks')
    const { web: check } = JSON.parse(checks.toString()) as { web: { Status: string; SyncError?: string } }
    return check.SyncError !== undefined && check
  })
  expect(shown).toMatchObject({
    Status: 'passing',
    SyncError: expect.stringContaining(`lacks permission 'service:write' on "web"`),
  })

  const login = { ServiceIdentities: [{ ServiceName: 'web' }], ExpirationTTL: '1h' }
  const { SecretID } = JSON.parse(await write('/v1/acl/token', login)) as { readonly SecretID: string }
  const renewed = new ApiClient({ address: `${agent.host}:8500`, token: SecretID })
  expect(await renewed.request('PUT', '/v1/agent/check/pass/web')).toMatchObject({ status: 200 })
  await eventually('the token of the heartbeat has brought the check back', async () =>
    (await admin.request('GET', '/v1/health/checks/web')).body.includes('"passing"'),
  )
})
