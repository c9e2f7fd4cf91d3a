/** All servers are switched off, a client agent restarts, and the servers return. Readers on its host notice nothing. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

/** The tests wait for refusals. */
const impatient = '-hcl=performance { rpc_hold_timeout = "3s" }'
const cluster = new TestCluster(await claimNet(), [impatient])
const client = cluster.client(9, 'client-1', [impatient, '-hcl=cache { services = ["pay-*"] }'])
const [first, second, third] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess]
const file = join(client.dataDir, 'cache.jsonl')
const saved = (): string => (existsSync(file) ? readFileSync(file, 'utf8') : '')

const register = (Service: string, Address: string): Promise<string> =>
  first.put('/v1/catalog/register', { Node: `${Service}-${Address}`, Address, Service: { Service } })

function get(target: string, headers: Record<string, string> = {}) {
  const [path = '', query = ''] = target.split('?')
  return client.api.request('GET', path, { query, headers })
}

async function resolve(name: string): Promise<string> {
  const { code, answers } = await new DnsClient(client.host).ask({ name: `${name}.consul`, type: 'A' })
  return code === 0
    ? answers
        .map(({ data }) => data)
        .toSorted()
        .join()
    : `code ${code}`
}

async function readStale(service: string): Promise<string> {
  const { status, body } = await get(`/v1/health/service/${service}?stale`)
  if (status !== 200) return `${status} ${body.toString()}`
  return (JSON.parse(body.toString()) as { Node: { Address: string } }[])
    .map(({ Node }) => Node.Address)
    .join()
}

const deploy = (service: object): Promise<string> =>
  client.put('/v1/agent/service/register', { ...service, Check: { TTL: '1h', Status: 'passing' } })

/** The ports of the agent's own services, by DNS and by HTTP. */
async function ownPorts(): Promise<readonly (readonly string[])[]> {
  const names = [
    ['', 'app'],
    ['main', 'db'],
    ['replica', 'db'],
    ['', 'job'],
  ] as const
  const byDns = names.map(async ([tag, name]) => {
    const { answers } = await new DnsClient(client.host).ask({
      name: `${tag && `${tag}.`}${name}.service.consul`,
      type: 'SRV',
    })
    return answers.map(({ data }) => data.split(' ')[2]).join()
  })
  const byHttp = names.map(async ([tag, name]) => {
    const { body } = await get(`/v1/health/service/${name}?stale&passing${tag && `&tag=${tag}`}`)
    return (JSON.parse(body.toString()) as { Service: { Port: number } }[])
      .map(({ Service }) => Service.Port)
      .join()
  })
  return Promise.all([Promise.all(byDns), Promise.all(byHttp)])
}

const [deployedBefore, deployed] = [
  ['8001', '5432', '', ''],
  ['8002', '', '5433', '1'],
]

/** Reads `web` all the time, and notes each answer that differs from the one before. */
class Reader {
  readonly seen: string[] = []
  count = 0
  #isStopped = false
  readonly #done: Promise<void>

  constructor(read: () => Promise<string>) {
    this.#done = this.#run(read)
  }

  async #run(read: () => Promise<string>): Promise<void> {
    while (!this.#isStopped) {
      const answer = await read().catch((error: unknown) => String(error))
      if (answer !== this.seen.at(-1)) this.seen.push(answer)
      this.count++
      // The agents need the processor too.
      await new Promise((resume) => setTimeout(resume, 10))
    }
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#done
  }
}

/** Returns what a reader of DNS and one of `?stale` saw from before the work until after it. */
async function whileReading(work: () => Promise<void>): Promise<readonly string[][]> {
  const readers = [new Reader(() => resolve('web.service')), new Reader(() => readStale('web'))]
  const readAgain = async (): Promise<void> => {
    const counts = readers.map(({ count }) => count)
    await eventually('both have read', async () =>
      readers.every(({ count }, at) => count > (counts[at] ?? 0) + 2),
    )
  }
  try {
    await readAgain()
    await work()
    await readAgain()
  } finally {
    await Promise.all(readers.map((reader) => reader.stop()))
  }
  return readers.map(({ seen }) => seen)
}

