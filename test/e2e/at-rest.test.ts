import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()

/** Every agent reports its network coordinate within this time. */
const reportedMs = 30_000

test('a cluster at rest writes nothing', async () => {
  const cluster = new TestCluster(net)
  onTestFinished(() => cluster.stop())
  onTestFailed(() => console.log(cluster.output()))
  const clients = [4, 5, 6].map((number) => cluster.client(number, `client-${number}`))
  await cluster.start(...clients)
  const [client] = clients as [(typeof clients)[0]]
  await client.put('/v1/agent/service/register', { Name: 'web', Port: 80, Check: { TTL: '1h' } })
  await eventually('the coordinates of all agents are known', async () => {
    return (await client.get<unknown[]>('/v1/coordinate/nodes')).length === 6
  })
  let session = ''
  const keepSession = async (): Promise<void> => {
    if ((await client.api.request('PUT', `/v1/session/renew/${session}`)).status === 200) return
    // The first one, or the last one ended because its host was too busy to answer others.
    const created = JSON.parse(await client.put('/v1/session/create', { TTL: '30s' })) as {
      readonly ID: string
    }
    session = created.ID
  }
  const leader = await cluster.leader()
  let [lastIndex, sinceMs] = ['', 0]
  await eventually(
    'nothing is written while agents report coordinates, run checks and renew sessions',
    async () => {
      await client.put('/v1/agent/check/pass/service:web')
      await keepSession()
      const { Stats } = await leader.get<{
        readonly Stats: { readonly raft: { readonly commit_index: string } }
      }>('/v1/agent/self')
      if (Stats.raft.commit_index !== lastIndex) sinceMs = performance.now()
      lastIndex = Stats.raft.commit_index
      return performance.now() - sinceMs > reportedMs
    },
    10 * reportedMs,
  )
  expect(await client.get(`/v1/session/info/${session}`)).toHaveLength(1)
  expect(await client.get('/v1/health/state/critical')).toEqual([])
})
