/** Real Envoy with the xDS server: tokens, the three kinds of port, and a restart of the agent. */
import { once } from 'node:events'
import { mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, get } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import type { StreamJson } from '../../../src/features/mesh/xds/handlers.ts'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { EnvoyProcess } from '../../support/envoy.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { need } from '../program.ts'

const host = `${await claimNet()}.1`
const folder = mkdtempSync(join(tmpdir(), 'proconsul-xds-'))
const authority = new OpensslAuthority(join(folder, 'ca'))
const { cert, key } = authority.issue('agent')
const socket = join(folder, 'grpc.sock')
const tokens = { root: crypto.randomUUID(), web: crypto.randomUUID(), db: crypto.randomUUID() }
const accessors = new Map<string, string>()
const envoys: EnvoyProcess[] = []
const application = createServer((_, response) => response.end('db'))

const settings = {
  acl: {
    enabled: true,
    default_policy: 'deny',
    tokens: { initial_management: tokens.root, agent: tokens.root },
  },
  default_intention_policy: 'allow',
  ports: { grpc: 8502, grpc_tls: 8503 },
  addresses: { grpc: `unix://${socket}` },
  tls: { grpc: { cert_file: cert, key_file: key, tls_min_version: 'TLSv1_3' } },
}
writeFileSync(join(folder, 'agent.json'), JSON.stringify(settings))
const agent = new AgentProcess(host, 'n1', [
  '-server',
  '-bootstrap-expect=1',
  `-data-dir=${join(folder, 'data')}`,
  `-config-file=${join(folder, 'agent.json')}`,
])

