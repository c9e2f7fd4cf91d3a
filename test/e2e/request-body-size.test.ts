/** `limits.http_max_request_body_size`, from a file to the listener. */
import { expect, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'

test('the limit applies to registrations, but not to keys and transactions', async () => {
  const limit = '-hcl=limits { http_max_request_body_size = 1000 }'
  const agent = new AgentProcess(`${await claimNet()}.1`, 's1', ['-dev', limit])
  onTestFinished(async () => {
    await agent.kill()
  })
  await agent.start()
  async function put(path: string, json: unknown): Promise<string> {
    const reply = await fetch(`http://${agent.host}:8500/v1/${path}`, {
      method: 'PUT',
      body: JSON.stringify(json),
    })
    return `${reply.status} ${await reply.text()}`
  }
  const long = 'abcd'.repeat(500)
  expect(await put('agent/service/register', { Name: 'web' })).toMatch(/^200/)
  expect(await put('agent/service/register', { Name: 'web', Tags: [long] })).toMatch(
    /^413 .*1000 bytes.*limits\.http_max_request_body_size/,
  )
  expect(await put('kv/a', long)).toMatch(/^200/)
  expect(await put('txn', [{ KV: { Verb: 'set', Key: 'a', Value: long } }])).toMatch(/^200/)
})
