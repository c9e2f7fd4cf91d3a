/** People log in at a real identity provider: three servers, a client agent, and a second datacenter. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { AgentProcess, proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { clientSecret, IdentityProvider } from '../support/identity-provider.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-oidc-'))
const management = '11111111-2222-3333-4444-555555555555'
const tokens = ['initial_management', 'default', 'replication'].map((name) => `${name} = "${management}"`)
const flags = [
  '-log-level=debug',
  '-hcl=primary_datacenter = "dc1"',
  `-hcl=acl { enabled = true default_policy = "deny" enable_token_replication = true tokens { ${tokens.join(' ')} } }`,
]
const auditFile = join(folder, 'audit.json')
const cluster = new TestCluster(net, flags)
const agent = cluster.client(4, 'laptop', [
  ...flags,
  '-ui',
  `-hcl=audit { enabled = true sink "a" { path = "${auditFile}" } }`,
])
const east = new AgentProcess(`${net}.5`, 'east', [
  ...flags,
  '-dev',
  '-datacenter=east',
  `-retry-join-wan=${net}.1`,
])
const provider = new IdentityProvider(`${net}.9`)
const usualRedirect = 'http://localhost:8550/oidc/callback'
/** The command listens in the test's own net, where no other test does. */
const listening = `${net}.8:8550`

beforeAll(async () => {
  await Promise.all([
    cluster.start(agent),
    east.start(),
    provider.start([usualRedirect, `http://${listening}/oidc/callback`]),
  ])
  await provider.setUp(agent, management)
  const method = await agent.get<{ Config: { AllowedRedirectURIs: string[] } }>('/v1/acl/auth-method/sso')
  method.Config.AllowedRedirectURIs.push(`http://${listening}/oidc/callback`)
  await agent.put('/v1/acl/auth-method/sso', { ...method, TokenLocality: 'global' })
})
afterAll(async () => {
  await Promise.all([cluster.stop(), east.kill(), provider.stop()])
  rmSync(folder, { recursive: true })
})
beforeEach(() => {
  onTestFailed(() =>
    console.log(cluster.output().replaceAll(/^.*DEBUG.*\n/gm, ''), east.output.slice(-3_000)),
  )
})

const sdkAt = ({ host }: AgentProcess, token?: string): Client =>
  new Client({ address: `${host}:8500`, ...(token && { token }) })

/** Starts a program that prints an address of the provider, and has no screen. */
async function begin(program: string, args: readonly string[], environment: object = {}) {
  const env = { ...process.env, DISPLAY: '', WAYLAND_DISPLAY: '', BROWSER: '', SSH_CONNECTION: 'yes' }
  const child = spawn(program, args, {
    env: { ...env, CONSUL_HTTP_ADDR: `${agent.host}:8500`, ...environment },
  })
  onTestFinished(() => void child.kill())
  let output = ''
  const printed = new Promise<string>((resolve) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        const [, url] = /(http\S+code_challenge\S+)\n/.exec((output += String(chunk))) ?? []
        if (url) resolve(url)
      })
    }
  })
  const ended = once(child, 'close').then(([code]) => ({ code: code as number, output }))
  const url = await Promise.race([printed, ended.then(() => Promise.reject(new Error(output)))])
  return { url, ended, type: (line: string) => child.stdin.write(`${line}\n`) }
}

const command = (sink: string, environment?: object) =>
  begin(
    proconsul,
    [
      'login',
      '-type=oidc',
      '-method=sso',
      `-token-sink-file=${join(folder, sink)}`,
      `-oidc-callback-listen-addr=${listening}`,
    ],
    environment,
  )