async function ask<T>(method: string, path: string, json?: object): Promise<T> {
  const body = json && { body: JSON.stringify(json) }
  const response = await fetch(`http://${host}:8500/v1/${path}`, {
    method,
    headers: { 'x-consul-token': tokens.root },
    ...body,
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`)
  return JSON.parse(text || 'null') as T
}

const streams = (): Promise<StreamJson[]> => ask('GET', 'agent/connect/xds')

const hasState = (service: string, state: string): Promise<StreamJson> =>
  eventually(`the proxy of ${service} is ${state}`, async () =>
    (await ask<StreamJson[]>('GET', 'agent/connect/xds?all')).find(
      ({ Service, State }) => Service === service && State === state,
    ),
  )
const info = async (): Promise<Record<string, Record<string, string> | undefined>> =>
  (await ask<{ Stats: Record<string, Record<string, string>> }>('GET', 'agent/self')).Stats

function register(name: string, port: number, upstreamPorts: readonly number[] = []): Promise<unknown> {
  const Upstreams = upstreamPorts.map((LocalBindPort) => ({
    DestinationName: 'db',
    LocalBindAddress: host,
    LocalBindPort,
  }))
  const SidecarService = {
    Check: { TTL: '1h', Status: 'passing' },
    Proxy: { LocalServiceAddress: host, Upstreams },
  }
  return ask('PUT', 'agent/service/register', {
    Name: name,
    Address: host,
    Port: port,
    Connect: { SidecarService },
  })
}

function start(flags: readonly string[]): EnvoyProcess {
  const envoy = new EnvoyProcess({ agent: host, admin: `${host}:${19_000 + envoys.length}`, flags })
  envoys.push(envoy)
  return envoy
}

/** Each call has a connection of its own. */
const call = (): Promise<string> =>
  new Promise((resolve) => {
    get({ host, port: 9191, agent: false }, (response) => resolve(String(response.resume().statusCode))).on(
      'error',
      (error) => resolve(error.message),
    )
  })

const overSocket = `-grpc-addr=unix://${socket}`
let web: EnvoyProcess
let db: EnvoyProcess

beforeAll(async () => {
  await Promise.all([agent.start(), once(application.listen(8080, host), 'listening')])
  await eventually('the authority signs', () => ask('GET', 'agent/connect/ca/leaf/web'))
  for (const name of ['web', 'db'] as const) {
    const token = { SecretID: tokens[name], ServiceIdentities: [{ ServiceName: name }] }
    accessors.set(name, (await ask<{ AccessorID: string }>('PUT', 'acl/token', token)).AccessorID)
  }
  await register('db', 8080)
  await register('web', 8081, [9191])
  web = start([
    '-sidecar-for=web',
    `-token=${tokens.web}`,
    `-grpc-addr=https://${host}:8503`,
    `-grpc-ca-file=${authority.file}`,
  ])
  db = start(['-sidecar-for=db', `-token=${tokens.db}`, overSocket])
  await Promise.all([web.ready(), db.ready()])
})

beforeEach(() => onTestFailed(() => console.error(agent.output, ...envoys.map(({ output }) => output))))

afterAll(async () => {
  await Promise.all([agent, ...envoys].map((each) => each.kill()))
  application.close()
  rmSync(folder, { recursive: true, force: true })
})

test('sidecars get their configuration over TLS and over a Unix socket', async () => {
  await eventually('web reaches db', async () => (await call()) === '200')
  const listed = (await streams()).map(({ Service, Client, Version, LastRejection }) => [
    Service,
    Client,
    Version,
    LastRejection,
  ])
  expect(listed).toEqual(
    expect.arrayContaining(
      ['db', 'web'].map((name) => [name, 'envoy', expect.stringMatching(/^1\.\d+\.\d+$/), null]),
    ),
  )
  expect(await ask('GET', 'agent/self')).toMatchObject({
    xDS: { Ports: { Plaintext: 8502, TLS: 8503 } },
    DebugConfig: { GRPCPort: 8502, GRPCTLSPort: 8503, GRPCAddrs: [`unix://${socket}`] },
  })
})

test('the command has become Envoy, and its token is on no command line and in no named file', () => {
  const words = readFileSync(`/proc/${web.pid}/cmdline`, 'utf8')
  expect(words).toMatch(/envoy\0--config-path\0/)
  expect(words).not.toContain(tokens.web)
  expect(readlinkSync(`/proc/${web.pid}/fd/0`)).toMatch(/\(deleted\)$/)
})

test('a killed agent comes back without a failed call or a changed listener or cluster', async () => {
  const changes = () => web.stats('^(listener|cluster)_manager.(listener|cluster)_(added|modified|removed)$')
  const before = await changes()
  const results = new Set<string>()
  const traffic = { isOn: true }
  const calling = (async () => {
    while (traffic.isOn) results.add(await call())
  })()
  await agent.kill()
  await agent.start()
  await eventually(
    'both are configured again',
    async () => (await streams()).filter(({ Configured }) => Configured).length === 2,
  )
  traffic.isOn = false
  await calling
  expect([...results, await call()]).toEqual(['200', '200'])
  expect(await changes()).toEqual(before)
  expect([...(await web.rejections()), ...(await db.rejections())]).toEqual([])
})

test('what Envoy rejects is logged and listed', async () => {
  await register('web', 8081, [8080])
  const rejection = await eventually(
    'it is listed',
    async () => (await streams()).find(({ Service }) => Service === 'web')?.LastRejection,
  )
  expect(rejection).toMatchObject({
    Type: 'listener',
    Current: true,
    Message: expect.stringContaining('Address already in use'),
  })
  expect(agent.output).toContain('a proxy rejected its configuration')
  await register('web', 8081, [9191])
  await eventually('web reaches db again', async () => (await call()) === '200')
})

test('a proxy that is deregistered keeps running, and waits for its registration', async () => {
  await ask('PUT', 'agent/service/deregister/web')
  await eventually('the log says so', () =>
    agent.output.includes('Envoy waits for a proxy that is not registered'),
  )
  expect(await call()).toBe('200')
  await hasState('web', 'deregistered')
  await register('web', 8081, [9191])
  await eventually('it is configured', async () => (await streams()).some(({ Service }) => Service === 'web'))
})

test("another service's token gets nothing, and a deleted token loses its stream", async () => {
  const other = start(['-sidecar-for=db', `-token=${tokens.web}`, overSocket])
  await ask('DELETE', `acl/token/${accessors.get('db')}`)
  await eventually(
    'both are refused',
    () => other.output.includes('service:write') && db.output.includes('unauthenticated'),
  )
  expect(await other.admin('/config_dump')).not.toContain('private_key')
  expect((await streams()).filter(({ Configured }) => Configured)).toMatchObject([{ Service: 'web' }])
  expect(db.output).toContain('unauthenticated: ACL not found')
  expect(await hasState('db', 'refused')).toMatchObject({
    Reason: expect.stringContaining('token is refused'),
  })
  expect((await info())['conditions']?.['proxy-refused']).toContain('"db-sidecar-proxy"')
  const { Gauges } = await ask<{ Gauges: { Name: string; Value: number }[] }>('GET', 'agent/metrics')
  expect(Gauges.find(({ Name }) => Name.endsWith('mesh.proxies.refused'))?.Value).toBe(1)
})

test('a built-in proxy is listed while it follows, when its token is deleted, and when it is gone', async () => {
  await register('cache', 8082)
  const token = await ask<{ AccessorID: string; SecretID: string }>('PUT', 'acl/token', {
    ServiceIdentities: [{ ServiceName: 'cache' }],
  })
  const proxy = new ProxyProcess(host, ['-sidecar-for=cache', `-token=${token.SecretID}`])
  onTestFinished(async () => {
    await proxy.kill()
  })
  expect(await hasState('cache', 'following')).toMatchObject({ Client: 'proconsul', Connected: true })
  expect((await info())['proxies']).toMatchObject({ following: '2' })
  expect((await streams()).map(({ Service }) => Service)).not.toContain('cache')
  await ask('DELETE', `acl/token/${token.AccessorID}`)
  await ask('PUT', 'connect/intentions/exact?source=web&destination=cache', { Action: 'deny' })
  await hasState('cache', 'refused')
  await proxy.kill()
  await hasState('cache', 'disconnected')
  await ask('PUT', 'agent/service/deregister/cache')
  expect((await info())['proxies']).not.toHaveProperty('disconnected')
})

test("signals and the exit code are Envoy's, and an unknown version is only a warning", async () => {
  expect(await web.kill('SIGTERM')).toBe(0)
  expect(web.output).toContain('caught ENVOY_SIGTERM')
  const newer = join(folder, 'envoy')
  writeFileSync(
    newer,
    '#!/bin/sh\n[ "$1" = --version ] && echo "envoy version: abc/9.1.0/Clean" || exit 7\n',
    { mode: 0o755 },
  )
  const flags = [`-http-addr=${host}:8500`, `-token=${tokens.root}`, overSocket, '-sidecar-for=web']
  expect(await run(['connect', 'envoy', ...flags, `-envoy-binary=${newer}`])).toMatchObject({
    code: 7,
    stderr: expect.stringContaining('Envoy 9.1.0 is outside the tested range'),
  })
  const validated = await run([
    'connect',
    'envoy',
    ...flags,
    `-envoy-binary=${need('envoy')}`,
    '--',
    '--mode',
    'validate',
  ])
  expect(validated).toMatchObject({ code: 0, stderr: expect.not.stringContaining('tested range') })
})
