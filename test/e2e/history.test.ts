/** An incident, as somebody finds it afterwards: what failed and when, who changed the key, and what Prometheus saw. */
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { runWith } from '../cli/fake-world.ts'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const token = '11111111-1111-4111-8111-111111111111'
const settings = `acl { enabled = true tokens { initial_management = "${token}" } } telemetry { catalog_metrics = true }`
const cluster = new TestCluster(await claimNet(), [`-hcl=${settings}`])
afterAll(() => cluster.stop())

const addressOf = ({ host }: AgentProcess): string => `${host}:8500`
const clientOf = (agent: AgentProcess): Client => new Client({ address: addressOf(agent), token })
const command = (agent: AgentProcess, ...argv: string[]) =>
  runWith(argv, { environment: { CONSUL_HTTP_ADDR: addressOf(agent), CONSUL_HTTP_TOKEN: token } })

test('the history, authors and metrics survive the loss of the leader, and are the same on every server', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await cluster.start()
  const leader = await cluster.leader()
  const others = cluster.servers.filter((server) => server !== leader)
  const follower = others[0] as AgentProcess
  const client = clientOf(follower)
  await eventually('the history begins', () => client.health.history().then(() => true))
  const report = (Status: 'passing' | 'critical', Output: string) =>
    client.catalog.register({
      Node: 'db',
      Address: '10.0.0.9',
      Service: { ID: 'shop-1', Service: 'shop' },
      Check: { CheckID: 'http', Name: 'HTTP', ServiceID: 'shop-1', Status, Output },
    })
  await report('passing', 'OK')
  await command(follower, 'kv', 'put', 'shop/database', 'wrong')
  await report('critical', 'no such\ndatabase')

  await leader.kill()
  const successor = await cluster.leader(others)
  await eventually('the new leader reports the failure to Prometheus', async () => {
    const { body } = await successor.api.request('GET', '/v1/agent/metrics', { query: 'format=prometheus' })
    return body.includes(
      'consul_catalog_service_node_healthy{node="db",service_id="shop-1",service_name="shop"} 0',
    )
  })
  await eventually(
    'the old leader counts as failed',
    async () =>
      (await client.health.history({ node: leader.name, filter: 'Kind == node and To == critical' })).length >
      0,
  )
  await report('passing', 'OK')
  await command(follower, 'maint', '-enable', '-node=db', '-reason=new disk')
  await leader.start()
  await cluster.leader()

  const [first, ...rest] = await Promise.all(
    cluster.servers.map(async (server) => clientOf(server).health.history({ node: 'db' })),
  )
  expect(rest).toEqual([first, first])
  const { stdout } = await command(leader, 'health', 'history', '-service=shop', '-since=1h')
  const narrow = ['-instance=shop-1', '-since=7d']
  expect((await command(leader, 'health', 'history', ...narrow)).stdout).toBe(stdout)
  expect(stdout.split('\n').map((line) => line.split(/ {2,}/).slice(1))).toEqual([
    ['Node', 'Instance', 'Change', 'Output'],
    ['db', 'shop-1', 'node maintenance began', 'new disk'],
    ['db', 'shop-1', 'check "HTTP": critical → passing', 'OK'],
    ['db', 'shop-1', 'check "HTTP": passing → critical', 'no such database'],
    ['db', 'shop-1', 'registered'],
    [],
  ])
  expect(await clientOf(leader).health.timelines('services', { service: 'shop' })).toMatchObject([
    { Status: 'maintenance', Since: first?.[0]?.Time, Strip: expect.stringMatching(/^-+p?c+m?$/) },
  ])
  expect((await command(leader, 'kv', 'history', 'shop/database')).stdout).toMatch(
    /Token +Description.*\n.* Initial Management Token +5 +"wrong"/,
  )
}, 90_000)
