/** A call that an Envoy extension refuses under Consul is refused after a migration, on both kinds of agent. */
import { once } from 'node:events'
import { request } from 'node:https'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { EnvoyProcess } from '../../support/envoy.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ConsulProcess } from '../consul-process.ts'
import { Folder, need, outputOf } from '../program.ts'
import { call, httpApplication } from './envoy-mesh.ts'

const isCurrent = (await outputOf('consul', ['version'])).startsWith('Consul v1.22.')
const net = await claimNet()
const folder = new Folder()
const flags = (name: string): string[] => [
  `-data-dir=${join(folder.path, name)}`,
  '-hcl=connect { enabled = true } ports { grpc = 8502 grpc_tls = -1 } retry_interval = "1s"',
]
const asServer = ['-server', '-bootstrap', '-hcl=performance { raft_multiplier = 1 }']
const gate = folder.write('gate.hcl', '')
const old = new ConsulProcess(`${net}.1`, 'old', [...asServer, ...flags('old')])
const ours = new AgentProcess(`${net}.2`, 'ours', [...asServer, ...flags('ours'), `-config-file=${gate}`])
const kept = new ConsulProcess(`${net}.3`, 'kept', [`-retry-join=${ours.host}`, ...flags('kept')])
const application = httpApplication('private')
const envoys: EnvoyProcess[] = []
const ports = { plain: 21_000, guarded: 21_001 }

const Script = `function envoy_on_request(request)
  if request:headers():get("key") ~= "right" then request:respond({[":status"] = "401"}, "no key") end
end`
const Arguments = { ProxyType: 'connect-proxy', Listener: 'inbound', Script }
const defaults = (Name: string): object => ({ Kind: 'service-defaults', Name, Protocol: 'http' })

async function startSidecars(agent: AgentProcess): Promise<void> {
  const { host } = agent
  for (const [name, Port] of Object.entries(ports)) {
    const Upstreams = [{ DestinationName: 'guarded', LocalBindAddress: host, LocalBindPort: Port + 1_000 }]
    const Proxy = {
      Upstreams,
      DestinationServiceName: name,
      LocalServiceAddress: `${net}.9`,
      LocalServicePort: 8080,
    }
    const Name = `${name}-proxy`
    await eventually(`${Name} is registered`, () =>
      agent
        .put('/v1/agent/service/register', { Kind: 'connect-proxy', Name, Address: host, Port, Proxy })
        .then(() => true),
    )
    const start = {
      agent: host,
      admin: `${host}:${Port - 2_000}`,
      flags: [`-proxy-id=${Name}`, `-grpc-addr=${host}:8502`],
    }
    envoys.push(new EnvoyProcess({ ...start, ...(agent !== ours && { program: need('consul') }) }))
  }
}

/** The statuses of the plain service, and of the guarded one without and with its key. */
async function statusesAt(agent: AgentProcess): Promise<number[]> {
  const leaf = await agent.get<{ CertPEM: string; PrivateKeyPEM: string }>('/v1/agent/connect/ca/leaf/caller')
  const tls = { cert: leaf.CertPEM, key: leaf.PrivateKeyPEM, rejectUnauthorized: false }
  const status = async (port: number, key: string): Promise<number> =>
    (await call({ host: agent.host, port, headers: { key }, ...tls }, request)).status
  return [
    await status(ports.plain, ''),
    await status(ports.guarded, ''),
    await status(ports.guarded, 'right'),
  ]
}

const answers = (agent: AgentProcess, ...statuses: number[]): Promise<unknown> =>
  eventually(`the sidecars on ${agent.name} answer`, async () => {
    expect(await statusesAt(agent)).toEqual(statuses)
    return true
  })

const command = (agent: AgentProcess, ...args: string[]) =>
  run(args, { CONSUL_HTTP_ADDR: `${agent.host}:8500` }, agent.program)

beforeAll(async () => {
  if (!isCurrent) return
  await Promise.all([old.start(), ours.start(), once(application.listen(8080, `${net}.9`), 'listening')])
  await eventually('the authority signs', () => old.get('/v1/agent/connect/ca/leaf/caller'))
  await old.put('/v1/config', defaults('plain'))
  const EnvoyExtensions = [{ Name: 'builtin/lua', Required: true, Arguments }]
  await old.put('/v1/config', { ...defaults('guarded'), EnvoyExtensions })
})

afterAll(async () => {
  await Promise.all([
    ...envoys.map((envoy) => envoy.kill()),
    ...[old, ours, kept].map((agent) => agent.kill()),
  ])
  application.close()
  folder.remove()
})

test.runIf(isCurrent)(
  "Consul's agent applies the extension, and ours closes the service until it is removed",
  async () => {
    await startSidecars(old)
    await answers(old, 200, 401, 200)
    const { code, stdout, stderr } = await command(ours, 'migrate', `http://${old.host}:8500`)
    expect([code !== 0, stdout + stderr]).toEqual([
      true,
      expect.stringContaining('guarded: the Envoy extension builtin/lua'),
    ])

    const file = join(folder.path, 'state.snap')
    expect(await command(old, 'snapshot', 'save', file)).toMatchObject({ code: 0 })
    await old.kill()
    expect(await command(ours, 'snapshot', 'restore', file)).toMatchObject({ code: 0 })
    folder.write('gate.hcl', 'accept_consul_agents = true')
    expect(await command(ours, 'reload')).toMatchObject({ code: 0 })
    await kept.start()
    await Promise.all([startSidecars(ours), startSidecars(kept)])
    await answers(kept, 200, 401, 200)
    await answers(ours, 200, 403, 403)
    await eventually('the agent says why', async () =>
      /proxy-closed.*builtin\/lua/.test((await command(ours, 'info')).stdout),
    )
    expect((await command(ours, 'connect', 'explain', 'plain', 'guarded')).stdout).toContain(
      'cannot apply the Envoy extension',
    )
    expect(await kept.get('/v1/discovery-chain/guarded')).toMatchObject({
      Chain: { EnvoyExtensions: [{ Arguments }] },
    })

    await ours.put('/v1/config', defaults('guarded'))
    await answers(ours, 200, 200, 200)
  },
)
