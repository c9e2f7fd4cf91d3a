/** Consul with certificates from our commands, and Consul's command line at our HTTPS port. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'
import { need } from './program.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-tls-'))
for (const line of ['ca create', 'cert create -server', 'cert create -client', 'cert create -cli'])
  execFileSync(proconsul, ['tls', ...line.split(' ')], { cwd: folder, stdio: 'ignore' })

const file = (name: string): string => join(folder, name)
const pairOf = (role: string): Record<'cert_file' | 'key_file', string> => ({
  cert_file: file(`dc1-${role}-consul-0.pem`),
  key_file: file(`dc1-${role}-consul-0-key.pem`),
})
/** What Consul 1.8 knows, and we too. */
const settingsFor = (role: string): string =>
  JSON.stringify({
    ca_file: file('consul-agent-ca.pem'),
    ...pairOf(role),
    verify_incoming: true,
    verify_outgoing: true,
    verify_server_hostname: true,
    ports: { https: 8501 },
  })
const args = (name: string, role: string): string[] => [
  `-data-dir=${file(name)}`,
  `-hcl=${settingsFor(role)}`,
]

const server = new ConsulProcess(`${net}.21`, 'consul-1', [
  '-server',
  '-bootstrap',
  ...args('consul-1', 'server'),
])
const client = new ConsulProcess(`${net}.22`, 'web-1', [`-join=${server.host}`, ...args('web-1', 'client')])
const ours = new AgentProcess(`${net}.23`, 'ours-1', ['-server', '-bootstrap', ...args('ours-1', 'server')])
const agents = [server, client, ours]

beforeAll(async () => {
  await Promise.all([server.start(), ours.start()])
  await client.start()
})
afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

test('agents of Consul accept each other', async () => {
  onTestFailed(() => console.log(server.output, client.output))
  // The client agent writes through port 8300 of the server, which demands a certificate.
  await eventually('the client reaches the server', () => client.put('/v1/kv/a', '1').catch(() => ''))
  expect(await server.get('/v1/kv/a')).toMatchObject([{ Key: 'a' }])
})

test.each([
  ['of Consul at our agent', need('consul'), ours],
  ['of ours at an agent of Consul', proconsul, server],
])('the command line %s uses HTTPS with such a certificate', async (_, program, agent) => {
  onTestFailed(() => console.log(agent.output))
  const { cert_file: cert, key_file: key } = pairOf('cli')
  const environment = {
    CONSUL_HTTP_ADDR: `${agent.host}:8501`,
    CONSUL_HTTP_SSL: 'true',
    CONSUL_CACERT: file('consul-agent-ca.pem'),
    CONSUL_TLS_SERVER_NAME: 'server.dc1.consul',
  }
  const asked = ['members', `-client-cert=${cert}`, `-client-key=${key}`]
  expect(await run(asked, environment, program)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(agent.name),
  })
  expect(await run(['members'], environment, program)).toMatchObject({
    code: 1,
    // In TLS 1.3 the client sends its request before it can receive the alert, so it may see the closed connection first.
    stderr: expect.stringMatching(/certificate|broken pipe|connection reset|ECONNRESET|EPIPE/),
  })
})
