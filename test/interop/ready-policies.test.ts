/** The policies that `docs/access-control.md` offers: the programs that they are for need nothing else. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const page = readFileSync(join(import.meta.dirname, '../../docs/access-control.md'), 'utf8')
const policies = new Map(
  Array.from(
    page.matchAll(/policy create -name=(\w+) -rules=- <<'END'\n([^]*?)^END$/gm),
    ([, name, rules]) => [name as string, rules as string],
  ),
)
const management = '11111111-2222-3333-4444-555555555555'
const acl = `enabled = true trial = true default_policy = "deny" tokens { initial_management = "${management}" }`
const agent = new AgentProcess(`${net}.1`, 's1', ['-dev', `-hcl=acl { ${acl} }`])
const folder = new Folder()
const running: Program[] = []
const headers = { 'x-consul-token': management }

interface Token {
  readonly AccessorID: string
  readonly SecretID: string
}

async function change<T>(path: string, body: object): Promise<T> {
  const reply = await agent.api.request('PUT', path, { headers, body: JSON.stringify(body) })
  expect(reply.status, reply.body.toString()).toBe(200)
  return JSON.parse(reply.body.toString()) as T
}

async function tokenWith(policy: string): Promise<Token> {
  await change('/v1/acl/policy', { Name: policy, Rules: policies.get(policy) })
  return change('/v1/acl/token', { Policies: [{ Name: policy }] })
}

/** What trial mode allowed the token although its policy does not. */
async function denials({ AccessorID }: Token): Promise<string[]> {
  const found = await agent.api.request('GET', '/v1/internal/acl/denials', { headers })
  const rows = JSON.parse(found.body.toString()) as Record<string, string>[]
  return rows
    .filter((row) => row['AccessorID'] === AccessorID)
    .map(({ Resource, Access, Segment }) => `${Resource}:${Access} ${Segment}`)
}

/** The suggestion names everything that it used. */
async function uses({ AccessorID }: Token): Promise<string> {
  const found = await agent.api.request('GET', `/v1/internal/acl/suggest/${AccessorID}`, { headers })
  return (JSON.parse(found.body.toString()) as { Rules: string }).Rules
}

async function ask<T>(url: string, method = 'GET', body?: object, token = ''): Promise<T> {
  const reply = await fetch(url, {
    method,
    headers: { 'X-Vault-Token': token },
    ...(body && { body: JSON.stringify(body) }),
  })
  const text = await reply.text()
  if (!reply.ok) throw new Error(`${method} ${url}: ${reply.status} ${text}`)
  return (text.startsWith('{') || text.startsWith('[') ? JSON.parse(text) : text) as T
}

function start(name: string, args: readonly string[]): Program {
  const program = new Program(name, args)
  running.push(program)
  return program
}

beforeAll(async () => {
  await agent.start()
  await eventually('there are tokens', async () => {
    return (await agent.api.request('GET', '/v1/acl/tokens', { headers })).status === 200
  })
})
afterAll(async () => {
  await Promise.all(running.map((program) => program.stop()))
  await agent.kill()
  folder.remove()
})

test('the policy for Vault', async () => {
  const token = await tokenWith('vault')
  const registry = `address = "${agent.host}:8500" token = "${token.SecretID}"`
  const vault = `http://${net}.2:8200`
  const config = `
    storage "consul" { ${registry} }
    service_registration "consul" { ${registry} }
    listener "tcp" { address = "${net}.2:8200" cluster_address = "${net}.2:8201" tls_disable = true }
    api_addr = "${vault}"
    cluster_addr = "https://${net}.2:8201"
    disable_mlock = true`
  const program = start('vault', ['server', `-config=${folder.write('vault.hcl', config)}`])
  onTestFailed(() => console.log(program.output, agent.output))
  await program.ready(() => ask(`${vault}/v1/sys/init`))
  const shares = { secret_shares: 1, secret_threshold: 1 }
  const made = await ask<{ keys: string[]; root_token: string }>(`${vault}/v1/sys/init`, 'PUT', shares)
  await ask(`${vault}/v1/sys/unseal`, 'PUT', { key: made.keys[0] })
  await eventually(
    'it is active',
    async () => (await ask<{ is_self: boolean }>(`${vault}/v1/sys/leader`)).is_self,
  )
  await ask(`${vault}/v1/sys/mounts/kv`, 'POST', { type: 'kv' }, made.root_token)
  await ask(`${vault}/v1/kv/a`, 'POST', { a: 1 }, made.root_token)
  await eventually('it is registered', async () => {
    return (await agent.get<unknown[]>('/v1/health/service/vault?passing&tag=active')).length === 1
  })
  expect(await uses(token)).toContain('vault')
  expect(await denials(token)).toEqual([])
})

