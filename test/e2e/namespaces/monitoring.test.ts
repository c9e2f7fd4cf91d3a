/** One server with ACLs, and one host with the same service in three namespaces. The tests build on each other. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, proconsul } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { becomes, create, dig, send, serving, web } from './world.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-monitoring-'))
const acl = (tokens: string) =>
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { default = "root", ${tokens} } }`
const agentToken = '22222222-2222-4222-8222-222222222222'
const server = new AgentProcess(`${net}.1`, 's', [
  '-server',
  '-bootstrap-expect=1',
  `-data-dir=${folder}/s`,
  acl('initial_management = "root"'),
  '-hcl=telemetry { catalog_metrics = true, prometheus_retention_time = "1m" }',
  '-hcl=watches = [{ type = "health_changes", for = "0s", args = ["cat"] }]',
])
const host = new AgentProcess(`${net}.2`, 'h', [
  `-retry-join=${server.host}`,
  `-data-dir=${folder}/h`,
  acl(`agent = "${agentToken}"`),
  '-hcl=performance { rpc_hold_timeout = "1s" }',
])
const names = ['default', 'dev', 'prod']
const ip = '10.0.0.1'
const get = async (path: string, headers = {}) => (await send(server, `GET ${path}`, undefined, headers)).json
const register = (name: string) => host.put(`/ns/${name}/v1/agent/service/register`, web(ip))
const run = (...args: string[]) => promisify(execFile)(proconsul, [...args, `-http-addr=${host.host}:8500`])
const drain = (name: string, more = {}) =>
  server.put(`/ns/${name}/v1/catalog/override`, { Node: 'h', Maintenance: `repairs in ${name}`, ...more })
const lift = (name: string) => send(server, `DELETE /ns/${name}/v1/catalog/override?node=h`)

async function tokenFor(Name: string, Rules: string, SecretID?: string) {
  await server.put('/v1/acl/policy', { Name, Rules })
  const { json } = await send(server, 'PUT /v1/acl/token', { SecretID, Policies: [{ Name }] })
  return { 'X-Consul-Token': json.SecretID }
}

beforeAll(async () => {
  await server.start()
  await create(server, 'dev', 'prod')
  await tokenFor('agent', 'node "h" { policy = "write" } service_prefix "" { policy = "read" }', agentToken)
  await host.start()
  for (const name of names) await eventually('web is registered', () => register(name).then(() => true))
  await becomes(() => serving(server, names), [ip, ip, ip])
})
beforeEach(() => onTestFailed(() => console.log(server.output.slice(-2_000), host.output.slice(-2_000))))
afterAll(async () => {
  await Promise.all([server.kill(), host.kill()])
  rmSync(folder, { recursive: true })
})

test('each namespace has its own consumers and graph', async () => {
  await host.get('/ns/dev/v1/health/service/web')
  await dig(host, 'web.service.prod.ns.consul')
  const ways = names.map(async (name) => {
    const { json, header } = await send(server, `GET /ns/${name}/v1/catalog/consumers/web?filter=Node==h`)
    expect(header('x-proconsul-incomplete')).toBe('false')
    return json.map(({ Via }: { Via: string }) => Via).join()
  })
  expect(await Promise.all(ways)).toEqual(['', 'http', 'dns'])
  await host.get('/ns/dev/v1/health/service/billing')
  expect(JSON.stringify(await get('/ns/dev/v1/internal/ui/graph'))).toContain('billing')
  expect(JSON.stringify(await get('/v1/internal/ui/graph'))).not.toContain('billing')
})

test('info, usage and debug cover all namespaces', async () => {
  const { Stats } = (await send(host, 'GET /v1/agent/self')).json
  expect(Stats).toMatchObject({ agent: { services: '3', checks: '3' }, 'cache/prod': { services: '1' } })
  expect((await get('/v1/operator/usage')).Usage.dc1).toMatchObject({
    Nodes: 2,
    Services: 4,
    ServiceInstances: 4,
  })
  await run('debug', '-duration=1ms', '-capture=agent', '-archive=false', `-output=${folder}/debug`)
  expect(JSON.parse(readFileSync(`${folder}/debug/namespaces.json`, 'utf8'))).toHaveLength(3)
})

test('an outage in prod shows from default, and in the alerts and the history of prod alone', async () => {
  const { index } = await send(server, 'GET /ns/prod/v1/internal/ui/alerts')
  const waiting = get(`/ns/prod/v1/internal/ui/alerts?index=${index}`)
  await send(host, 'PUT /ns/prod/v1/agent/check/fail/service:web')
  expect(await waiting).toMatchObject({ Total: 1, Alerts: [{ Name: 'web' }] })
  expect(await get('/v1/internal/ui/alerts')).toMatchObject({ Total: 0 })
  expect(await get('/ns/dev/v1/internal/ui/namespaces')).toMatchObject([
    { Name: 'default', Services: 2, FailingServices: 0, OpenAlerts: 0 },
    { Name: 'dev', Failing: [] },
    { Name: 'prod', DownServices: 1, Failing: [{ Name: 'web', State: 'down' }], OpenAlerts: 1 },
  ])
  expect((await run('health', 'services')).stderr).toBe(
    'Namespace prod has 1 failing service (web is down); see -namespace=prod\n',
  )
  expect(await get('/ns/prod/v1/health/history?filter=To==critical')).toHaveLength(1)
  expect(await get('/ns/dev/v1/health/history?filter=To==critical')).toEqual([])
})

test('the summary and the metrics show a token only what it may read in each namespace', async () => {
  const rules = (name: string, nodes: string) =>
    `agent_prefix "" { policy = "read" } namespace "${name}" { ${nodes} { policy = "read" } service "web" { policy = "read" } }`
  const dev = await tokenFor('dev', rules('dev', 'node_prefix ""'))
  expect(await get('/v1/internal/ui/namespaces', dev)).toEqual([
    { Name: 'dev', Services: 1, FailingServices: 0, DownServices: 0, Failing: [], FailingNodes: 0 },
  ])
  expect(
    await get('/v1/internal/ui/namespaces', await tokenFor('one', rules('prod', 'node "h"'))),
  ).toMatchObject([{ Name: 'prod', Failing: [{ Name: 'web', State: 'down' }] }])
  const states = async (headers = {}) =>
    (await send(server, 'GET /v1/agent/metrics?format=prometheus', undefined, headers)).text.match(
      /(?<=^consul_service_state\{service_name="web",).*(?=\})/gm,
    )
  expect(await states()).toEqual([
    'state="passing"',
    'state="passing",namespace="dev"',
    'state="down",namespace="prod"',
  ])
  expect(await states(dev)).toEqual(['state="passing",namespace="dev"'])
  await send(host, 'PUT /ns/prod/v1/agent/check/pass/service:web')
  await becomes(() => serving(server, names), [ip, ip, ip])
})

test('a drain in default holds everywhere at once, and is independent of one in dev', async () => {
  await drain('dev')
  expect(await serving(server, names)).toEqual([ip, '', ip])
  await drain('default')
  expect(await serving(server, names)).toEqual(['', '', ''])
  expect((await run('services', 'override', '-namespace=prod')).stdout).toMatch(
    /whole host.*repairs in default/,
  )
  await lift('default')
  expect(await serving(server, names)).toEqual([ip, '', ip])
  await drain('default')
  await lift('dev')
  expect(await lift('dev')).toMatchObject({ status: 400, text: expect.stringContaining('whole host') })
  expect(await serving(server, names)).toEqual(['', '', ''])
  await drain('default', { TTL: '1s' })
  await becomes(() => serving(server, names), [ip, ip, ip])
  expect(await get('/ns/dev/v1/catalog/overrides')).toEqual([])
})

test('every namespace shows the silence of a host, and wakes its readers, but cannot remove it', async () => {
  const list = 'GET /ns/dev/v1/health/silences'
  const index = (await send(server, list)).header('x-consul-index')
  const waiting = send(server, `${list}?index=${index}&wait=10m`)
  await server.put('/v1/health/silence', { Node: 'elsewhere', Reason: 'not in dev', TTL: '1h' })
  await server.put('/v1/health/silence', { Node: 'h', Reason: 'kernel', TTL: '1h' })
  expect((await send(server, list)).json).toMatchObject([{ Node: 'h', Reason: 'kernel', IsOfHost: true }])
  await waiting
  expect((await run('notifications', 'silence', '-namespace=prod')).stdout).toMatch(/whole host.*kernel/)
  expect((await send(server, 'DELETE /ns/dev/v1/health/silence?node=h')).status).toBe(400)
  for (const node of ['h', 'elsewhere']) await send(server, `DELETE /v1/health/silence?node=${node}`)
  expect((await send(server, list)).json).toEqual([])
})

test('ending the drain of a host names the namespace that still drains it', async () => {
  await Promise.all([drain('default'), drain('dev')])
  const { stderr } = await run('maint', '-node=h', '-disable')
  await lift('dev')
  expect(stderr).toMatch(/^"h" is still drained in namespace dev: repairs in dev.*\n$/)
})

test('the drain and the silence of an external node stay in default, even if a copy has its ID', async () => {
  const node = { Node: 'rds', ID: '22222222-2222-4222-8222-222222222222', Address: '10.9.0.1' }
  for (const name of names) await server.put(`/ns/${name}/v1/catalog/register`, node)
  await server.put('/v1/catalog/override', { Node: 'rds', Maintenance: 'repairs' })
  expect(await get('/v1/health/node/rds')).toMatchObject([{ Status: 'critical' }])
  expect(await get('/ns/prod/v1/health/node/rds')).toEqual([])
  await server.put('/v1/health/silence', { Node: 'rds', Reason: 'repairs', TTL: '1h' })
  expect(await get('/ns/prod/v1/health/silences')).toEqual([])
  await send(server, 'DELETE /v1/health/silence?node=rds')
})

test('a drain covers namespaces that the host joins later, survives a restore, and holds without servers', async () => {
  await drain('default')
  await create(server, 'beta', 'late')
  await register('beta')
  await becomes(async () => (await get('/ns/beta/v1/health/service/web')).length, 1)
  expect(await get('/ns/beta/v1/health/history?service=web&filter=Status==passing')).toEqual([])
  const { bytes } = await send(server, 'GET /v1/snapshot')
  await lift('default')
  expect(await send(server, 'PUT /v1/snapshot', bytes)).toMatchObject({ status: 200 })
  expect(await serving(server, ['dev', 'beta'])).toEqual(['', ''])

  const cached = async (name: string) =>
    (await send(host, `GET /ns/${name}/v1/health/service/web?stale`)).text
  const isDrained = (name: string) =>
    becomes(() => cached(name), expect.stringContaining('repairs in default'))
  for (const name of ['default', 'beta']) await isDrained(name)
  await server.put('/ns/late/v1/catalog/register', {
    Node: 'other',
    Address: ip,
    Service: { Service: 'web' },
  })
  for (const name of ['beta', 'late']) await dig(host, `web.service.${name}.ns.consul`)
  await server.kill()
  await register('late')
  for (const name of ['beta', 'late']) await isDrained(name)
})
