/** An incident, as somebody finds it afterwards: what failed and when, who changed the key, and what Prometheus saw. */
import { expect } from 'vitest'
import { Client } from '../../../sdk/src/index.ts'
import { runWith } from '../../cli/fake-environment.ts'
import type { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { cluster, management as token, type Election } from './scene.ts'

const headers = { 'x-consul-token': token }
const addressOf = ({ host }: AgentProcess): string => `${host}:8500`
const clientOf = (agent: AgentProcess): Client => new Client({ address: addressOf(agent), token })
const command = (agent: AgentProcess, ...argv: string[]) =>
  runWith(argv, { environment: { CONSUL_HTTP_ADDR: addressOf(agent), CONSUL_HTTP_TOKEN: token } })

const report = (server: AgentProcess, Status: 'passing' | 'critical', Output: string) =>
  clientOf(server).catalog.register({
    Node: 'db',
    Address: '10.0.0.9',
    Service: { ID: 'shop-1', Service: 'shop' },
    Check: { CheckID: 'http', Name: 'HTTP', ServiceID: 'shop-1', Status, Output },
  })

export async function prepare(): Promise<void> {
  const leader = await cluster.leader()
  const follower = cluster.servers.find((server) => server !== leader) as AgentProcess
  const client = clientOf(follower)
  await eventually('the history begins', () => client.health.history().then(() => true))
  await report(follower, 'passing', 'OK')
  await command(follower, 'kv', 'put', 'shop/database', 'wrong')
  await report(follower, 'critical', 'no such\ndatabase')
}

/** Starts the old leader again. */
export async function expectComplete({ killed: leader, successor, follower }: Election): Promise<void> {
  const client = clientOf(follower)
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
  await report(follower, 'passing', 'OK')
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
}

/** Restores a snapshot, so it comes last. */
export async function expectChangesOfTraffic({ follower }: Election): Promise<void> {
  const { body: backup } = await follower.api.request('GET', '/v1/snapshot', { headers })
  await command(follower, 'intention', 'create', '-deny', 'web', 'shop')
  await follower.api.request('PUT', '/v1/snapshot', { headers, body: backup })
  const Author = { Description: 'Initial Management Token' }
  for (const server of cluster.servers) {
    expect(await clientOf(server).health.trafficChanges({ since: '1h', limit: 2 })).toMatchObject([
      { Kind: 'restore', Author },
      { Kind: 'intention', Source: 'web', To: 'deny', Author },
    ])
    const ofNode = await clientOf(server).health.trafficChanges({ node: 'db' })
    expect(ofNode.find(({ Kind }) => Kind === 'override')).toMatchObject({ To: 'new disk', Author })
  }
}