test('the command opens a browser, and the person is named also after the token is gone', async () => {
  const [BROWSER, opened] = [join(folder, 'browser'), join(folder, 'opened')]
  writeFileSync(BROWSER, `#!/bin/sh\nprintf %s "$1" > ${opened}\n`, { mode: 0o755 })
  const { url, ended } = await command('mei', { BROWSER })
  await eventually('the browser has the address', async () => readFileSync(opened, 'utf8') === url)
  const back = await provider.signIn(url, 'mei')
  const foreign = await fetch(`http://${listening}/oidc/callback?state=other&error=access_denied`)
  expect(await foreign.text()).toContain('not the callback URL for this login')
  expect(await (await fetch(back)).text()).toContain('You are logged in as mei@example.com.')
  expect((await ended).code).toBe(0)

  const secret = readFileSync(join(folder, 'mei'), 'utf8')
  const put = async (path: string, body: string, method = 'PUT') =>
    (await agent.api.request(method, path, { body, headers: { 'x-consul-token': secret } })).body.toString()
  expect(await put('/v1/kv/shop/colour', 'blue')).toBe('true')
  expect(await put('/v1/catalog/override', '{"Node":"laptop","Maintenance":"a new disk"}')).toBe('true')
  expect(await put('/v1/health/silence', '{"Service":"shop","Reason":"a move","TTL":"1h"}')).toBe('true')
  expect(await put('/v1/acl/logout', '', 'POST')).toBe('true')
  for (const path of [
    '/v1/kv/shop/colour?history',
    '/v1/internal/ui/key-changes',
    '/v1/catalog/overrides',
    '/v1/health/silences',
    '/v1/health/traffic-changes',
  ]) {
    expect(JSON.stringify(await agent.get(path)), path).toContain('"Description":"mei@example.com"')
  }
  await eventually('the audit log names the person', async () =>
    /"description":"mei@example.com".*\/v1\/kv\/shop\/colour/.test(readFileSync(auditFile, 'utf8')),
  )

  await fetch(`http://${agent.host}:8500/ui/oidc/callback${back.search}`)
  await eventually('the page is in the audit log', async () =>
    readFileSync(auditFile, 'utf8').includes('/ui/oidc/callback'),
  )
  const recorded = cluster.output() + readFileSync(auditFile, 'utf8')
  for (const text of [
    clientSecret,
    secret,
    ...['code', 'state'].map((name) => String(back.searchParams.get(name))),
  ]) {
    expect(recorded).not.toContain(text)
  }
})

test('without a browser, the command takes the address at which the login ends, and says why it failed', async () => {
  const { url, ended, type } = await command('guest')
  type('something else')
  type((await provider.signIn(url, 'guest')).href)
  expect(await ended).toEqual({
    code: 1,
    output: expect.stringMatching(
      /Paste the address[^]*not the callback URL[^]*no binding rule matches guest@example.com.*"sales"/,
    ),
  })
  expect(existsSync(join(folder, 'guest'))).toBe(false)
})

test.runIf(process.env['GO_CLIENT'])(
  "Consul's Go client logs in",
  async () => {
    const [module, source] = ['../../examples/services/go', 'oidc-client.go'].map((path) =>
      join(import.meta.dirname, path),
    )
    const { url, ended, type } = await begin('go', ['run', '-C', String(module), String(source)])
    type((await provider.signIn(url, 'dev')).href)
    expect(await ended).toEqual({
      code: 0,
      output: expect.stringMatching(/token created via OIDC login.*"Name":"look"/),
    })
  },
  600_000,
)

/** Begins at one agent, and returns what another needs to finish. */
async function signInAt(at: AgentProcess) {
  const login = { AuthMethod: 'sso', ClientNonce: 'mine' }
  const { AuthURL } = await sdkAt(at).acl.oidcAuthUrl({ ...login, RedirectURI: usualRedirect })
  const { searchParams } = await provider.signIn(AuthURL, 'mei')
  return { ...login, State: String(searchParams.get('state')), Code: String(searchParams.get('code')) }
}

test('a second datacenter offers the method of the primary one, copies the person, and can have its own', async () => {
  await eventually('it offers the method', async () => {
    return JSON.stringify(await east.get('/v1/internal/ui/oidc-auth-methods')).includes('"Datacenter":"dc1"')
  })
  const body = JSON.stringify(await signInAt(agent))
  const reply = await east.api.request('POST', '/v1/acl/oidc/callback', { query: 'dc=dc1', body })
  const { AccessorID } = JSON.parse(reply.body.toString()) as { AccessorID: string }
  const copy = await eventually('the token is copied', () => east.get(`/v1/acl/token/${AccessorID}`))
  expect(copy).toMatchObject({ Person: 'mei@example.com' })

  await east.put('/v1/acl/auth-method', {
    ...(await agent.get<object>('/v1/acl/auth-method/sso')),
    TokenLocality: 'local',
  })
  await eventually('the policy is copied', () => east.get('/v1/acl/policy/name/change'))
  await east.put('/v1/acl/binding-rule', { AuthMethod: 'sso', BindType: 'policy', BindName: 'change' })
  expect(await sdkAt(east).acl.oidcCallback(await signInAt(east))).toMatchObject({
    Local: true,
    Person: 'mei@example.com',
  })
  await expect(sdkAt(east).acl.oidcCallback(await signInAt(agent))).rejects.toThrow(
    'not from this auth method',
  )
})

test('a login outlives the leader at which it began, and a used one stays used', async () => {
  const leader = await cluster.leader()
  const [used, pending] = [await signInAt(agent), await signInAt(leader)]
  await sdkAt(leader).acl.oidcCallback(used)
  await leader.kill('SIGTERM')
  const others = cluster.servers.filter((server) => server !== leader)
  const next = await cluster.leader(others)
  const follower = sdkAt(others.find((server) => server !== next) ?? next)
  await expect(follower.acl.oidcCallback(used)).rejects.toThrow('already used')
  expect(await follower.acl.oidcCallback(pending)).toMatchObject({ Person: 'mei@example.com' })
})
