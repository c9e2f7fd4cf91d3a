/** Servers that are given more than they can hold refuse it, and go on. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentProcess, proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const MiB = 1_048_576
const folder = mkdtempSync(join(tmpdir(), 'proconsul-quota-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const value = 'x'.repeat(400_000)
const quotaError = /: 507 state quota exceeded: the state uses [\d.]+ MiB of its quota of [\d.]+ MiB/

function programWithHeap(megabytes: number): string {
  const file = join(folder, `heap-${megabytes}`)
  const script = `#!/bin/sh\nNODE_OPTIONS=--max-old-space-size=${megabytes} exec '${proconsul}' "$@"\n`
  writeFileSync(file, script, { mode: 0o755 })
  return file
}

async function startSingle(
  number: number,
  { dataDir = join(folder, String(number)), program = proconsul },
): Promise<AgentProcess> {
  const server = new AgentProcess(`${net}.${number}`, 'single', [
    '-server',
    '-bootstrap-expect=1',
    `-data-dir=${dataDir}`,
  ])
  server.program = program
  onTestFailed(() => console.log(server.output))
  onTestFinished(async () => {
    await server.kill()
  })
  await server.start()
  await eventually('it leads', () => server.put('/v1/kv/ready').then(Boolean))
  return server
}

/** Returns the error that ends the writes. */
async function untilRefused(write: (at: number) => Promise<unknown>): Promise<string> {
  try {
    for (let at = 0; at < 2_000; at++) await write(at)
  } catch (error) {
    return String(error)
  }
  return 'all were written'
}

async function gauge(agent: AgentProcess, name: string): Promise<number | undefined> {
  const { Gauges } = await agent.get<{ Gauges: { Name: string; Value: number }[] }>('/v1/agent/metrics')
  return Gauges.find(({ Name }) => Name.endsWith(name))?.Value
}

function instances(node: string): object[] {
  const operations = Array.from({ length: 63 }, (_, at) => [
    { Service: { Verb: 'set', Node: node, Service: { ID: `${at}`, Service: `app-${at}`, Tags: ['v1'] } } },
    { Check: { Verb: 'set', Check: { Node: node, Name: `${at}`, ServiceID: `${at}`, Status: 'passing' } } },
  ])
  return [{ Node: { Verb: 'set', Node: { Node: node, Address: '10.0.0.1' } } }, ...operations.flat()]
}

test('a server with a small heap refuses instances, values and huge requests, and starts again', async () => {
  const server = await startSingle(11, { program: programWithHeap(128) })
  expect(await untilRefused((at) => server.put('/v1/txn', instances(`host-${at}`)))).toMatch(quotaError)
  expect(server.output).toMatch(
    /WARN.*will be refused at the quota.*is derived from the memory of server single/,
  )
  await expect(server.put('/v1/kv/big', value)).rejects.toThrow(quotaError)
  expect(await gauge(server, 'state.used_bytes')).toBeGreaterThan(21 * MiB)
  expect(await gauge(server, 'state.quota_bytes')).toBeLessThan(24 * MiB)

  const register = (Checks: object[]) =>
    server.put('/v1/catalog/register', { Node: 'a', Address: '10.0.0.1', Checks })
  await expect(register(Array.from({ length: 1_300_000 }, () => ({})))).rejects.toThrow(
    '400 Request decode failed: Checks has',
  )
  await expect(register(Array.from({ length: 16_384 }, (_, at) => ({ Name: `${at}` })))).rejects.toThrow(
    quotaError,
  )

  await server.kill()
  await server.start()
  await eventually('it takes a session', () => server.put('/v1/session/create', {}).then(Boolean))
  await expect(server.put('/v1/kv/big', value)).rejects.toThrow(quotaError)
  for (let at = 0; at < 20; at++) await server.put('/v1/catalog/deregister', { Node: `host-${at}` })
  await server.put('/v1/kv/big', value)
})

const disk = mkdtempSync(join(tmpdir(), 'proconsul-quota-disk-'))
const isMounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=100m', 'tmpfs', disk]).status === 0
afterAll(() => {
  if (isMounted) spawnSync('umount', [disk])
  rmSync(disk, { recursive: true, force: true })
})

