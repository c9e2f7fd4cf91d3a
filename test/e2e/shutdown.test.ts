/** A cluster of three whose servers leave on SIGTERM is shut down and started again, in whatever order. */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const cluster = new TestCluster(net, ['-hcl=leave_on_terminate = true'])
const [first, second, third] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess]

beforeAll(async () => {
  await cluster.start()
  await first.put('/v1/kv/kept', 'yes')
})
afterAll(() => cluster.stop())

const inTurn = async (servers: readonly AgentProcess[]): Promise<void> => {
  for (const server of servers) expect(await server.kill('SIGTERM')).toBe(1)
}
const atOnce = async (servers: readonly AgentProcess[]): Promise<void> => {
  await Promise.all(servers.map((server) => server.kill('SIGTERM')))
}

test.each([
  ['one after the other', inTurn, [first, second]],
  ['all at once', atOnce, [second, third]],
  ['the last two first', (all: readonly AgentProcess[]) => inTurn(all.toReversed()), [first, third]],
])('stopped %s, any two of three lead again with all data', async (_, stop, back) => {
  onTestFailed(() => console.log(cluster.output()))
  await cluster.leader()
  await stop(cluster.servers)
  await Promise.all(back.map((server) => server.start()))
  const leader = await cluster.leader(back)
  expect((await leader.api.request('GET', '/v1/kv/kept', { query: 'raw' })).body.toString()).toBe('yes')
  await Promise.all(
    cluster.servers.filter((server) => !back.includes(server)).map((server) => server.start()),
  )
})
