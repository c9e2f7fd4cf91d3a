/** Programs on one host share their questions to the servers, and nobody can tell from the answers. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-shared-reads-'))
const management = '11111111-2222-4333-8444-555555555555'
const acl = (tokens: string): string =>
  `-hcl=acl { enabled = true default_policy = "deny" tokens { ${tokens} } }`
const telemetry = '-hcl=telemetry { prometheus_retention_time = "1h" disable_hostname = true }'
const server = new AgentProcess(`${net}.1`, 'server', [
  '-dev',
  telemetry,
  acl(`initial_management = "${management}"`),
])
const client = new AgentProcess(`${net}.2`, 'client', [
  `-data-dir=${folder}`,
  `-retry-join=${server.host}`,
  telemetry,
  acl(`agent = "${management}"`),
])

function send({ host }: AgentProcess, target: string, token = management, init: RequestInit = {}) {
  return fetch(`http://${host}:8500${target}`, { ...init, headers: { 'X-Consul-Token': token } })
}

async function put<T>(target: string, body: string | Buffer): Promise<T> {
  const response = await send(server, target, management, { method: 'PUT', body })
  const text = await response.text()
  expect(response.status, text).toBe(200)
  return JSON.parse(text || 'null') as T
}

async function read(
  target: string,
  token = management,
): Promise<{ status: number; text: string; index: string }> {
  const response = await send(client, target, token)
  const index = response.headers.get('x-consul-index') ?? ''
  return { status: response.status, text: await response.text(), index }
}

/** A gauge, or the total of a counter. */
async function metric(agent: AgentProcess, name: string): Promise<number> {
  const text = await (await send(agent, '/v1/agent/metrics?format=prometheus')).text()
  expect(text).toContain('# TYPE')
  return Number(new RegExp(`^consul_${name}(?:_total)? (\\S+)`, 'm').exec(text)?.[1] ?? 0)
}

beforeAll(async () => {
  await server.start()
  await client.start()
  await eventually('the client agent reads', async () => (await read('/v1/kv/a')).status === 404)
})

afterAll(async () => {
  await Promise.all([server.kill(), client.kill()])
  rmSync(folder, { recursive: true, force: true })
})

test('a hundred watchers wait with one query, time out by themselves and all see the change', async () => {
  await put('/v1/kv/watched', 'old')
  const { index } = await read('/v1/kv/watched?raw')
  const watch = (wait: string) => read(`/v1/kv/watched?raw&index=${index}&wait=${wait}`)
  const before = await metric(server, 'rpc_queries_blocking')
  const watchers = Array.from({ length: 100 }, (_, at) => watch(`${60 + at}s`))
  expect(await watch('1s')).toEqual({ status: 200, text: 'old', index })
  await eventually(
    'one query waits',
    async () => (await metric(server, 'rpc_queries_blocking')) === before + 1,
  )
  await put('/v1/kv/watched', 'new')
  expect(new Set((await Promise.all(watchers)).map(({ text }) => text))).toEqual(new Set(['new']))
  expect(await metric(client, 'client_rpc_shared')).toBeGreaterThan(0)
})

test('a list above 1 MiB reaches all its watchers', async () => {
  for (const name of ['a', 'b', 'c']) await put(`/v1/kv/long/${name}`, name.repeat(400_000))
  const { index } = await read('/v1/kv/long/?recurse')
  const watch = (wait: string) => read(`/v1/kv/long/?recurse&index=${index}&wait=${wait}`)
  const watchers = Array.from({ length: 5 }, () => watch('60s'))
  await watch('200ms')
  await put('/v1/kv/long/d', 'new')
  const expected = await (await send(server, '/v1/kv/long/?recurse')).text()
  expect((await Promise.all(watchers)).map(({ text }) => text === expected)).toEqual(watchers.map(() => true))
})

test('an unchanged body is not sent again, but other rights and a revocation count at once', async () => {
  const rules = (prefix: string): string =>
    JSON.stringify({ Name: 'reader', Rules: `key_prefix "${prefix}" { policy = "read" }` })
  const policy = await put<{ ID: string }>('/v1/acl/policy', rules('app/'))
  const token = await put<{ AccessorID: string; SecretID: string }>(
    '/v1/acl/token',
    JSON.stringify({ Policies: [{ ID: policy.ID }] }),
  )
  for (const name of ['a', 'b']) await put(`/v1/kv/app/${name}`, name.repeat(2_000))
  const list = () => read('/v1/kv/app/?recurse', token.SecretID)
  const first = await list()
  const before = await metric(client, 'client_rpc_unchanged')
  expect(await list()).toEqual(first)
  expect(await metric(client, 'client_rpc_unchanged')).toBe(before + 1)

  await put(`/v1/acl/policy/${policy.ID}`, rules('app/a'))
  const narrowed = await list()
  expect([narrowed.index, (JSON.parse(narrowed.text) as unknown[]).length]).toEqual([first.index, 1])
  await send(server, `/v1/acl/token/${token.AccessorID}`, management, { method: 'DELETE' })
  expect((await list()).status).toBe(403)
})
