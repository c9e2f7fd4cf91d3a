/** Real Vault as authority, with the policy of the manual, under calls between Envoy and the built-in proxy. */
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { leaf, roots } from '../../../src/features/mesh/ca/records.ts'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { verdictOf } from '../../support/mesh-certificates.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { Folder } from '../program.ts'
import { VaultProcess } from '../vault-process.ts'
import { EnvoyMesh, greetingOf, tcpApplication, Traffic } from './envoy-mesh.ts'
import { TokenReviews } from './token-reviews.ts'

const net = await claimNet()
const mesh = new EnvoyMesh(net)
const { host, agent } = mesh
const vault = new VaultProcess(`${net}.11`)
const folder = new Folder()
const pods = new TokenReviews()
const other = new AgentProcess(`${net}.2`, 'other', [
  '-dev',
  `-hcl=connect { ca_provider = "vault" ca_config {
    address = "${vault.address}" root_pki_path = "mesh-root" intermediate_pki_path = "mesh-dc1" private_key_bits = 384
    auth_method { type = "kubernetes" params = { role = "mesh" token_path = "${folder.write('token', pods.token)}" } }
  } }`,
])
const traffic = new Traffic()
let proxy: ProxyProcess | undefined
let appRole: Readonly<Record<string, string>> = {}

