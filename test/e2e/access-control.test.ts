/** `docs/access-control.md`, step by step: access control comes into a running cluster, and no program fails meanwhile. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-access-'))
const settings = join(folder, 'acl.hcl')
const configure = (text: string): void => writeFileSync(settings, text)
configure('')
const flags = [`-config-file=${settings}`]
const cluster = TestCluster.withDefaultTiming(net, flags)
const client = cluster.client(4, 'web-1', flags)
const agents = [...cluster.servers, client]

beforeAll(async () => {
  await cluster.start(client)
})
afterAll(async () => {
  await cluster.stop()
  rmSync(folder, { recursive: true })
})

/** One by one, the servers first, each when the others are well. */
async function restartAll(): Promise<void> {
  for (const agent of agents) {
    await agent.kill('SIGTERM')
    await agent.start()
    await eventually(`${agent.name} reaches a leader`, async () => {
      const { status, body } = await agent.api.request('GET', '/v1/status/leader')
      return status === 200 && body.toString() !== '""'
    })
  }
}

let management = ''
/** The last word of a line of the output, such as the secret. */
const field = (stdout: string, name: string): string =>
  new RegExp(`^${name}: +(.*)$`, 'm').exec(stdout)?.[1] ?? ''

async function proconsul(line: string, ...more: string[]): Promise<string> {
  const environment = { CONSUL_HTTP_ADDR: `${client.host}:8500`, CONSUL_HTTP_TOKEN: management }
  const { code, stdout, stderr } = await run([...line.split(' '), ...more], environment)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

const statusOf = async (agent: AgentProcess, token: string, method: string, path: string): Promise<number> =>
  (await new ApiClient({ address: `${agent.host}:8500`, token }).request(method, path)).status

test('trial mode, the first token, tokens for agents and programs, then enforcement', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await client.put('/v1/kv/shop/colour', 'green')

  configure('acl { enabled = true trial = true default_policy = "deny" }')
  await restartAll()
  expect(await statusOf(client, '', 'GET', '/v1/kv/shop/colour')).toBe(200)
  for (const path of ['/v1/acl/tokens', '/v1/snapshot', '/v1/operator/keyring']) {
    expect(await statusOf(client, '', 'GET', path)).toBe(403)
  }

  management = field(await proconsul('acl bootstrap'), 'SecretID')
  for (const { name, host } of agents) {
    const token = await proconsul(`acl token create -node-identity=${name}:dc1`)
    await proconsul(`acl set-agent-token -http-addr=${host}:8500 agent ${field(token, 'SecretID')}`)
  }
  await proconsul('acl token update -accessor-id=anonymous -append-templated-policy=builtin/dns')
  const shop = await proconsul('acl token create -service-identity=shop')
  const [accessor, secret] = [field(shop, 'AccessorID'), field(shop, 'SecretID')]

  const asShop = new ApiClient({ address: `${client.host}:8500`, token: secret })
  const body = JSON.stringify({ Name: 'shop', Port: 80 })
  expect(await asShop.request('PUT', '/v1/agent/service/register', { body })).toMatchObject({ status: 200 })
  expect(await statusOf(client, secret, 'GET', '/v1/kv/shop/colour')).toBe(200)
  // A server that had no leader for a moment may have passed the request on, and counted it too.
  expect(await proconsul('acl denials')).toMatch(
    new RegExp(` ${accessor.slice(0, 8)} .* allowed \\(trial\\) +key:read "shop/colour"$`, 'm'),
  )
  const rules = await proconsul(`acl suggest -accessor-id=${accessor}`)
  expect(rules).toContain('key "shop/colour" {\n  policy = "read"\n}')
  await proconsul('acl policy create -name=shop', `-rules=${rules}`)
  await proconsul(`acl token update -accessor-id=${accessor} -append-policy-name=shop`)

  configure('acl { enabled = true default_policy = "deny" }')
  await restartAll()
  expect(await statusOf(client, secret, 'GET', '/v1/kv/shop/colour')).toBe(200)
  expect(await statusOf(client, secret, 'PUT', '/v1/kv/shop/colour')).toBe(403)
  expect(await statusOf(client, '', 'GET', '/v1/kv/shop/colour')).toBe(403)
  expect(await proconsul(`acl explain -token=${secret} -resource=key:shop/colour -access=write`)).toContain(
    'denied',
  )
  // The tokens of the agents were kept: they go on registering themselves and what runs there.
  await eventually('the service and all agents are healthy', async () => {
    const found = await client.api.request('GET', '/v1/health/service/shop?passing')
    const nodes = JSON.parse(
      (await client.api.request('GET', '/v1/catalog/nodes')).body.toString(),
    ) as unknown[]
    return (JSON.parse(found.body.toString()) as unknown[]).length === 1 && nodes.length === 4
  })
  await asShop.request('PUT', '/v1/agent/service/deregister/shop')
  await eventually('it is gone', async () => {
    const found = await client.api.request('GET', '/v1/catalog/service/shop')
    return found.body.toString() === '[]'
  })
})

test('a new first token, if all are lost', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const bootstrap = (): ReturnType<typeof run> => run(['acl', 'bootstrap', `-http-addr=${client.host}:8500`])
  const { code, stderr } = await bootstrap()
  expect(code).toBe(1)
  const index = /\(reset index: (\d+)\)/.exec(stderr)?.[1] ?? ''
  // On every server, because any of them may lead by then.
  const files = [1, 2, 3].map((number) => join(cluster.dataDir(number), 'acl-bootstrap-reset'))
  for (const file of files) writeFileSync(file, `${index}\n`)
  const renewed = field((await bootstrap()).stdout, 'SecretID')
  expect(await statusOf(client, renewed, 'GET', '/v1/acl/tokens')).toBe(200)
  expect(files.filter((file) => existsSync(file))).toHaveLength(2)
  expect((await bootstrap()).stderr).toContain('no longer allowed')
})
