/**
 * A mesh on two client agents of Consul moves to our server and back, under traffic, as `docs/moving-from-consul.md` describes.
 * With a current Consul, the proxies are Envoys, with both gateways. Older releases cannot serve today's Envoy, and run their own proxy.
 */
import { once } from 'node:events'
import { readFileSync, rmSync } from 'node:fs'
import type { Server } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { EnvoyProcess } from '../../support/envoy.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { ConsulProcess } from '../consul-process.ts'
import { Folder, need, outputOf } from '../program.ts'
import { call, httpApplication, succeeded, Traffic } from './envoy-mesh.ts'

const version = /v(\d+\.\d+)/.exec(await outputOf('consul', ['version']))?.[1] ?? ''
const hasEnvoy = Number(version.split('.')[1]) >= 20
const net = await claimNet()
const folder = new Folder()
const file = (name: string): string => join(folder.path, name)
const [serverHost, front, back] = [`${net}.1`, `${net}.2`, `${net}.3`]
const flags = (data: string): string[] => [
  `-data-dir=${file(data)}`,
  ...[serverHost, front, back].map((host) => `-retry-join=${host}`),
  '-hcl=retry_interval = "1s" connect { enabled = true } ports { grpc = 8502 } disable_update_check = true',
]
const serverFlags = (data: string): string[] => [
  ...flags(data),
  '-server',
  '-bootstrap',
  '-hcl=performance { raft_multiplier = 1 }',
]
const gate = folder.write('gate.hcl', '')
const first = new ConsulProcess(serverHost, 'server', serverFlags('first'))
const ours = new AgentProcess(serverHost, 'server', [...serverFlags('ours'), `-config-file=${gate}`])
const last = new ConsulProcess(serverHost, 'server', [...serverFlags('last'), `-config-file=${gate}`])
const client = (host: string, name: string): AgentProcess =>
  new ConsulProcess(host, name, [...flags(name), `-config-file=${folder.write(`${name}.json`, '{}')}`])
const [caller, callee] = [client(front, 'front'), client(back, 'back')]
const agents = [first, ours, last, caller, callee]
const proxies = new Map<string, EnvoyProcess | ProxyProcess>()
const definitions: { readonly agent: AgentProcess; readonly service: object }[] = []
const applications: Server[] = []
const traffic = new Traffic()
const passing = { tcp: `${back}:8001`, interval: '1s', timeout: '1m', status: 'passing' }
const ports = { db: 9001, outside: 9002, cache: 9003, ingress: 9080 }

const reaches = async (port: number): Promise<true | string> =>
  succeeded(
    await call({
      host: front,
      port,
      headers: { host: 'db.ingress.consul' },
      signal: AbortSignal.timeout(30_000),
    }),
  )
const opens = (port: number): Promise<unknown> =>
  eventually(`port ${port} answers`, async () => (await reaches(port)) === true)
const closes = (port: number): Promise<unknown> =>
  eventually(`port ${port} is denied`, async () => (await reaches(port).catch(String)) !== true)

async function command(agent: AgentProcess, ...args: string[]): Promise<string> {
  const outcome = await run(args, { CONSUL_HTTP_ADDR: `${agent.host}:8500` }, agent.program)
  expect(outcome).toMatchObject({ code: 0 })
  return outcome.stdout + outcome.stderr
}

async function serve(name: string, port: number): Promise<void> {
  const application = httpApplication(name)
  applications.push(application)
  await once(application.listen(port, back), 'listening')
}

async function startProxy(agent: AgentProcess, id: string, definition: object): Promise<void> {
  const { host } = agent
  const service = { Name: id, Address: host, check: passing, ...definition }
  definitions.push({ agent, service })
  await agent.put('/v1/agent/service/register', service)
  const program = need('consul')
  const start = {
    agent: host,
    admin: `${host}:${19000 + proxies.size}`,
    flags: [`-proxy-id=${id}`, `-grpc-addr=${host}:8502`],
    program,
  }
  proxies.set(id, hasEnvoy ? new EnvoyProcess(start) : new ProxyProcess(host, [`-proxy-id=${id}`], program))
}

async function startSidecar(
  agent: AgentProcess,
  Name: string,
  Port: number,
  proxy: object = {},
): Promise<void> {
  const sidecar_service = { check: passing, proxy: { local_service_address: agent.host, ...proxy } }
  await startProxy(agent, `${Name}-sidecar-proxy`, { Name, Port, connect: { sidecar_service } })
}

