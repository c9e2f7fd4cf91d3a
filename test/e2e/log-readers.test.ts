/** An agent whose log nobody can take any more. */
import { spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const host = `${net}.1`
const api = new ApiClient({ address: `${host}:8500` })

/** Starts one that writes to `stdout`; `gone` has its end. */
function start(stdout: 'pipe' | number) {
  const agent = spawn(proconsul, ['agent', '-dev', `-bind=${host}`, `-client=${host}`, '-log-level=trace'], {
    stdio: ['ignore', stdout, 'pipe'],
  })
  const gone = new Promise<number | null>((resolve) => agent.on('exit', resolve))
  onTestFinished(async () => {
    agent.kill('SIGKILL')
    await gone
  })
  const serves = () =>
    eventually('it serves', async () => (await api.request('PUT', '/v1/kv/a')).status === 200)
  return { agent, gone, serves }
}

test('the agent continues after the reader of its log has ended, until it is stopped', async () => {
  const { agent, gone, serves } = start('pipe')
  await serves()
  agent.stdout?.destroy()
  agent.stderr?.destroy()
  const service = JSON.stringify({ Name: 'web' })
  for (let count = 0; count < 3; count++) {
    // Each is a line in the log.
    await api.request('PUT', '/v1/agent/service/register', { body: service })
    await api.request('PUT', '/v1/agent/service/deregister/web')
    await serves()
  }
  agent.kill('SIGTERM')
  expect(await gone).toBe(1)
})

test('it serves when the disk is full that its log is written to', async () => {
  const full = openSync('/dev/full', 'w')
  const { agent, gone, serves } = start(full)
  closeSync(full)
  await serves()
  agent.kill('SIGTERM')
  expect(await gone).toBe(1)
})
