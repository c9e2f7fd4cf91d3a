/** A real server with threads: what it counts stays exact, and leases end with what the agent itself changes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get as httpGet } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-threads-'))
const file = join(folder, 'limits.hcl')
const management = '11111111-2222-3333-4444-555555555555'
const agent = new AgentProcess(`${net}.1`, 'threads', [
  '-dev',
  `-config-file=${file}`,
  '-hcl=performance { http_threads = 1 }',
  '-hcl=telemetry { prometheus_retention_time = "60s", disable_hostname = true }',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}", agent = "${management}" } }`,
])
const admin = new ApiClient({ address: `${agent.host}:8500`, token: management })
const limitRates = (mode: string): void =>
  writeFileSync(file, `limits { request_limits { mode = "${mode}", read_rate = 0.01 } }`)

async function send(method: string, target: string, body?: string | Buffer): Promise<Buffer> {
  const response = await admin.request(method, target, body === undefined ? {} : { body })
  if (response.status !== 200) throw new Error(`${target}: ${response.status} ${response.body.toString()}`)
  return response.body
}

async function metric(name: string): Promise<number> {
  const lines = String(await send('GET', '/v1/agent/metrics?format=prometheus')).split('\n')
  return Number(lines.find((line) => line.startsWith(`consul_${name} `))?.split(' ')[1] ?? 0)
}

async function untilRepeated(read: () => Promise<unknown>): Promise<void> {
  const before = await metric('api_repeated')
  await eventually('a thread repeats the answer', async () => {
    await read()
    return (await metric('api_repeated')) > before
  })
}

beforeAll(async () => {
  limitRates('disabled')
  await agent.start()
  await eventually('the server takes writes', () => send('PUT', '/v1/kv/a', 'old'))
})
beforeEach(() => onTestFailed(() => console.log(agent.output)))
afterAll(async () => {
  await agent.kill()
  rmSync(folder, { recursive: true })
})

test('metrics and the log have every read', async () => {
  const count = 'api_http_count{method="GET",path="v1_kv_"}'
  await send('PUT', '/v1/kv/counted', '1')
  const before = await metric(count)
  let reads = 0
  await untilRepeated(async () => {
    for (let round = 0; round < 10; round++, reads++) await send('GET', '/v1/kv/counted')
  })
  expect((await metric(count)) - before).toBe(reads)
  const lines = (): number => agent.output.match(/Request finished.*GET.*\/v1\/kv\/counted/g)?.length ?? 0
  await eventually('each read is logged', () => lines() === reads)
})

test('a reader that only gets repeated answers is a consumer', async () => {
  await untilRepeated(() => send('GET', '/v1/kv/a'))
  const options = { host: agent.host, port: 8500, path: '/v1/kv/a', localAddress: `${net}.9`, agent: false }
  await new Promise((resolve, reject) =>
    httpGet({ ...options, headers: { 'X-Consul-Token': management } }, (response) =>
      response.resume().on('end', resolve),
    ).on('error', reject),
  )
  const consumers = String(await send('GET', '/v1/catalog/key-consumers/a'))
  expect(consumers).toContain(`"Address":"${net}.9"`)
})

test('a lease ends with the default token of the agent', async () => {
  const setDefault = (Token: string) => send('PUT', '/v1/agent/token/default', JSON.stringify({ Token }))
  await setDefault(management)
  await untilRepeated(() => agent.get('/v1/kv/a?stale'))
  await setDefault('')
  expect((await agent.api.request('GET', '/v1/kv/a?stale')).status).toBe(403)
})

test('a lease ends with a restore', async () => {
  const snapshot = await send('GET', '/v1/snapshot')
  await send('PUT', '/v1/kv/a', 'new')
  await untilRepeated(() => send('GET', '/v1/kv/a?raw'))
  await send('PUT', '/v1/snapshot', snapshot)
  expect(String(await send('GET', '/v1/kv/a?raw'))).toBe('old')
})

test('rate limits apply to every read from the reload on', async () => {
  await untilRepeated(() => send('GET', '/v1/kv/a?stale'))
  limitRates('enforcing')
  await send('PUT', '/v1/agent/reload')
  const statuses: number[] = []
  for (let read = 0; read < 4; read++) statuses.push((await admin.request('GET', '/v1/kv/a?stale')).status)
  expect(statuses).toContain(429)
  limitRates('disabled')
  await send('PUT', '/v1/agent/reload')
})

test('one write wakes all blocking queries, and a stop answers those that wait again', async () => {
  const wait = async (): Promise<Promise<Buffer>[]> => {
    const { headers } = await admin.request('GET', '/v1/kv/a')
    const target = `/v1/kv/a?raw&index=${String(headers['x-consul-index'])}`
    const before = await metric('rpc_queries_blocking')
    const answers = Array.from({ length: 80 }, () => send('GET', target))
    await eventually('all wait', async () => (await metric('rpc_queries_blocking')) >= before + 80)
    return answers
  }
  const value = 'long '.repeat(2_000)
  const woken = await wait()
  await send('PUT', '/v1/kv/a', value)
  expect(new Set((await Promise.all(woken)).map(String))).toEqual(new Set([value]))
  const waiting = await wait()
  const [answers] = await Promise.all([Promise.all(waiting), agent.kill('SIGTERM')])
  expect(new Set(answers.map(String))).toEqual(new Set([value]))
  expect(agent.output).not.toMatch(/did not finish|its connections were closed/)
})
