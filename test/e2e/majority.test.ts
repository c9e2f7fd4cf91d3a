/** What a cluster says and keeps when most or all of its servers die. */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()

const cluster = TestCluster.withDefaultTiming(net)
const client = cluster.client(9, 'client-1')

beforeAll(async () => {
  await cluster.start(client)
})
afterAll(() => cluster.stop())

test('a client agent moves to another server when its own dies, and no request fails', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await client.put('/v1/kv/steady', 'yes')
  for (const server of cluster.servers) {
    let reading = true
    let reads = 0
    const reader = (async () => {
      while (reading) {
        const { status, body } = await client.api.request('GET', '/v1/kv/steady', { query: 'raw' })
        expect({ status, body: body.toString() }).toEqual({ status: 200, body: 'yes' })
        reads++
      }
    })()
    await eventually('reads under way', () => reads > 20)
    await server.kill()
    const soFar = reads
    await Promise.race([reader, eventually('reads go on', () => reads > soFar + 20)])
    await server.start()
    reading = false
    await reader
    await cluster.leader()
  }
})

test('all three are killed at once and started again: everything acknowledged is there', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await cluster.leader()
  await Promise.all(
    Array.from({ length: 50 }, (_, number) => client.put(`/v1/kv/all/${number}`, String(number))),
  )
  await Promise.all(cluster.servers.map((server) => server.kill()))
  await Promise.all(cluster.servers.map((server) => server.start()))
  const leader = await cluster.leader()
  expect(await leader.get<string[]>('/v1/kv/all/?keys')).toHaveLength(50)
  await eventually('the client works again', () => client.put('/v1/kv/all/again', 'yes'))
})

test('a minority rejects writes and linearizable reads, but still answers ?stale', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [survivor, ...others] = cluster.servers
  if (!survivor) throw new Error('the cluster has no servers')
  await survivor.put('/v1/kv/last', 'seen')
  await Promise.all(others.map((server) => server.kill()))
  // If it led, it notices within an election timeout; what it took until then has no certain outcome.
  await eventually('it knows that there is no leader', async () => {
    return (await survivor.get('/v1/status/leader')) === ''
  })
  const refusals = await Promise.all([
    survivor.api.request('PUT', '/v1/kv/refused', { body: 'x' }),
    survivor.api.request('GET', '/v1/kv/last'),
    survivor.api.request('GET', '/v1/kv/last', { query: 'consistent' }),
  ])
  for (const { status, body } of refusals) {
    expect({ status, text: body.toString() }).toEqual({ status: 500, text: 'No cluster leader' })
  }
  const stale = await survivor.api.request('GET', '/v1/kv/last', { query: 'raw&stale' })
  expect(stale.body.toString()).toBe('seen')
  expect(stale.headers['x-consul-knownleader']).toBe('false')

  await Promise.all(others.map((server) => server.start()))
  const leader = await cluster.leader()
  expect((await leader.api.request('GET', '/v1/kv/refused')).status).toBe(404)
})
