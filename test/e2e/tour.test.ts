/** The first tour of the README, with real processes: three servers, a client, a service, a dead leader. */
import { createServer, type Server } from 'node:http'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { fromSources, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()

interface Instance {
  Node: { Node: string }
  Service: { ID: string; Port: number }
  Checks: { CheckID: string; Status: string }[]
}

const cluster = TestCluster.withDefaultTiming(net)
const web = cluster.client(5, 'web-1')
const everyone = [...cluster.servers, web]
// All other tests start the bundle.
for (const agent of everyone.slice(-2)) agent.program = fromSources
let application: Server
let applicationStatus = 200

beforeAll(async () => {
  application = createServer((_, response) => response.writeHead(applicationStatus).end('hello'))
  await new Promise<void>((resolve) => application.listen(8080, web.host, resolve))
  await cluster.start(web)
})

afterAll(async () => {
  await cluster.stop()
  application.closeAllConnections()
  await new Promise((resolve) => application.close(resolve))
})

const command = (...args: string[]) => run([...args, `-http-addr=${web.host}:8500`], {}, fromSources)
const passing = (agent = web) => agent.get<Instance[]>('/v1/health/service/shop?passing')

test('members, list-peers and kv answer on a client as on a server', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const members = await eventually('four members alive', async () => {
    const { stdout } = await command('members')
    return stdout.match(/ alive /g)?.length === 4 && stdout
  })
  expect(members.split('\n')[0]).toMatch(/^Node +Address +Status +Type +Build +Protocol +DC/)
  expect(members).toMatch(new RegExp(`^web-1 +${web.host}:8301 +alive +client`, 'm'))

  await eventually('a leader and two followers', async () => {
    const { stdout } = await command('operator', 'raft', 'list-peers')
    return stdout.match(/ leader /g)?.length === 1 && stdout.match(/ follower /g)?.length === 2
  })

  expect(await run(['kv', 'put', `-http-addr=${web.host}:8500`, 'a', 'b'])).toMatchObject({
    code: 0,
    stdout: 'Success! Data written to: a\n',
  })
  for (const agent of everyone) {
    const { body } = await agent.api.request('GET', '/v1/kv/a', { query: 'raw' })
    expect(body.toString()).toBe('b')
  }
})

test('a service registered on the client with a check is found on every agent while it is healthy', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await web.put('/v1/agent/service/register', {
    Name: 'shop',
    Port: 8080,
    Check: { HTTP: `http://${web.host}:8080/`, Interval: '200ms', Timeout: '5s' },
  })
  for (const agent of everyone) {
    const [instance] = await eventually(`shop on ${agent.name}`, async () => {
      const found = await passing(agent)
      return found.length === 1 && found
    })
    expect(instance).toMatchObject({ Node: { Node: 'web-1' }, Service: { ID: 'shop', Port: 8080 } })
  }
  applicationStatus = 503
  await eventually('shop is no longer offered', async () => (await passing()).length === 0)
  applicationStatus = 200
  await eventually('shop is offered again', async () => (await passing()).length === 1)
})

test('the leader may die: another is elected, nothing is lost, the dead one is failed, then catches up', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const dead = await cluster.leader()
  await web.put('/v1/kv/before', 'kept')
  await dead.kill()

  const others = cluster.servers.filter((server) => server !== dead)
  const next = await cluster.leader(others)
  expect(next).not.toBe(dead)
  await web.put('/v1/kv/after', 'written without it')
  await eventually('the shop is there', async () => (await passing()).length === 1)
  expect((await web.api.request('GET', '/v1/kv/before', { query: 'raw' })).body.toString()).toBe('kept')
  const health = await eventually('the catalog says so', async () => {
    const checks = await web.get<{ Status: string; CheckID: string }[]>(`/v1/health/node/${dead.name}`)
    return checks.find(({ Status }) => Status === 'critical')
  })
  expect(health.CheckID).toBe('serfHealth')
  await eventually('the dead server is failed', async () => {
    const { stdout } = await command('members', '-status=failed')
    return stdout.includes(dead.name)
  })

  await dead.start()
  await eventually('it has caught up by itself', async () => {
    const { status, body } = await dead.api.request('GET', '/v1/kv/after', { query: 'raw&stale' })
    return status === 200 && body.toString() === 'written without it'
  })
  await eventually('it is alive again', async () => {
    const { stdout } = await command('members', '-status=alive')
    return stdout.includes(dead.name)
  })
})
