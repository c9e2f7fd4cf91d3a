/** Services that belong to the cluster, with three servers and targets on loopback addresses. */
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

interface Check {
  readonly CheckID: string
  readonly Status: string
  readonly Output: string
  readonly ModifyIndex: number
}

const net = await claimNet()
const cluster = new TestCluster(net, [
  `-hcl=cluster_services { enabled = true, allowed_cidrs = ["${net}.0/25"] }`,
])
const [one, two, three] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess]
const [host, outside] = [`${net}.20`, `${net}.200`]
const failing = new Set<string>()
const hits = new Map<string, number>()
const targets: Server[] = []

async function listen(address: string): Promise<void> {
  const server = createServer(({ url = '' }, response) => {
    const key = `${address}${url}`
    hits.set(key, (hits.get(key) ?? 0) + 1)
    if (url === '/away') response.writeHead(302, { Location: `http://${outside}:8080/` })
    else response.writeHead(failing.has(url) ? 500 : 200)
    response.end(`answer ${hits.get(key)}`)
  })
  targets.push(server.listen(8080, address))
  await once(server, 'listening')
}

beforeAll(() => Promise.all([cluster.start(), listen(host), listen(outside)]))
afterAll(async () => {
  await cluster.stop()
  for (const server of targets) server.close()
})

const http = (path: string, more: object = {}): object => ({
  HTTP: `http://${host}:8080${path}`,
  Interval: '1s',
  ...more,
})
const register = (server: AgentProcess, id: string, check: object, name = id): Promise<string> =>
  server.put('/v1/agent/service/register', { ID: id, Name: name, Address: host, Port: 8080, Check: check })
const checksOf = (server: AgentProcess, service: string): Promise<Check[]> =>
  server.get(`/v1/health/checks/${service}`)
const becomes = (server: AgentProcess, service: string, status: string): Promise<Check[]> =>
  eventually(`${service} is ${status}`, async () => {
    const checks = await checksOf(server, service)
    return checks.length > 0 && checks.every(({ Status }) => Status === status) && checks
  })
const nodes = async (server: AgentProcess): Promise<string[]> =>
  (await server.get<{ Node: string }[]>('/v1/catalog/nodes')).map(({ Node }) => Node)

/** Resolves when each of these paths was probed so many more times. */
async function probed(paths: readonly string[], times: number): Promise<void> {
  const count = (path: string): number => hits.get(`${host}${path}`) ?? 0
  const before = paths.map(count)
  await eventually('the probes go on', async () =>
    paths.every((path, at) => count(path) >= (before[at] ?? 0) + times),
  )
}

test('each request of a client library may go to another server', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await register(one, 'beat', { TTL: '1m' })
  await two.put('/v1/agent/check/pass/service:beat?note=fine&dc=ignored')
  expect(await three.get('/v1/health/service/beat?passing')).toMatchObject([
    { Node: { Node: host, Address: host }, Checks: [{ CheckID: 'service:beat', Output: 'fine' }] },
  ])
  expect(await three.get('/v1/agent/services')).toMatchObject({ beat: { Address: host } })
  await three.put('/v1/agent/service/maintenance/beat?enable=true')
  await expect(one.get('/v1/agent/health/service/id/beat')).rejects.toThrow(/503.*maintenance/)
  await two.put('/v1/agent/service/deregister/beat')
  expect(await nodes(one)).not.toContain(host)
  await expect(one.put('/v1/agent/check/pass/service:beat')).rejects.toThrow(/404 Unknown check ID/)
})

test('servers follow no redirect out of the allowed networks', async () => {
  await register(two, 'away', http('/away'))
  const output = await eventually('it has an output', async () => (await checksOf(one, 'away'))[0]?.Output)
  expect(output).toContain(`${outside} is outside the allowed networks`)
  expect(hits.get(`${outside}/`)).toBeUndefined()
  await one.put('/v1/agent/service/deregister/away')
})

test('a check runs on request, with the expectations of its definition', async () => {
  failing.add('/teapot')
  await register(
    one,
    'teapot',
    http('/teapot', { Interval: '1h', PassingStatuses: [500], BodyContains: 'answer' }),
  )
  await becomes(two, 'teapot', 'passing')
  failing.delete('/teapot')
  const answer: unknown = JSON.parse(await three.put('/v1/agent/check/run/service:teapot'))
  expect(answer).toMatchObject({ Node: host, Status: 'critical', Result: { Status: 'critical' } })
  await one.put('/v1/agent/service/deregister/teapot')
})

test('servers check external nodes, and remove a service that stays critical', async () => {
  const external = (id: string, definition: object): Promise<string> =>
    one.put('/v1/catalog/register', {
      Node: 'database',
      Address: host,
      NodeMeta: { 'external-node': 'true' },
      Service: { Service: id },
      Check: { CheckID: id, ServiceID: id, Status: 'warning', Definition: definition },
    })
  await external('far', { HTTP: `http://${outside}:8080/`, Interval: '1s' })
  await external('db', http('/db', { DeregisterCriticalServiceAfter: '1s' }))
  await becomes(two, 'db', 'passing')
  failing.add('/db')
  await eventually('it is removed', async () => (await checksOf(two, 'db')).length === 0)
  expect(await checksOf(two, 'far')).toMatchObject([{ Status: 'warning' }])
  expect(JSON.stringify(await one.get('/v1/internal/conditions'))).toContain('external-checks-refused')
  await one.put('/v1/catalog/deregister', { Node: 'database' })
})

test('healthy instances write nothing, and the loss of the leader changes no status', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const paths = Array.from({ length: 24 }, (_, at) => `/web-${at}`)
  await Promise.all(paths.map((path) => register(two, path.slice(1), http(path), 'web')))
  await register(three, 'web-beat', { TTL: '1m', Status: 'passing' }, 'web')
  const before = await becomes(one, 'web', 'passing')
  const leader = await cluster.leader()
  const lastIndex = async (): Promise<string> =>
    (await leader.get<{ Stats: { raft: { last_log_index: string } } }>('/v1/agent/self')).Stats.raft
      .last_log_index
  // Network coordinates have entries of their own.
  await eventually('a whole round of probes and a heartbeat leave the log alone', async () => {
    const index = await lastIndex()
    await one.put('/v1/agent/check/pass/service:web-beat?note=new')
    await probed(paths, 1)
    return (await lastIndex()) === index
  })
  for (const server of cluster.servers) {
    const { Gauges } = await server.get<{ Gauges: { Name: string; Value: number }[] }>('/v1/agent/metrics')
    expect(Gauges.find(({ Name }) => Name.endsWith('cluster_services.probes'))?.Value).toBeLessThan(24)
  }

  await leader.kill()
  const other = cluster.servers.find((server) => server !== leader) as AgentProcess
  await probed(paths, 2)
  await other.put('/v1/agent/check/pass/service:web-beat')
  expect(await checksOf(other, 'web')).toEqual(before)

  for (const path of paths) failing.add(path)
  await register(other, 'web-beat', { TTL: '1s' }, 'web')
  const failed = await becomes(other, 'web', 'critical')
  expect(failed.find(({ CheckID }) => CheckID === 'service:web-beat')?.Output).toBe('TTL expired')
})
