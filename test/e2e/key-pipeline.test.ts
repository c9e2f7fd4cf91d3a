/** The pipeline of docs/keys.md, as printed there, with no more permissions than the reference lists. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { directoryOf } from '../cli/kv/world.ts'
import { management } from '../support/acl-world.ts'
import { AgentProcess, proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${management}" default = "${management}" } }`
const agent = new AgentProcess(`${await claimNet()}.1`, 's1', ['-dev', `-hcl=${acl}`])
afterAll(() => agent.kill())

const guide = readFileSync(join(import.meta.dirname, '../../docs/keys.md'), 'utf8')
const script = [...guide.matchAll(/```sh\n([^`]*plan\.txt[^`]*)```/g)].map(([, block]) => block).join('')
const Rules = `
  key_prefix "config/shop/" { policy = "write" }
  key_prefix "config/shop/secrets/" { policy = "deny" }
  key_prefix "locks/shop/" { policy = "write" }
  session "s1" { policy = "write" }
  service "shop" { policy = "read" }
  node_prefix "" { policy = "read" }`

test('a cancelled pipeline fails, and its retry passes only while the service is healthy', async () => {
  await agent.start()
  await eventually('it has sessions', () => agent.put('/v1/session/create'))
  await agent.put('/v1/acl/policy', { Name: 'pipeline', Rules })
  const SecretID = '33333333-3333-4333-8333-333333333333'
  await agent.put('/v1/acl/token', { SecretID, Policies: [{ Name: 'pipeline' }] })
  await agent.put('/v1/kv/config/shop/secrets/db', '1')
  await agent.put('/v1/agent/service/register', { Name: 'shop', Check: { TTL: '1h', Status: 'passing' } })
  const untilHealthy = (count: number) =>
    eventually(
      'the catalog knows',
      async () => (await agent.get<unknown[]>('/v1/health/service/shop?passing')).length === count,
    )
  const cwd = directoryOf({ 'shop/data.yaml': 'limit: 20' })
  symlinkSync(proconsul, join(cwd, 'proconsul'))
  const env = {
    ...process.env,
    PATH: `${cwd}:${process.env['PATH']}`,
    CONSUL_HTTP_ADDR: `${agent.host}:8500`,
    CONSUL_HTTP_TOKEN: SecretID,
  }

  /** Cancels it once it has written something. Its shell survives that, as in a runner that traps the signal. */
  async function run() {
    const child = spawn('sh', ['-ec', `trap : TERM\n${script}`], { cwd, env, detached: true })
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)))
    child.stdout.on(
      'data',
      (chunk) => String(chunk).includes('Applied') && process.kill(-(child.pid as number)),
    )
    const [code] = (await once(child, 'close')) as [number]
    return { code, output }
  }

  await untilHealthy(1)
  expect(await run()).toEqual({ code: 5, output: expect.stringMatching(/interrupted.+To undo/) })
  expect(await run()).toEqual({ code: 0, output: expect.stringContaining('1 healthy instance of 1') })
  await agent.put('/v1/agent/check/fail/service:shop')
  await untilHealthy(0)
  expect(await run()).toEqual({ code: 1, output: expect.stringContaining('no healthy instance') })
  expect(await agent.get('/v1/kv/config/shop/secrets/db?raw')).toBe(1)
})