beforeAll(async () => {
  await cluster.start(client)
  await register('web', '10.0.0.1')
  await register('pay-eu', '10.0.0.7')
  await first.put('/v1/catalog/register', {
    Node: 'target',
    Address: '10.0.0.9',
    Service: { Service: 'pay-us' },
  })
  await register('unused', '10.0.0.8')
  await first.api.request('POST', '/v1/query', { body: '{"Name":"shop","Service":{"Service":"web"}}' })
  await first.put('/v1/kv/primary', 'secret-value')
  await client.put('/v1/agent/service/register', { Name: 'mine', Port: 80 })
  for (const [ID, Port] of [
    ['app-1', 8001],
    ['db', 5432],
    ['job', 1],
    ['drained', 1],
  ] as const) {
    await deploy({ ID, Name: ID.replace('-1', ''), Port, Tags: ['main'] })
  }
  await client.put('/v1/agent/service/maintenance/job?enable=true')
  await first.put('/v1/catalog/override', { Node: 'client-1', ServiceID: 'drained', Maintenance: 'repair' })
  // Each server has all of this.
  for (const server of cluster.servers) await server.get('/v1/kv/primary')
})
afterAll(() => cluster.stop())
beforeEach(() => onTestFailed(() => console.log(cluster.output())))

test('a change wakes the watchers at the client agent, and none of them waits at a server', async () => {
  const miss = await get('/v1/health/service/web?cached')
  const hit = await get('/v1/health/service/web?cached')
  expect([miss.headers['x-cache'], hit.headers['x-cache']]).toEqual(['MISS', 'HIT'])
  expect(hit.body).toEqual((await first.api.request('GET', '/v1/health/service/web')).body)
  const index = String(hit.headers['x-consul-index'])
  const watchers = Array.from({ length: 5 }, () => get(`/v1/health/service/web?stale&index=${index}`))
  const gauge = async (agent: AgentProcess, name: string): Promise<number | undefined> => {
    const { Gauges } = await agent.get<{ Gauges: { Name: string; Value: number }[] }>('/v1/agent/metrics')
    return Gauges.find(({ Name }) => Name.endsWith(name))?.Value
  }
  await eventually('all wait', async () => (await gauge(client, 'cache.queries_blocking')) === 5)
  for (const server of cluster.servers) expect(await gauge(server, 'rpc.queries_blocking')).toBe(0)
  for (const name of ['age', 'bytes', 'entries_count', 'evicted']) {
    expect(await gauge(client, `cache.${name}`), name).toBeGreaterThanOrEqual(0)
  }
  await register('web', '10.0.0.2')
  for (const { body } of await Promise.all(watchers)) expect(body.toString()).toContain('10.0.0.2')
})

test('HTTP clients cannot use the endpoint of caches', async () => {
  expect((await get('/v1/internal/cache/stream')).status).toBe(404)
})

const both = '10.0.0.1,10.0.0.2'

test('readers notice nothing when all servers are switched off', async () => {
  for (const target of [
    '/v1/kv/primary?cached',
    '/v1/query/shop/execute?cached',
    '/v1/catalog/services?stale',
  ]) {
    expect((await get(target)).status).toBe(200)
  }
  expect(await ownPorts()).toEqual([deployedBefore, deployedBefore])
  const own = await get('/v1/health/service/job?stale')
  const expected = ['10.0.0.2', '10.0.0.7', '"services:"', '"service:job"', 'repair']
  await eventually('the cache is on disk', async () => expected.every((text) => saved().includes(text)))
  const seen = await whileReading(async () => {
    await Promise.all(cluster.servers.map((server) => server.kill()))
    await eventually('the agent knows it', async () => {
      return (await get('/v1/health/service/web?stale')).headers['x-consul-knownleader'] === 'false'
    })
  })
  expect(seen).toEqual([[both], [both]])
  const after = await get('/v1/health/service/job?stale')
  expect([after.body.toString(), after.headers['x-consul-index']]).toEqual([
    own.body.toString(),
    own.headers['x-consul-index'],
  ])
})

