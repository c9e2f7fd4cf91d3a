/**
 * The verdicts of `explain` beside real calls. The proxies run on a client agent, and the server knows them only from its reports.
 * The tests build on each other.
 */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { ExplanationJson } from '../../../src/features/mesh/explain/json.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { EnvoyProcess } from '../../support/envoy.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { call, httpApplication } from './envoy-mesh.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-explain-'))
const settings =
  '-hcl=ports { grpc = 8502 } acl { enabled = true, default_policy = "allow", token_ttl = "1s", tokens { initial_management = "root" } }'
const agent = (number: number, name: string, ...flags: readonly string[]): AgentProcess =>
  new AgentProcess(`${net}.${number}`, name, [`-data-dir=${join(folder, name)}`, settings, ...flags])
const server = agent(1, 'server', '-server', '-bootstrap-expect=1')
const here = agent(2, 'here', `-retry-join=${net}.1`)
const { host } = here
const application = httpApplication('db')
const proxies: (EnvoyProcess | ProxyProcess)[] = []
/** Where each source finds db. */
const ports = { web: 9_001, job: 9_002 }
let token = { AccessorID: '', SecretID: '' }

const write = (Kind: string, Name: string, fields: object): Promise<string> =>
  server.put('/v1/config?token=root', { Kind, Name, ...fields })
const intend = (effect: object): Promise<string> =>
  write('service-intentions', 'db', { Sources: [{ Name: '*', ...effect }] })

function register(Name: string, Port: number, Proxy: object = {}): Promise<string> {
  const Checks = [{ TTL: '1h', Status: 'passing' }]
  const SidecarService = { Port, Checks, Proxy: { LocalServiceAddress: host, ...Proxy } }
  return here.put('/v1/agent/service/register', {
    Name,
    Address: host,
    Port: 8_080,
    Checks,
    Connect: { SidecarService },
  })
}

const registerCaller = (name: keyof typeof ports, upstream: object = {}): Promise<string> =>
  register(name, ports[name] + 12_000, {
    Upstreams: [{ DestinationName: 'db', LocalBindAddress: host, LocalBindPort: ports[name], ...upstream }],
  })

interface Expected {
  readonly source?: keyof typeof ports
  readonly passes: boolean
  readonly verdict: string
  readonly text?: string
  /** The server is asked too. */
  readonly alsoElsewhere?: boolean
}

function agree({ source = 'web', passes, verdict, text = '', alsoElsewhere }: Expected): Promise<unknown> {
  const path = `/v1/agent/connect/explain?source=${source}&destination=db&path=/`
  return eventually(`calls and the verdict ${verdict} agree`, async () => {
    const answer = await call({ host, port: ports[source] }).catch(() => undefined)
    const all = await Promise.all(
      (alsoElsewhere ? [here, server] : [here]).map((each) => each.get<ExplanationJson>(path)),
    )
    const shown = JSON.stringify(all)
    expect([answer?.status === 200, ...all.map(({ Verdict }) => Verdict)], shown).toEqual([
      passes,
      ...all.map(() => verdict),
    ])
    expect(shown).toContain(text)
    return true
  })
}

const works = { passes: true, verdict: 'yes' }
const fails = { passes: false, verdict: 'no' }

beforeAll(async () => {
  await Promise.all([server.start(), here.start(), once(application.listen(8_080, host), 'listening')])
  await eventually('the authority signs', () => here.get('/v1/agent/connect/ca/leaf/first'))
  token = JSON.parse(await server.put('/v1/acl/token?token=root', {})) as typeof token
  await write('service-defaults', 'db', { Protocol: 'http' })
  await Promise.all([register('db', 21_000), registerCaller('web'), registerCaller('job')])
  const envoy = (name: string, port: number, ...flags: readonly string[]): EnvoyProcess =>
    new EnvoyProcess({
      agent: host,
      admin: `${host}:${port}`,
      flags: [`-sidecar-for=${name}`, `-grpc-addr=${host}:8502`, ...flags],
      options: ['--drain-time-s', '1', '--disable-hot-restart'],
    })
  proxies.push(
    envoy('web', 19_000, '-token=root'),
    envoy('db', 19_001, `-token=${token.SecretID}`),
    new ProxyProcess(host, ['-sidecar-for=job']),
  )
})

