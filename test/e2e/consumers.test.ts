/** Who reads a service or key: programs use a client agent, and an operator asks a server. */
import { Resolver } from 'node:dns/promises'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { runWith } from '../cli/fake-environment.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-consumers-'))
const management = '11111111-2222-4333-8444-555555555555'
const acl = (tokens: string): string =>
  `-hcl=acl { enabled = true default_policy = "deny" tokens { ${tokens} } }`
const server = new AgentProcess(`${net}.1`, 'server', [
  '-dev',
  acl(`initial_management = "${management}" agent = "${management}"`),
])
const host = new AgentProcess(`${net}.2`, 'host', [
  `-data-dir=${folder}`,
  `-retry-join=${server.host}`,
  acl(`agent = "${management}" dns = "${management}"`),
])
const operator = new Client({ address: `${server.host}:8500`, token: management })
const { catalog } = operator

function send(agent: AgentProcess, target: string, token: string, init: RequestInit = {}): Promise<Response> {
  const headers = { 'X-Consul-Token': token, ...(init.headers as object) }
  return fetch(`http://${agent.host}:8500${target}`, { ...init, headers })
}

/** Reads the stream until `signal` aborts. `fetch` closes a response that nobody reads when it is garbage collected. */
async function follow(target: string, token: string, signal: AbortSignal): Promise<void> {
  const response = await send(host, target, token, { signal })
  response.text().catch(() => {})
}

async function newToken(Rules: string): Promise<{ AccessorID: string; SecretID: string }> {
  const put = async (target: string, body: object) =>
    (await send(server, target, management, { method: 'PUT', body: JSON.stringify(body) })).json()
  const Name = crypto.randomUUID()
  await put('/v1/acl/policy', { Name, Rules })
  return (await put('/v1/acl/token', { Policies: [{ Name }] })) as { AccessorID: string; SecretID: string }
}

const readAll = ['service', 'node', 'key'].map((each) => `${each}_prefix "" { policy = "read" }`).join('\n')
const dns = new Resolver()
dns.setServers([`${host.host}:8600`])

beforeAll(async () => {
  await server.start()
  await host.start()
  await eventually('the host reads', async () => (await send(host, '/v1/kv/a', management)).status === 404)
  await catalog.register({ Node: 'db-1', Address: '127.0.0.9', Service: { Service: 'db' } })
})

afterAll(async () => {
  await Promise.all([server.kill(), host.kill()])
  rmSync(folder, { recursive: true, force: true })
})

test('readers of a service appear with their way and token, but observers and denied callers do not', async () => {
  const [app, page] = [await newToken(readAll), await newToken(readAll)]
  const stream = new AbortController()
  onTestFinished(() => stream.abort())
  await operator.query.create({ Name: 'nearest', Service: { Service: 'db' } })
  await send(host, '/v1/health/service/DB?cached', app.SecretID)
  await send(host, '/v1/query/nearest/execute', app.SecretID)
  await follow('/v1/watch/service/db', app.SecretID, stream.signal)
  await send(host, '/v1/health/service/db', page.SecretID, { headers: { 'X-Proconsul-Observer': 'true' } })
  await send(host, '/v1/health/service/db', crypto.randomUUID())
  await dns.resolve4('db.service.consul')
  await dns.resolve4('nearest.query.consul')

  const { consumers, isIncomplete } = await catalog.consumers('db')
  expect(isIncomplete).toBe(false)
  const ways = consumers.map(({ Node, Via, Query = '-', Watching }) => `${Node} ${Via} ${Query} ${Watching}`)
  expect(ways.toSorted()).toEqual([
    'host dns - false',
    'host dns nearest false',
    'host http - false',
    'host http nearest false',
    'host stream - true',
  ])
  for (const { Via, Address, AccessorID } of consumers) {
    expect(Address).toMatch(/^127\./)
    expect(AccessorID === app.AccessorID).toBe(Via !== 'dns')
  }
  const limited = await send(host, '/v1/catalog/consumers/db?filter=Query+!=+""', app.SecretID)
  expect(await limited.json()).toMatchObject([{ Query: '<hidden>' }, { Query: '<hidden>' }])
  stream.abort()
  await eventually('the stream has ended', async () =>
    (await catalog.consumers('db')).consumers.some(({ Via, Watching }) => Via === 'stream' && !Watching),
  )
})