test.skipIf(!isMounted)('a small disk lowers the quota, and deletes make room again', async () => {
  const server = await startSingle(12, { dataDir: join(disk, 'data') })
  const error = await untilRefused((at) => server.put(`/v1/kv/big/${at}`, value))
  expect(error).toMatch(quotaError)
  expect(error).toContain('is derived from the free disk space of server single')
  await server.api.request('DELETE', '/v1/kv/big/', { query: 'recurse' })
  await server.put('/v1/kv/big/again', value)
})

test('the smallest server sets the quota of a cluster, in which members, checks and locks go on', async () => {
  const cluster = new TestCluster(net)
  onTestFailed(() => console.log(cluster.output()))
  onTestFinished(() => cluster.stop())
  const settings = join(folder, 'quota.hcl')
  writeFileSync(settings, `limits { state_max_size = ${2 * MiB} }`)
  const [first, second] = cluster.servers as [AgentProcess, AgentProcess]
  const small = cluster.server(3, 'small', { hosts: [first.host], flags: [`-config-file=${settings}`] })
  await first.start()
  await Promise.all([second.start(), small.start()])
  await cluster.ready([first, second, small])
  await eventually('all know the quota', async () => {
    const quotas = await Promise.all([first, second].map((each) => gauge(each, 'state.quota_bytes')))
    return quotas.every((bytes) => bytes === 2 * MiB)
  })
  await first.put('/v1/agent/service/register', { Name: 'web', Check: { TTL: '1h' } })
  const fill = (bytes: number) =>
    untilRefused((at) => first.put(`/v1/kv/${bytes}/${at}`, value.slice(0, bytes)))
  expect(await fill(100_000)).toContain('limits.state_max_size of server small')
  for (const bytes of [5_000, 0]) expect(await fill(bytes)).toMatch(quotaError)

  const client = cluster.client(4, 'late')
  await client.start()
  await eventually(
    'the member is in the catalog',
    async () => (await first.get<[]>('/v1/health/node/late')).length > 0,
  )
  const { ID } = JSON.parse(await client.put('/v1/session/create', {})) as { ID: string }
  expect(await client.put(`/v1/kv/leader?acquire=${ID}`, 'late')).toBe('true')

  await first.put('/v1/agent/service/register', { Name: 'new' })
  await eventually('the agent tells why its service is missing', async () => {
    const services = await first.get<{ new: { SyncError?: string } }>('/v1/agent/services')
    return services.new.SyncError?.includes('state quota exceeded')
  })
  await first.put('/v1/agent/check/pass/service:web?note=all+is+well')
  await eventually(
    'the result arrives',
    async () => (await second.get<[]>('/v1/health/service/web?passing')).length > 0,
  )

  writeFileSync(settings, `limits { state_max_size = ${20 * MiB} }`)
  await small.put('/v1/agent/reload')
  await eventually('there is room again', () => client.put('/v1/kv/more', value).then(Boolean))
  const { body: backup } = await first.api.request('GET', '/v1/snapshot')
  expect((await second.api.request('PUT', '/v1/snapshot', { body: backup })).status).toBe(200)
})

test(
  'a leader with less memory than the others hands over, and the state grows beyond its capacity',
  { tags: 'full' },
  async () => {
    const cluster = new TestCluster(net)
    onTestFailed(() => console.log(cluster.output()))
    onTestFinished(() => cluster.stop())
    const [large, , small] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess]
    small.program = programWithHeap(96)
    await cluster.start()
    const { Config } = await small.get<{ Config: { NodeID: string } }>('/v1/agent/self')
    if ((await cluster.leader()) !== small)
      await large.api.request('POST', `/v1/operator/raft/transfer-leader?id=${Config.NodeID}`)
    await eventually('the small one leads', async () => (await cluster.leader()) === small)
    for (let at = 0; at < 110; at++)
      await eventually('a key is written', () => large.put(`/v1/kv/${at}`, value).then(Boolean))
    await eventually('it says what to do', async () => {
      const { Stats } = await small.get<{ Stats: { conditions?: Record<string, string> } }>('/v1/agent/self')
      return Stats.conditions?.['memory-short']?.includes(`force-leave ${small.name}`) === true
    })
    await eventually('another one leads', async () => (await cluster.leader()) !== small)
    const { status } = await large.api.request('GET', '/v1/operator/autopilot/health')
    expect(status).toBe(429)
  },
)
