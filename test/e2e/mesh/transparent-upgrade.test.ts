/** Transparent proxies during an upgrade: a server that is held at the last release's level, and a client agent of each release. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { oldRelease } from '../../support/old-release.ts'
import { SimulatedEnvoy } from '../../support/simulated-envoy.ts'
import { dig } from '../namespaces/world.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-transparent-'))
const settings = join(folder, 'server.hcl')
const agentAt = (number: number, name: string, ...flags: string[]): AgentProcess =>
  new AgentProcess(`${net}.${number}`, name, [`-data-dir=${join(folder, name)}`, ...flags])
const server = agentAt(1, 'server', '-server', '-bootstrap-expect=1', `-config-file=${settings}`)
const client = agentAt(2, 'client', `-retry-join=${server.host}`, '-grpc-port=8502')
const old = agentAt(3, 'old', `-retry-join=${server.host}`)
const agents = [server, client, old]

const register = (agent: AgentProcess, Name: string, Proxy: object = {}): Promise<string> =>
  agent.put('/v1/agent/service/register', {
    Name,
    Port: 8_080,
    Connect: { SidecarService: { Checks: [{ TTL: '1h', Status: 'passing' }], Proxy } },
  })

/** The condition `proxy-outdated` repeats this status after 30 s. */
const status = async (): Promise<string> => JSON.stringify(await client.get('/v1/agent/connect/xds?all'))

beforeAll(async () => {
  writeFileSync(settings, 'format_level = 9')
  old.program = oldRelease('0.10.0')
  await server.start()
  await Promise.all([client.start(), old.start()])
  await eventually('the authority is ready', () => client.get('/v1/agent/connect/ca/leaf/web'))
})
beforeEach(() => onTestFailed(() => console.log(agents.map(({ output }) => output).join('\n---\n'))))
afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

test('at level 9 only listed upstreams work, the proxy says why, and it heals at the rise', async () => {
  await register(old, 'early')
  const address = await eventually('the name has an address', () =>
    client.get<string>('/v1/internal/mesh/virtual-ip/early').then((each) => each || undefined),
  )
  await register(client, 'web', {
    Mode: 'transparent',
    Upstreams: [{ DestinationName: 'listed', LocalBindPort: 9_191 }],
  })
  const envoy = new SimulatedEnvoy(`http://${client.host}:8502`, 'web-sidecar-proxy')
  onTestFinished(() => envoy.close())
  await eventually('Envoy has the listed upstream', () => envoy.has('listener', 'listed'))
  await eventually('the agent says why', async () => (await status()).includes('need format level 10'))
  expect(await status()).toContain('"outdated"')
  expect(envoy.has('listener', 'transparent_listener')).toBe(false)

  await server.kill('SIGTERM')
  writeFileSync(settings, '')
  await server.start()
  await eventually('Envoy routes the counted address', () => envoy.has('listener', address))
  await eventually('the proxy is up to date', async () => !/"outdated"|format level/.test(await status()))
})

test('an agent of 0.10.0 resolves a hashed address, and refuses the mode', async () => {
  await register(old, 'api')
  await eventually('the name resolves', async () =>
    (await dig(old, 'api.virtual.consul')).includes('240.178.44.185'),
  )
  await expect(register(old, 'caller', { Mode: 'transparent' })).rejects.toThrow(
    'there are no transparent proxies',
  )
})
