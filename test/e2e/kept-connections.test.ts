/** A client agent keeps its connection, so the server must say when its certificate no longer is what the agent has checked. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentProcess, fromSources } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { OpensslAuthority } from '../support/openssl.ts'

const net = await claimNet()

test("a server's new certificate is checked, and so is its expiry, while requests go on", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-kept-'))
  const authority = new OpensslAuthority(folder)
  const issue = (days = 300) => authority.issue('server', { names: 'DNS:server.dc1.consul', days })
  const { cert, key } = issue()
  const trust = `ca_file = "${authority.file}" verify_outgoing = true`
  const server = new AgentProcess(`${net}.1`, 'server', [
    '-dev',
    `-hcl=tls { defaults { ${trust} cert_file = "${cert}" key_file = "${key}" } }`,
  ])
  const client = new AgentProcess(`${net}.2`, 'client', [
    `-data-dir=${folder}/data`,
    `-retry-join=${server.host}`,
    `-hcl=tls { defaults { ${trust} } }`,
  ])
  client.program = fromSources
  client.environment = {
    PROCONSUL_NODE_OPTIONS: `--import=${join(import.meta.dirname, '../bench/short-timers.ts')}`,
    TEST_REBALANCE_MS: '500',
  }
  onTestFailed(() => console.log(server.output, client.output))
  onTestFinished(async () => {
    await Promise.all([server.kill(), client.kill()])
    rmSync(folder, { recursive: true })
  })
  await Promise.all([server.start(), client.start()])
  await eventually('the client writes', () => client.put('/v1/kv/a', '1'))
  const connections = () =>
    execFileSync('ss', ['-Htn', 'state', 'established', 'dst', `${server.host}:8300`], { encoding: 'utf8' })
      .trim()
      .split('\n').length
  const before = connections()

  issue(20 / 86_400)
  await server.put('/v1/agent/reload')
  // The old connection is closed only when it has been idle for a minute.
  await eventually('the client opens another connection', () => connections() > before)
  await eventually('the client notices the expiry', () => client.output.includes('certificate has expired'))
  expect(await client.put('/v1/kv/a', '2')).toBe('true')
})