afterAll(async () => {
  await Promise.all([server, here, ...proxies].map((each) => each.kill()))
  application.close()
  rmSync(folder, { recursive: true })
})

test('an allow and a deny are known on every host', async () => {
  await agree({ ...works, alsoElsewhere: true })
  await agree({ ...works, source: 'job', text: 'the built-in proxy runs as job-sidecar-proxy' })
  await intend({ Action: 'deny' })
  await agree({ ...fails, alsoElsewhere: true })
})

test('permissions need a sidecar for HTTP', async () => {
  await intend({ Permissions: [{ Action: 'allow', HTTP: { PathPrefix: '/' } }] })
  await agree({ ...works, alsoElsewhere: true })
  await register('db', 21_000, { Config: { protocol: 'tcp' } })
  await agree({ ...fails, text: 'has the protocol tcp', alsoElsewhere: true })
  await Promise.all([register('db', 21_000), intend({ Action: 'allow' })])
  await agree(works)
})

test.each([
  ['tcp', 'MaxConnections', fails],
  ['http', 'MaxConnections', works],
  ['http', 'MaxPendingRequests', fails],
  ['tcp', 'MaxConcurrentRequests', works],
  ['http', 'MaxConcurrentRequests', fails],
])('%s with %s of 0', async (protocol, limit, expected) => {
  await registerCaller('web', { Config: { protocol, limits: { [limit]: 0 } } })
  await agree(expected)
})

test('a failing service whose sidecar has no alias check gets calls, and only they tell whether it answers', async () => {
  await registerCaller('web')
  await here.put('/v1/agent/check/fail/service:db')
  await agree({ passes: true, verdict: 'unknown', text: 'has no alias check', alsoElsewhere: true })
  await here.put('/v1/agent/check/pass/service:db')
  await agree(works)
})

test('an upstream in another case gets the wrong certificate', async () => {
  await registerCaller('web')
  await agree(works)
  await registerCaller('web', { DestinationName: 'DB' })
  await agree({ ...fails, text: 'has the certificate of db' })
  await registerCaller('web')
})

test('an unreachable failover changes nothing, and an unreachable redirect is unknown', async () => {
  await write('service-resolver', 'db', { Failover: { '*': { Datacenters: ['dc9'] } } })
  await agree({ ...works, text: 'db in dc9', alsoElsewhere: true })
  await write('service-resolver', 'db', { Redirect: { Datacenter: 'dc9' } })
  await agree({ passes: true, verdict: 'unknown', text: 'keep their earlier route' })
  await write('service-resolver', 'db', {})
  await agree(works)
})

test('a deny is unknown on every host once the receiver has lost its token', async () => {
  await server.api.request('DELETE', `/v1/acl/token/${token.AccessorID}`, { query: 'token=root' })
  await agree({ passes: true, verdict: 'unknown' })
  await intend({ Action: 'deny' })
  await agree({ passes: true, verdict: 'unknown', text: 'denies it', alsoElsewhere: true })
})

test('after a restart of the agent, every host knows of the lost token and of a deregistered caller', async () => {
  await here.put('/v1/agent/service/deregister/web')
  await here.kill()
  await here.start()
  for (const [source, text] of [
    ['job', 'db on here: its agent reports that Envoy is out of sync'],
    ['web', 'an Envoy on here still runs without its registration'],
  ])
    await eventually(`the server says ${text}`, async () => {
      const json = await server.get<ExplanationJson>(
        `/v1/agent/connect/explain?source=${source}&destination=db`,
      )
      expect([json.Verdict, JSON.stringify(json)]).toEqual(['unknown', expect.stringContaining(text ?? '')])
      return true
    })
  expect((await call({ host, port: ports.web })).status).toBe(200)
  await registerCaller('web')
  await here.get('/v1/agent/connect/ca/leaf/db')
  await agree({ passes: true, verdict: 'unknown', text: 'its token is refused' })
})

test('without servers, it still speaks of leaves and proxies', async () => {
  await server.kill()
  for (const text of [
    'no leader has confirmed',
    'the leaf certificate of db is valid',
    'db-sidecar-proxy with its last rules',
  ])
    await agree({ passes: true, verdict: 'unknown', text })
})
