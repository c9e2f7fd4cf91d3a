/** What `docker compose down` and `up` do to a cluster: all agents stop, and return at other addresses. */
import { rmSync } from 'node:fs'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

test('a client agent with its data finds the cluster again, whether the servers keep their volumes or not', async () => {
  const cluster = TestCluster.withDefaultTiming(await claimNet())
  onTestFinished(() => cluster.stop())
  onTestFailed(() => console.log(cluster.output()))
  const numbers = [1, 2, 3]
  const hosts = numbers.map((number) => cluster.host(number))
  const client = cluster.client(9, 'client')
  let agents: AgentProcess[] = []
  const down = () => Promise.all(agents.map((agent) => agent.kill('SIGTERM')))
  const up = async (shift: number): Promise<void> => {
    const server = (number: number): AgentProcess =>
      cluster.server(((number + shift) % 3) + 1, `consul-${number}`, {
        hosts,
        dataDir: cluster.dataDir(number),
      })
    agents = [...numbers.map(server), client]
    await Promise.all(agents.map((agent) => agent.start()))
    await eventually('the client writes', () => client.put(`/v1/kv/up-${shift}`, 'x').then(() => true))
    await eventually(
      'all are healthy',
      async () => (await client.get<unknown[]>('/v1/health/state/passing')).length === 4,
    )
  }
  const keys = () => eventually('the client reads', () => client.get<string[]>('/v1/kv/?keys'))

  await up(0)
  await down()
  await up(1)
  expect(await keys()).toEqual(['up-0', 'up-1'])
  await down()
  for (const number of numbers) rmSync(cluster.dataDir(number), { recursive: true })
  await up(2)
  expect(await keys()).toEqual(['up-2'])
})