test('the policy for Nomad', async () => {
  const token = await tokenWith('nomad')
  const config = `
    bind_addr = "${net}.3"
    data_dir  = "${join(folder.path, 'nomad')}"
    disable_update_check = true
    advertise { http = "${net}.3" rpc = "${net}.3" serf = "${net}.3" }
    consul { address = "${agent.host}:8500" token = "${token.SecretID}" }
    client {
      network_interface = "lo"
      # These ask the clouds for the machine that they run on.
      options { "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce" }
    }`
  const program = start('nomad', ['agent', '-dev', `-config=${folder.write('nomad.hcl', config)}`])
  onTestFailed(() => console.log(program.output, agent.output))
  await program.ready(async () => {
    const nodes = await ask<{ Status: string }[]>(`http://${net}.3:4646/v1/nodes`)
    return nodes.some(({ Status }) => Status === 'ready')
  })
  await eventually('servers and clients are registered', async () => {
    const services = await agent.get<object>('/v1/catalog/services')
    return 'nomad' in services && 'nomad-client' in services
  })
  expect(await uses(token)).toContain('nomad')
  expect(await denials(token)).toEqual([])
})

test('the policies for Prometheus and Traefik', async () => {
  const web = createServer((_, response) => response.end('hello'))
  await new Promise<void>((resolve) => web.listen(80, `${net}.4`, resolve))
  await agent.put('/v1/agent/service/register', {
    Name: 'shop',
    Address: `${net}.4`,
    Port: 80,
    Tags: ['traefik.enable=true', 'traefik.http.routers.shop.rule=Path(`/`)'],
    Check: { TTL: '1h', Status: 'passing' },
  })
  await agent.put('/v1/kv/traefik/http/routers/key/rule', 'Path(`/key`)')
  await agent.put('/v1/kv/traefik/http/routers/key/service', 'key')
  await agent.put('/v1/kv/traefik/http/services/key/loadBalancer/servers/0/url', `http://${net}.4`)

  const prometheusToken = await tokenWith('prometheus')
  const scraping = `
scrape_configs:
  - job_name: registry
    metrics_path: /v1/agent/metrics
    scrape_interval: 1s
    params: { format: [prometheus] }
    bearer_token: ${prometheusToken.SecretID}
    static_configs: [{ targets: ["${agent.host}:8500"] }]
  - job_name: services
    consul_sd_configs: [{ server: "${agent.host}:8500", token: ${prometheusToken.SecretID}, refresh_interval: 1s }]
`
  const prometheus = start('prometheus', [
    `--config.file=${folder.write('prometheus.yml', scraping)}`,
    `--web.listen-address=${net}.5:9090`,
    `--storage.tsdb.path=${join(folder.path, 'prometheus')}`,
  ])
  const traefikToken = await tokenWith('traefik')
  const endpoint = `address: "${agent.host}:8500", token: "${traefikToken.SecretID}"`
  const routing = `
entryPoints: { web: { address: "${net}.6:8080" } }
global: { checkNewVersion: false, sendAnonymousUsage: false }
providers:
  consulCatalog: { exposedByDefault: false, endpoint: { ${endpoint} } }
  consul: { rootKey: traefik, endpoints: ["${agent.host}:8500"], token: "${traefikToken.SecretID}" }
`
  const traefik = start('traefik', [`--configFile=${folder.write('traefik.yml', routing)}`])
  onTestFailed(() => console.log(prometheus.output, traefik.output, agent.output))
  await prometheus.ready(async () => {
    const { data } = await ask<{ data: { activeTargets: { labels: object }[] } }>(
      `http://${net}.5:9090/api/v1/targets?state=active`,
    )
    return data.activeTargets.length > 2
  })
  for (const path of ['', 'key'])
    await traefik.ready(async () => (await ask(`http://${net}.6:8080/${path}`)) === 'hello')
  web.close()
  // Both list all services, so the suggestion covers later ones too.
  for (const token of [prometheusToken, traefikToken])
    expect(await uses(token)).toContain('service_prefix "" {\n  policy = "read"')
  expect([...(await denials(prometheusToken)), ...(await denials(traefikToken))]).toEqual([])
})

test('the policy for agents, and a token with the identity of a service', async () => {
  const token = await tokenWith('agents')
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500`, CONSUL_HTTP_TOKEN: management }
  const set = await run(['acl', 'set-agent-token', 'agent', token.SecretID], environment)
  expect(set).toMatchObject({ code: 0 })
  const shop = await change<Token>('/v1/acl/token', { ServiceIdentities: [{ ServiceName: 'self-made' }] })
  const body = JSON.stringify({ Name: 'self-made', Port: 1, Check: { TTL: '1h' } })
  const asShop = { headers: { 'x-consul-token': shop.SecretID } }
  await agent.api.request('PUT', '/v1/agent/service/register', { ...asShop, body })
  await agent.api.request('PUT', '/v1/agent/check/pass/service:self-made', asShop)
  const instances = (): Promise<unknown[]> => agent.get('/v1/health/service/self-made?passing')
  await eventually('it is healthy', async () => (await instances()).length === 1)
  await agent.api.request('GET', '/v1/health/service/shop', asShop)
  await agent.api.request('PUT', '/v1/agent/service/deregister/self-made', asShop)
  await eventually('it is gone', async () => (await instances()).length === 0)
  expect(await denials(shop)).toEqual([])
  expect(await denials(token)).toEqual([])
})
