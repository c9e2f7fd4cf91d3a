/** Services that belong to the cluster, with three servers and targets on loopback addresses. */
import { once } from 'node:events'
import { createServer, request, type IncomingMessage, type Server } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { testNamespace } from '../support/test-namespace.ts'

interface Check {
  readonly CheckID: string
  readonly Status: string
  readonly Output: string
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

/** A program on the host with this address. */
async function putFrom(localAddress: string, server: AgentProcess, path: string, body: object = {}) {
  const sent = request({ host: server.host, port: 8500, method: 'PUT', path, localAddress, agent: false })
  const [reply] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage]
  return { status: reply.statusCode, text: await text(reply) }
}

const cli = (server: AgentProcess, ...args: string[]) =>
  run(args, { CONSUL_HTTP_ADDR: `${server.host}:8500` })
const follower = async (): Promise<AgentProcess> => {
  const leader = await cluster.leader()
  return cluster.servers.find((server) => server !== leader) as AgentProcess
}

test("the caller's address decides between shared IDs, for sessions and removals, also at a follower", async () => {
  const [server, second] = [await follower(), `${net}.21`]
  const Check = { ...http('/'), CheckID: 'alive', Status: 'passing' }
  for (const [ID, from] of Object.entries({ first: host, second }))
    await putFrom(from, server, '/v1/agent/service/register', { ID, Name: 'job', Check })
  const create = (from: string, body: object) => putFrom(from, server, '/v1/session/create', body)
  const forms = [
    { Checks: ['serfHealth', 'alive'] },
    { NodeChecks: ['serfHealth', 'alive'], Node: one.name },
    { ServiceChecks: [{ ID: 'alive' }] },
    { Checks: ['alive'], Node: second },
  ]
  for (const form of forms) expect(await create(second, form)).toMatchObject({ status: 200 })
  expect(await server.get(`/v1/session/node/${second}`)).toHaveLength(forms.length)
  expect(await create(outside, { Checks: ['alive'] })).toMatchObject({ status: 409 })
  expect((await create(host, { Checks: ['alive', 'alive@second'] })).text).toContain('checks of one host')
  expect((await create(host, { Node: host })).text).toContain('give the session a TTL')

  const remove = (from: string) => putFrom(from, server, '/v1/agent/check/deregister/alive')
  expect([(await remove(second)).status, (await remove(second)).status]).toEqual([200, 409])
  expect(await checksOf(server, 'job')).toMatchObject([{ Node: host }])
  expect(await server.get('/v1/session/list')).toEqual([])
  for (const id of ['first', 'second']) await server.put(`/v1/agent/service/deregister/${id}`)
})

test('a restore names the services that it removes and brings back, and maint the override of one', async () => {
  const file = join(cluster.dataDir(1), 'services.snap')
  await register(one, 'gone', { TTL: '1h' })
  await one.put('/v1/catalog/override', { Node: host, ServiceID: 'gone', Maintenance: 'disks' })
  await cli(one, 'snapshot', 'save', file)
  await register(one, 'late', { TTL: '1h' })
  await one.put('/v1/agent/service/deregister/gone')
  const { stderr } = await cli(one, 'snapshot', 'restore', file)
  const place = testNamespace ? `${host} in namespace ${testNamespace}` : host
  expect(stderr).toMatch(
    new RegExp(`register again:\\n  late on ${place}\\n.*are back.*\\n  gone on ${place}\\n$`),
  )
  await eventually(
    'the server has the snapshot',
    async () => 'gone' in (await one.get<object>('/v1/agent/services')),
  )
  expect((await cli(one, 'maint', '-disable', '-service=gone')).stderr).toContain(
    `-node=${host} -service=gone`,
  )
  await one.put('/v1/agent/service/deregister/gone')
})

test('an agent that is named after its address leaves the services of its host alone', async () => {
  const agent = cluster.client(22, cluster.host(22))
  const registration = {
    ID: 'older',
    Name: 'older',
    Address: agent.host,
    Check: { TTL: '1h', Status: 'passing' },
  }
  await one.put('/v1/agent/service/register', registration)
  await agent.start()
  await agent.put('/v1/agent/service/register', { Name: 'own' })
  await eventually(
    'it has synced',
    async () => (await one.get<object[]>('/v1/catalog/service/own')).length > 0,
  )
  expect(await checksOf(one, 'older')).toMatchObject([{ Node: `${agent.host}-services`, Status: 'passing' }])
  await one.put('/v1/catalog/override', { Node: agent.name, Maintenance: 'disks' })
  await eventually('maint shows the override', async () =>
    /Reason: disks\n.*override/.test((await cli(agent, 'maint')).stdout),
  )
  await one.put('/v1/agent/service/deregister/older')
  await agent.kill('SIGINT')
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