test('a deployment on the host shows in DNS and HTTP without servers', async () => {
  await Promise.all([
    client.put('/v1/agent/service/deregister/app-1'),
    deploy({ ID: 'app-2', Name: 'app', Port: 8002 }),
    deploy({ Name: 'db', Port: 5433, Tags: ['replica'] }),
    client.put('/v1/agent/service/maintenance/job?enable=false'),
  ])
  expect(await ownPorts()).toEqual([deployed, deployed])
})

test('without servers, only ?cached returns a key, and what the cache lacks is an error', async () => {
  const statuses = async (...targets: string[]): Promise<number[]> =>
    (await Promise.all(targets.map((target) => get(target)))).map(({ status }) => status)
  expect(await statuses('/v1/kv/primary?cached', '/v1/query/shop/execute?cached')).toEqual([200, 200])
  const refused = ['/v1/kv/primary?stale', '/v1/health/service/web', '/v1/health/service/unused?stale']
  expect(await statuses(...refused, '/v1/health/service/web?max_stale=1ms')).toEqual([500, 500, 500, 500])
})

test('after a restart, the agent has catalog and health, the services in its configuration, and its own', async () => {
  expect(saved()).not.toMatch(new RegExp(`primary|${btoa('secret-value')}`))
  await client.kill()
  await client.start()
  expect([await resolve('web.service'), await readStale('web')]).toEqual([both, both])
  expect([await resolve('pay-eu.service'), await readStale('pay-eu')]).toEqual(['10.0.0.7', '10.0.0.7'])
  expect([await resolve('mine.service'), await resolve('client-1.node')]).toEqual([client.host, client.host])
  expect(await ownPorts()).toEqual([deployed, deployed])
  expect(await Promise.all(['drained.service', 'target.node'].map(resolve))).toEqual(['code 2', '10.0.0.9'])
  const { headers, body } = await get('/v1/catalog/services?cached')
  expect(Object.keys(JSON.parse(body.toString()) as object)).toContain('unused')
  expect(headers).toMatchObject({ 'x-cache': 'HIT', 'x-consul-knownleader': 'false' })
  // The refusals of the last test took that long.
  expect(Number(headers['age'])).toBeGreaterThanOrEqual(2)
  expect((await get('/v1/kv/primary?cached')).status).toBe(500)
  const { stdout } = await run(['info'], { CONSUL_HTTP_ADDR: `${client.host}:8500` })
  expect(stdout).toMatch(/cache:\n\tage = \d+ms\n[^]*\tservices = 6\n/)
})

test('the servers return, first one with an empty disk, and readers only ever see the next change', async () => {
  const all = `${both},10.0.0.3`
  const seen = await whileReading(async () => {
    rmSync(first.dataDir, { recursive: true })
    await first.start()
    await client.put(`/v1/agent/join/${first.host}`)
    // The client agent has asked the empty server.
    expect((await get('/v1/health/service/unused?stale')).status).toBe(500)
    await Promise.all([second.start(), third.start()])
    await cluster.leader()
    await register('web', '10.0.0.3')
    await eventually('the change has arrived', async () => (await readStale('web')) === all)
    // After the agent has updated its node, HTTP asks a server while the stream may still be away.
    await eventually('DNS has it too', async () => (await resolve('web.service')) === all)
  })
  expect(seen).toEqual([
    [both, all],
    [both, all],
  ])
  expect(await ownPorts()).toEqual([deployed, deployed])
})

test('a damaged file only costs the cache', async () => {
  await client.kill()
  writeFileSync(file, saved().replace('10.0.0.1', '10.0.0.9'))
  await client.start()
  expect(client.output).toMatch(/cannot read the saved cache, so it starts empty.*its checksum is wrong/)
  await eventually('the agent has a server', async () => (await resolve('web.service')) !== 'code 2')
  expect(await resolve('web.service')).toBe(`${both},10.0.0.3`)
})
