/** A server that was away for longer than the others remember, while 100 MB were written. */
import { afterAll, beforeAll, onTestFailed, test } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const cluster = new TestCluster(net)
/** The largest value that a key may have by default: more than one entry of the log. */
const valueBytes = 524_288

beforeAll(() => cluster.start())
afterAll(() => cluster.stop())

function write(agent: AgentProcess, number: number): Promise<string> {
  return agent.put(`/v1/kv/big/${number % 4}`, `${number} `.padEnd(valueBytes, '.'))
}

async function newestAt(agent: AgentProcess, number: number): Promise<number> {
  const { body } = await agent.api.request('GET', `/v1/kv/big/${number % 4}`, { query: 'raw' })
  return Number.parseInt(body.toString(), 10)
}

test('a server that is too far behind for the log receives a snapshot, and later writes', async () => {
  onTestFailed(() => console.error(cluster.output()))
  const leader = await cluster.leader()
  const away = cluster.servers.find((server) => server !== leader) as AgentProcess
  await away.kill()
  for (let number = 1; number <= 200; number++) await write(leader, number)
  await away.start()
  let last = 200
  await eventually('it has the newest value', async () => {
    await write(leader, ++last)
    return (await newestAt(away, last)) === last
  })
  await eventually('its log says how', () => away.output.includes('installed a snapshot from the leader'))
})