const manual = readFileSync(join(import.meta.dirname, '../../../docs/encryption.md'), 'utf8')
const [policy, toLeave] = [...manual.matchAll(/```hcl\n(path [^`]+)```/g)].map(([, text]) => text)

/** Each opens a connection, and so needs a handshake between the proxies. */
const attempts = Object.fromEntries(
  [9001, 9002].map((port) => {
    const attempt = async (): Promise<true | string> => {
      const greeting = await greetingOf({ host, port })
      return greeting === 'hello' || greeting
    }
    return [`port ${port}`, attempt] as const
  }),
)

const configure = (Provider: string, Config: object): Promise<unknown> =>
  agent.put('/v1/connect/ca/configuration', { Provider, Config })

async function issuerOf(service: string, at = agent): Promise<string> {
  const { certPem } = leaf.fromJson(await at.get(`/v1/agent/connect/ca/leaf/${service}`))
  return new X509Certificate(certPem).issuer
}

// Agents spread the renewals after a rotation over 20 s.
const untilSignedBy = (name: RegExp): Promise<boolean> =>
  eventually(`both proxies have leaves of ${name}`, async () =>
    [await issuerOf('web'), await issuerOf('db')].every((issuer) => name.test(issuer)),
  )

const info = async (): Promise<string> => (await run(['info', `-http-addr=${host}:8500`])).stdout

const lookUp = async (which: { token: string }): Promise<{ expire_time: string }> =>
  (await vault.post<{ data: { expire_time: string } }>('auth/token/lookup', which)).data

async function setUpVault(): Promise<void> {
  await vault.ready()
  await vault.audit()
  await vault.post('sys/policies/acl/mesh', { policy })
  await vault.post('sys/auth/approle', { type: 'approle' })
  // Its tokens end several times during the tests.
  await vault.post('auth/approle/role/mesh', {
    token_policies: 'mesh',
    token_ttl: '8s',
    token_max_ttl: '16s',
  })
  await vault.post('auth/approle/role/mesh/role-id', { role_id: 'mesh' })
  const { data } = await vault.post<{ data: { secret_id: string } }>('auth/approle/role/mesh/secret-id')
  appRole = { role_id: 'mesh', secret_id: data.secret_id }
  await vault.post('sys/auth/kubernetes', { type: 'kubernetes' })
  await vault.post('auth/kubernetes/config', {
    disable_local_ca_jwt: true,
    kubernetes_host: await pods.listen(`${net}.12`),
  })
  await vault.post('auth/kubernetes/role/mesh', {
    token_policies: 'mesh',
    bound_service_account_names: 'server',
    bound_service_account_namespaces: 'mesh',
  })
}

beforeAll(async () => {
  await Promise.all([setUpVault(), mesh.start(), mesh.serve(tcpApplication('hello'), 8000)])
  await mesh.intend('*', { '*': 'allow' })
  for (const [at, [name, upstream]] of (
    [
      ['web', 'db'],
      ['db', 'web'],
    ] as const
  ).entries()) {
    await mesh.register(name, { Port: 8000 })
    const Upstreams = [mesh.upstream(upstream, 9001 + at)]
    await mesh.sidecar(`${name}-proxy`, name, 21_000 + at, { LocalServicePort: 8000, Upstreams })
  }
  proxy = new ProxyProcess(host, ['-proxy-id=db-proxy'])
  await mesh.startEnvoys('web-proxy')
  for (const [name, attempt] of Object.entries(attempts))
    await eventually(name, async () => (await attempt()) === true)
  traffic.start(attempts, 100)
})
beforeEach(() => {
  onTestFailed(() => console.log(mesh.output(), proxy?.output, other.output, vault.output.slice(-4_000)))
})
afterAll(async () => {
  await traffic.stop()
  await Promise.all([proxy?.kill(), other.kill(), vault.stop(), mesh.stop()])
  pods.close()
  folder.remove()
})

test('no call fails while the authority changes to Vault, with AppRole', async () => {
  await configure('vault', { ...vault.config, Token: '', AuthMethod: { Type: 'approle', Params: appRole } })
  await untilSignedBy(/Vault intermediate/)
  const identity = {
    leaf: leaf.fromJson(await agent.get('/v1/agent/connect/ca/leaf/odd,name')),
    roots: roots.fromJson(await agent.get('/v1/agent/connect/ca/roots')),
  }
  expect(verdictOf(identity)).toBe('OK')
  expect(await traffic.takeFailures()).toEqual([])
})

test('the login is renewed, and repeated when Vault renews it no further', async () => {
  const count = (path: string): number => vault.answersTo(path)
  await eventually(
    'both happen',
    async () => count('auth/token/renew-self') > 0 && count('auth/approle/login') > 1,
  )
  expect(await issuerOf('after-login')).toContain('Vault intermediate')
})

test('an ingress gateway gets its names', async () => {
  const Listeners = [{ Port: 8443, Protocol: 'tcp', Services: [{ Name: 'db' }] }]
  await mesh.write({ Kind: 'ingress-gateway', Name: 'edge', Listeners })
  const target = '/v1/agent/connect/ca/leaf/edge?dns-san=*.ingress.consul&dns-san=*.ingress.dc1.consul'
  const { subjectAltName } = new X509Certificate(leaf.fromJson(await agent.get(target)).certPem)
  expect(subjectAltName).toContain('DNS:*.ingress.consul, DNS:*.ingress.dc1.consul')
})

test('no call fails while Vault is sealed, and a condition says that it is', async () => {
  await vault.seal()
  // The first answer may be that to a login which the seal has cut short.
  await eventually('the refusal names the seal', async () => {
    const { status, body } = await agent.api.request('GET', '/v1/agent/connect/ca/leaf/late')
    return status === 500 && body.includes('is sealed')
  })
  await eventually('the leader warns', async () => (await info()).includes('is sealed'))
  expect(await traffic.takeFailures()).toEqual([])
  await vault.unseal()
  await eventually('the condition ends', async () => !(await info()).includes('mesh-authority'))
  expect(await eventually('it signs again', () => issuerOf('late'))).toContain('Vault')
  expect(await traffic.takeFailures()).toEqual([])
})

test('a new cluster takes Vault from its file, logs in as a pod, and shares the engines without harm', async () => {
  await other.start()
  const own = await eventually('it signs', () => issuerOf('web', other))
  expect(own).toContain('Vault intermediate')
  expect(await issuerOf('later')).not.toBe(own)
})

test('a token replaces the login without a rotation, is renewed, and is shown nowhere', async () => {
  const before = await issuerOf('web', other)
  const request = { policies: ['mesh'], period: '1h' }
  const token = (await vault.post<{ auth: { client_token: string } }>('auth/token/create', request)).auth
    .client_token
  const firstEnd = (await lookUp({ token })).expire_time
  const Config = { ...vault.config, Token: token, PrivateKeyBits: 384 }
  await other.put('/v1/connect/ca/configuration', { Provider: 'vault', Config })
  expect((await lookUp({ token })).expire_time).not.toBe(firstEnd)
  expect(await issuerOf('api', other)).toBe(before)
  const shown = await Promise.all(
    ['/v1/connect/ca/configuration', '/v1/agent/self'].map((path) => other.get(path)),
  )
  expect(JSON.stringify(shown) + other.output).not.toContain(token)
})

test('no call fails on the way back, which needs one more right', async () => {
  await expect(configure('consul', {})).rejects.toThrow('sign-self-issued')
  await vault.post('sys/policies/acl/mesh', { policy: `${policy}${toLeave}` })
  await configure('consul', { PrivateKeyType: 'rsa', PrivateKeyBits: 2048 })
  await untilSignedBy(/Proconsul CA/)
  expect(await traffic.takeFailures()).toEqual([])
  expect(await mesh.rejections()).toEqual([])
})

test('a revoked intermediate is replaced', async () => {
  const before = await issuerOf('web', other)
  const listed = await fetch(`${vault.address}/v1/mesh-dc1/issuers?list=true`, {
    headers: { 'X-Vault-Token': 'root' },
  })
  const { data } = (await listed.json()) as { data: { keys: string[] } }
  for (const id of data.keys) await vault.post(`mesh-dc1/issuer/${id}/revoke`)
  expect(await eventually('it signs again', () => issuerOf('last', other))).not.toBe(before)
})
