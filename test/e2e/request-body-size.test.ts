/** `limits.http_max_request_body_size`, from a file to the listener. */
import { expect, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'

test.each([0, 1])(
  'with %i threads, the limit applies to registrations, but not to keys and transactions',
  async (threads) => {
    const limit = '-hcl=limits { http_max_request_body_size = 1000 }'
    const agent = new AgentProcess(`${await claimNet()}.1`, 's1', [
      '-dev',
      limit,
      `-hcl=performance { http_threads = ${threads} }`,
    ])
    onTestFinished(async () => {
      await agent.kill()
    })
    await agent.start()
    async function put(path: string, json: unknown, isChunked = false): Promise<string> {
      const text = JSON.stringify(json)
      const reply = await fetch(`http://${agent.host}:8500/v1/${path}`, {
        method: 'PUT',
        body: isChunked ? new Blob([text]).stream() : text,
        duplex: 'half',
      })
      return `${reply.status} ${await reply.text()}`
    }
    const long = 'abcd'.repeat(500)
    expect(await put('agent/service/register', { Name: 'web' })).toMatch(/^200/)
    expect(await put('agent/service/register', { Name: 'web', Tags: [long] })).toMatch(
      /^413 .*1000 bytes.*limits\.http_max_request_body_size/,
    )
    expect(await put('agent/service/register', { Name: 'web', Tags: [long] }, true)).toMatch(/^413/)
    expect(await put('kv/a', long)).toMatch(/^200/)
    expect(await put('txn', [{ KV: { Verb: 'set', Key: 'a', Value: long } }])).toMatch(/^200/)
  },
)
