/** The commands for configuration against Consul, which does not list changes. */
import { expect, onTestFinished, test } from 'vitest'
import { runWith } from '../cli/fake-environment.ts'
import { directoryOf, numbered } from '../cli/kv/world.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { need } from './program.ts'

const net = await claimNet()

test('diff, sync and search work against Consul, and the others say what is missing', async () => {
  const agent = new AgentProcess(`${net}.1`, 'n1', ['-dev'])
  agent.program = need('consul')
  onTestFinished(() => agent.kill().then(() => {}))
  await agent.start()
  await eventually('it takes a write', () => agent.put('/v1/kv/p/old', '1'))
  const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500` }
  const kv = (line: string) => runWith(['kv', ...line.split(' ')], { environment })
  const parsed = { 'a.jsonc': '{"needle": 1,}', 'a.yml': 'a: 1', 'a.toml': 'a = 1', 'a.xml': '<a/>' }
  const root = directoryOf({ ...numbered(130), ...parsed, empty: '', large: 'x'.repeat(500_000) })
  expect((await kv(`diff ${root} p`)).code).toBe(2)
  // As a process, which shows that the bundle has every parser.
  const synced = await run(
    ['kv', 'sync', '-split', '-prune', '-max-deletes=1', '-exclude=*.md', root, 'p'],
    environment,
  )
  expect(synced, synced.stderr).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/Applied changes [\d, ]+\. No undo is offered/),
  })
  expect((await kv(`diff -prune ${root} p`)).code).toBe(0)
  expect((await kv('search needle')).stdout).toBe('p/a.jsonc:1\n')
  for (const line of ['changes p', 'revert p 5'])
    expect(await kv(line)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('probably runs Consul'),
    })
  const verified = await kv(`sync -verify=1s -service=shop ${directoryOf({ a: '1' })} q`)
  expect(verified).toMatchObject({ code: 1, stderr: expect.stringContaining('Consul lacks') })
})
