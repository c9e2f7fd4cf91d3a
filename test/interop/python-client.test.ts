/** Debian's Python client, `python3-consul2`; what it does is in python-client.py. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { endOf } from './program.ts'

const net = await claimNet()
const key = Buffer.alloc(32, 1).toString('base64')
const agent = new AgentProcess(`${net}.1`, 'python', ['-dev', `-encrypt=${key}`])

beforeAll(async () => {
  await agent.start()
  // Sessions need a node that is known to be alive.
  await eventually('the agent is in the catalog', async () => {
    const checks = await agent.get<{ CheckID: string }[]>('/v1/health/node/python')
    return checks.some(({ CheckID }) => CheckID === 'serfHealth')
  })
})
afterAll(() => agent.kill())

test('a Python client uses keys, locks, services, checks, the catalog, searches, events, snapshots and operator calls', async () => {
  const script = join(import.meta.dirname, 'python-client.py')
  // Not the first Python of PATH: Debian's own has Debian's packages.
  const { code, output } = await endOf('/usr/bin/python3', ['-W', 'ignore', script, agent.host])
  expect(code, `${output}\n${agent.output}`).toBe(0)
  expect(output).toMatch(/^Ran 12 tests/m)
})