async function startGateways(): Promise<void> {
  await serve('outside', 8002)
  await first.put('/v1/catalog/register', {
    Node: 'elsewhere',
    Address: back,
    Service: { Service: 'outside', Port: 8002 },
  })
  const Listeners = [{ Port: ports.ingress, Protocol: 'http', Services: [{ Name: 'db' }] }]
  await first.put('/v1/config', { Kind: 'ingress-gateway', Name: 'entrance', Listeners })
  await first.put('/v1/config', {
    Kind: 'terminating-gateway',
    Name: 'exit',
    Services: [{ Name: 'outside' }],
  })
  await startProxy(caller, 'entrance', { Kind: 'ingress-gateway' })
  await startProxy(callee, 'exit', { Kind: 'terminating-gateway', Port: 8443 })
}

const intend = (
  agent: AgentProcess,
  SourceName: string,
  DestinationName: string,
  Action = 'allow',
): Promise<unknown> =>
  eventually('the intention is written', async () => {
    const body = JSON.stringify({ SourceName, DestinationName, Action, SourceType: 'consul' })
    return (await agent.api.request('POST', '/v1/connect/intentions', { body })).status === 200
  })

const failuresExcept = async (port?: number): Promise<readonly string[]> =>
  (await traffic.takeFailures()).filter((failure) => !failure.startsWith(`${port}:`))

/** Consul's own proxy asks a server at each connection, so only Envoy keeps serving without one. */
async function afterOutage(exempt?: number): Promise<void> {
  for (const agent of [caller, callee])
    await eventually(
      `${agent.name} reaches a server`,
      async () => (await agent.get<unknown[]>('/v1/health/connect/db?passing')).length === 1,
    )
  const failures = await failuresExcept(exempt)
  if (hasEnvoy) expect(failures).toEqual([])
}

beforeAll(async () => {
  await Promise.all([first, caller, callee].map((agent) => agent.start()))
  await eventually('the authority signs', () => first.get('/v1/agent/connect/ca/leaf/first'))
  await first.put('/v1/config', { Kind: 'service-defaults', Name: 'db', Protocol: 'http' })
  await first.put('/v1/config', { Kind: 'service-resolver', Name: 'db', ConnectTimeout: '7s' })
  await intend(first, '*', '*', 'deny')
  for (const [source, destination] of [
    ['web', 'db'],
    ['web', 'outside'],
    ['entrance', 'db'],
  ] as const)
    await intend(first, source, destination)
  await Promise.all([serve('db', 8001), serve('cache', 8003)])
  const upstreams = (['db', 'outside', 'cache'] as const).map((name) => ({
    destination_name: name,
    local_bind_address: front,
    local_bind_port: ports[name],
  }))
  await startSidecar(callee, 'db', 8001)
  await startSidecar(caller, 'web', 8000, { upstreams })
  if (hasEnvoy) await startGateways()
  const used = hasEnvoy ? [ports.db, ports.outside, ports.ingress] : [ports.db]
  for (const port of used) await opens(port)
  traffic.start(Object.fromEntries(used.map((port) => [port, () => reaches(port)])))
})
beforeEach(() => {
  onTestFailed(() =>
    console.log(
      ...[...agents, ...proxies.values()].map(
        ({ output }) => `
---
${output.slice(-3_000)}`,
      ),
    ),
  )
})
afterAll(async () => {
  await traffic.stop()
  await Promise.all([...agents, ...proxies.values()].map((each) => each.kill()))
  for (const application of applications) application.close()
  folder.remove()
})

test('our server takes the place of that of Consul', async () => {
  const report = await run(['migrate', `http://${serverHost}:8500`])
  expect(report).toMatchObject({ code: 0, stdout: expect.stringMatching(/config entries, 1 CA root/) })
  await command(first, 'snapshot', 'save', file('there.snap'))
  await first.kill('SIGTERM')
  folder.write(
    'gate.hcl',
    `accept_consul_agents = false node_id = "${readFileSync(file('first/node-id'), 'utf8')}"`,
  )
  await ours.start()
  await eventually('it leads', () => ours.get('/v1/agent/connect/ca/leaf/first'))
  await command(ours, 'snapshot', 'restore', file('there.snap'))
  folder.write('gate.hcl', readFileSync(gate, 'utf8').replace('false', 'true'))
  await ours.put('/v1/agent/reload')
  await afterOutage()
})

