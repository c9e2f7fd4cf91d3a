/** The SDK with an agent of Proconsul. `test/interop/sdk.test.ts` does the same with Consul. */
import { expect, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { testTasks } from '../sdk/tasks.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'sdk', ['-dev'])
testTasks(agent)

test('earlier values of a key can be read', async () => {
  const { kv } = new Client({ address: `${agent.host}:8500` })
  expect(await kv.history('limit')).toEqual([])
  await kv.set('limit', '10')
  await kv.set('limit', '20')
  await kv.delete('limit')
  const versions = await kv.history('limit')
  expect(versions.map(({ Deleted, text }) => (Deleted ? 'deleted' : text))).toEqual(['deleted', '20', '10'])
})