test('the list needs the permission for the service or key, and for the nodes', async () => {
  await send(host, '/v1/health/service/db', management)
  const { SecretID } = await newToken('service "db" { policy = "read" }')
  const withoutNodes = await send(host, '/v1/catalog/consumers/db', SecretID)
  expect(await withoutNodes.json()).toEqual([])
  expect(withoutNodes.headers.get('x-consul-results-filtered-by-acls')).toBe('true')
  const round = `/v1/internal/consumers/${crypto.randomUUID()}`
  for (const target of [
    '/v1/catalog/consumers/web',
    '/v1/catalog/key-consumers/a',
    `${round}?topic=key&name=a`,
  ])
    expect((await send(host, target, SecretID)).status).toBe(403)
  const forged = await send(host, round, SecretID, { method: 'PUT', body: '{"node":"host","rows":[]}' })
  expect(forged.status).toBe(403)
})

test('readers of a key show whether they have its current version', async () => {
  const watches = new AbortController()
  onTestFinished(() => watches.abort())
  const { signal } = watches
  await operator.kv.set('shop/colour', 'red')
  await send(host, '/v1/kv/shop/colour', management)
  await send(host, '/v1/kv/sh?keys', management)
  await follow('/v1/watch/kv/shop/colour', management, signal)
  await operator.kv.set('shop/colour', 'blue')
  const index = (await send(host, '/v1/kv/shop/?recurse', management)).headers.get('x-consul-index')
  send(host, `/v1/kv/shop/?recurse&index=${index}`, management, { signal }).catch(() => {})

  const consumers = await eventually('both watch the new version', async () => {
    const all = (await catalog.keyConsumers('shop/colour')).consumers
    return all.filter(({ Watching, UpToDate }) => Watching && UpToDate).length === 2 && all
  })
  expect(consumers).toHaveLength(3)
  expect(consumers).toContainEqual(expect.objectContaining({ Prefix: 'shop/', Index: Number(index) }))
  const environment = { CONSUL_HTTP_ADDR: `${host.host}:8500`, CONSUL_HTTP_TOKEN: management }
  const argv = ['catalog', 'consumers', '-key=shop/colour', '-filter=UpToDate == false']
  expect((await runWith(argv, { environment })).stdout).toMatch(
    /^Node .*\nhost +127\S+ +http .* \(outdated\) .*\n$/,
  )
})

test('a reader of a prefix is no consumer of the keys that its token may not read', async () => {
  const { SecretID, AccessorID } = await newToken('key "mixed/open" { policy = "read" }')
  for (const key of ['mixed/open', 'mixed/secret']) await operator.kv.set(key, 'x')
  await send(host, '/v1/kv/mixed/?recurse', SecretID)
  expect((await catalog.keyConsumers('mixed/open')).consumers).toMatchObject([{ AccessorID }])
  expect((await catalog.keyConsumers('mixed/secret')).consumers).toEqual([])
})

test('a reader whose version a restore has undone is outdated until it reads again', async () => {
  await operator.kv.set('undone', 'old')
  const body = await (await send(server, '/v1/snapshot', management)).arrayBuffer()
  await operator.kv.set('undone', 'new')
  await send(server, '/v1/kv/undone', management)
  expect((await send(server, '/v1/snapshot', management, { method: 'PUT', body })).status).toBe(200)
  expect((await catalog.keyConsumers('undone')).consumers).toMatchObject([{ UpToDate: false }])
  await send(server, '/v1/kv/undone', management)
  expect((await catalog.keyConsumers('undone')).consumers).toMatchObject([{ UpToDate: true }])
})

test('names without instances are listed until they are registered', async () => {
  await send(host, '/v1/catalog/service/tpyo', management)
  await dns.resolve4('v1.late.service.consul').catch(() => {})
  const missing = async () => (await catalog.missingServices()).consumers.map(({ Service }) => Service)
  expect(await missing()).toEqual(['late', 'tpyo'])
  await catalog.register({ Node: 'db-1', Address: '127.0.0.9', Service: { Service: 'late' } })
  expect(await missing()).toEqual(['tpyo'])
})

test('the answer says when a host is silent', async () => {
  await catalog.register({
    Node: 'host',
    Address: host.host,
    SkipNodeUpdate: true,
    Service: { Service: 'app' },
  })
  await host.kill()
  const withoutNodes = await newToken(readAll.replace('node_prefix ""', 'node "server"'))
  const missingOf = async (service: string, token = management) =>
    (await send(server, `/v1/catalog/key-consumers/a?nodes-of=${service}`, token)).headers.get(
      'x-proconsul-nodes-missing',
    )
  const [list, ...missing] = await Promise.all([
    catalog.consumers('db'),
    missingOf('app'),
    missingOf('db'),
    missingOf('app', withoutNodes.SecretID),
  ])
  expect(list).toEqual({ consumers: [], isIncomplete: true, agentsUnreached: 1 })
  expect(missing).toEqual(['host', '', ''])
})