/** What Consul's agents complain of. */
const problems = (): readonly string[] =>
  [caller, callee].flatMap(({ output }) => output.match(/^.*\[(?:ERROR|WARN)\].*$/gm) ?? [])

test('after a new root, a new sidecar and a new intention reach the running proxies', async () => {
  for (const agent of [caller, callee]) agent.output = ''
  const Config = { PrivateKeyType: 'ec', PrivateKeyBits: 384 }
  await caller.put('/v1/connect/ca/configuration', { Provider: 'consul', Config })
  await startSidecar(callee, 'cache', 8003)
  await eventually(
    'it is in the catalog',
    async () => (await caller.get<unknown[]>('/v1/health/connect/cache?passing')).length === 1,
  )
  await closes(ports.cache)
  await intend(caller, 'web', 'cache')
  await opens(ports.cache)
  for (const agent of [caller, callee])
    await eventually(
      'it knows both roots',
      async () => (await agent.get<{ Roots: unknown[] }>('/v1/agent/connect/ca/roots')).Roots.length === 2,
    )
  expect(await traffic.takeFailures()).toEqual([])
  // Some errors from the outage are reported late.
  expect(problems().filter((line) => /rpc|decod/i.test(line) && !/Unavailable|EOF/.test(line))).toEqual([])
  expect(ours.output).not.toMatch(/\[ERROR\]|does not support/)
})

// Consul's agents spread the renewals over 30 seconds.
test.runIf(hasEnvoy)('the running proxies renew their leaves below the new root', async () => {
  for (const [id, envoy] of proxies) {
    if (!(envoy instanceof EnvoyProcess)) continue
    await eventually(`${id} has leaves with a cross-signed root`, async () => {
      const chains =
        (await envoy.admin('/config_dump')).match(/"certificate_chain": \{\s*"inline_string": ".*"/g) ?? []
      return chains.some((chain) => chain.split('BEGIN CERTIFICATE').length > 2)
    })
  }
  expect(await traffic.takeFailures()).toEqual([])
})

test('our agents take over the running proxies', async () => {
  for (const agent of [callee, caller]) {
    await agent.kill()
    agent.program = ours.program
    await agent.start()
    await afterOutage()
  }
  await command(caller, 'intention', 'delete', 'web', 'cache')
  await closes(ports.cache)
  await intend(caller, 'web', 'cache')
  await opens(ports.cache)
  expect(await traffic.takeFailures()).toEqual([])
})

test('a server of Consul takes its place again', async () => {
  const save = ['snapshot', 'save', '-format=consul']
  expect(await command(ours, ...save, file('back.snap'))).toContain('It needs Consul 1.13 or newer (')
  await command(ours, ...save, `-consul-version=${version}`, file('back.snap'))
  await Promise.all([ours, caller, callee].map((agent) => agent.kill()))
  for (const host of [caller, callee]) {
    for (const name of ['services', 'checks'])
      rmSync(join(host.dataDir, name), { recursive: true, force: true })
    const services = definitions.filter(({ agent }) => agent === host).map(({ service }) => service)
    folder.write(`${host.name}.json`, JSON.stringify({ services }))
    host.program = last.program
  }
  // Older releases cannot close their servers, so their agents start later.
  const setGate = (mode: string): string =>
    folder.write(
      'gate.hcl',
      hasEnvoy ? `limits { request_limits { mode = "${mode}", read_rate = 0, write_rate = 0 } }` : '',
    )
  setGate('enforcing')
  await Promise.all([last, ...(hasEnvoy ? [caller, callee] : [])].map((agent) => agent.start()))
  await eventually(
    'it knows all hosts',
    async () => (await last.get<unknown[]>('/v1/agent/members')).length === (hasEnvoy ? 3 : 1),
  )
  await eventually('the state is restored', () => command(last, 'snapshot', 'restore', file('back.snap')))
  setGate('disabled')
  await last.put('/v1/agent/reload')
  if (!hasEnvoy) await Promise.all([caller.start(), callee.start()])
  await afterOutage(ports.outside)
  await command(caller, 'intention', 'delete', 'web', 'cache')
  await closes(ports.cache)
  // An agent of Consul that starts configures a terminating gateway before it has read its services, which closes it for a moment.
  if (hasEnvoy) await opens(ports.outside)
  expect(await failuresExcept(ports.outside)).toEqual([])
})
