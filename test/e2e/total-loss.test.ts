/** All servers lose their data while a client agent keeps running, with TLS, auto_encrypt and access control. */
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { encrypt, type Bytes } from '../../src/archive/encryption.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import { recoverySection } from '../support/recovery-steps.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-total-loss-'))
const authority = new OpensslAuthority(folder)
const { cert, key } = authority.issue('server', { names: 'DNS:server.dc1.consul' })
const [root, agentToken] = [crypto.randomUUID(), crypto.randomUUID()]
const [backup, older] = [join(folder, 'backup.snap'), join(folder, 'older.snap')]
const shared = [
  `-hcl=tls { internal_rpc { ca_file = "${authority.file}" verify_outgoing = true verify_server_hostname = true } }`,
  '-hcl=acl { enabled = true default_policy = "deny" }',
]
const cluster = new TestCluster(net)
const settingsOf = (number: number): string => join(folder, `${number}.hcl`)
const fileOf = (number: number): string => join(folder, `${number}.snap`)
const servers = [1, 2, 3].map((number) =>
  cluster.server(number, `server-${number}`, {
    hosts: number === 1 ? [] : [cluster.host(1)],
    flags: [
      ...shared,
      `-hcl=cert_file = "${cert}" key_file = "${key}" verify_incoming_rpc = true auto_encrypt { allow_tls = true }`,
      `-config-file=${settingsOf(number)}`,
    ],
  }),
) as [AgentProcess, AgentProcess, AgentProcess]
const client = new AgentProcess(cluster.host(4), 'web-1', [
  ...shared,
  `-data-dir=${cluster.dataDir(4)}`,
  ...servers.map(({ host }) => `-retry-join=${host}`),
  `-hcl=auto_encrypt { tls = true } acl { tokens { agent = "${agentToken}" default = "${agentToken}" } }`,
])

async function call(
  { host }: AgentProcess,
  line: string,
  body: object | string = '',
  token: string = root,
): Promise<string> {
  const [method = '', path = '', query = ''] = line.split(/[ ?]/)
  const api = new ApiClient({ address: `http://${host}:8500`, token })
  const reply = await api.request(method, path, {
    query,
    body: typeof body === 'string' ? body : JSON.stringify(body),
  })
  if (reply.status !== 200) throw new Error(`${line}: ${reply.status} ${reply.body.toString()}`)
  return reply.body.toString()
}

async function snapshot(verb: string, file: string, token: string = root): Promise<void> {
  const outcome = await run(['snapshot', verb, `-http-addr=${servers[0].host}:8500`, `-token=${token}`, file])
  expect(outcome).toMatchObject({ code: 0 })
}

const says = (agent: AgentProcess, text: string): Promise<unknown> =>
  eventually(`${agent.name} says: ${text}`, () => agent.output.includes(text))

const lookUp = (): ReturnType<DnsClient['ask']> =>
  new DnsClient(client.host).ask({ name: 'db.service.consul', type: 'A' })

async function startEmpty(settings: (number: number) => string): Promise<void> {
  await Promise.all(servers.map((server) => server.kill()))
  for (const [at, server] of servers.entries()) {
    rmSync(server.dataDir, { recursive: true, force: true })
    writeFileSync(settingsOf(at + 1), settings(at + 1))
    server.output = ''
  }
  await Promise.all(servers.map((server) => server.start()))
}

/** It registers a service, and reads it from a server. */
async function expectClientBack(name: string): Promise<void> {
  const isBack = async (): Promise<boolean> => {
    await client.put('/v1/agent/service/register', { Name: name })
    return (await client.get<[]>(`/v1/health/service/${name}?passing`)).length > 0
  }
  await eventually('the client is back', isBack, 60_000)
}

beforeAll(async () => {
  await startEmpty(() => `acl { tokens { initial_management = "${root}" } }`)
  const Rules = 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }'
  await eventually('it takes a policy', () =>
    call(servers[0], 'PUT /v1/acl/policy', { Name: 'agent', Rules }),
  )
  await call(servers[0], 'PUT /v1/acl/token', { SecretID: agentToken, Policies: [{ Name: 'agent' }] })
  await client.start()
  await eventually('it takes a service', () =>
    client.put('/v1/agent/service/register', { Name: 'db', Address: '10.0.0.2' }).then(() => true),
  )
  await eventually('DNS has the service', async () => (await lookUp()).answers.length === 1)
  await snapshot('save', older)
  await call(client, 'PUT /v1/kv/colour', 'saved')
  await snapshot('save', backup)
})
beforeEach(() => onTestFailed(() => console.log(client.output, ...servers.map(({ output }) => output))))
afterAll(async () => {
  await client.kill()
  await cluster.stop()
  rmSync(folder, { recursive: true })
})

test('empty servers wait for the same intact snapshot, and DNS of a client never loses a name', async () => {
  const answers = new Set<string>()
  const authorities = await call(servers[0], 'GET /v1/connect/ca/roots?pem=true')
  let isOver = false
  const asking = eventually('the recovery is over', async () => {
    const { code, answers: found } = await lookUp().catch(() => ({ code: -1, answers: [] }))
    answers.add(`${code} ${found[0]?.data}`)
    return isOver
  })
  onTestFinished(() => void (isOver = true))
  const [setting = ''] = /bootstrap_snapshot = .*/.exec(recoverySection('Losing all servers')) ?? []
  for (const number of [1, 2]) copyFileSync(backup, fileOf(number))
  writeFileSync(fileOf(3), readFileSync(backup).subarray(0, -200))
  await startEmpty((number) => setting.replace('/var/backups/consul.snap', fileOf(number)))
  await says(servers[2], `cannot use bootstrap_snapshot ${fileOf(3)}: failed to read snapshot file`)
  await says(servers[0], 'bootstrap_snapshot cannot be used on server-3')
  copyFileSync(older, fileOf(3))
  await says(servers[0], 'different files as bootstrap_snapshot (one on server-1, server-2; one on server-3)')
  expect(await servers[0].get('/v1/status/peers')).toEqual([])
  const bootstrapped = expect(call(servers[0], 'PUT /v1/acl/bootstrap', '', '')).rejects.toThrow(
    'bootstrap no longer allowed',
  )
  copyFileSync(backup, fileOf(3))
  await bootstrapped
  await expectClientBack('after-the-option')
  expect(await call(client, 'GET /v1/kv/colour?raw')).toBe('saved')
  expect(await call(servers[0], 'GET /v1/connect/ca/roots?pem=true')).toBe(authorities)
  await eventually(
    'the cache follows the new servers',
    async () => (await client.get<[]>('/v1/health/service/after-the-option?stale')).length > 0,
  )
  isOver = true
  await asking
  expect([...answers]).toEqual(['0 10.0.0.2'])
})

test('neither a restart of all servers nor a replaced one restores again, or needs the file', async () => {
  await call(client, 'PUT /v1/kv/colour', 'later')
  await Promise.all(servers.map((server) => server.kill()))
  for (const path of [servers[2].dataDir, fileOf(3)]) rmSync(path, { recursive: true })
  for (const server of servers) server.output = ''
  await Promise.all(servers.map((server) => server.start()))
  await eventually('the new server votes', () =>
    servers.some(({ output }) => output.includes('server-3 becomes a voter')),
  )
  expect(await call(servers[2], 'GET /v1/kv/colour?raw')).toBe('later')
  expect(servers.map(({ output }) => output).join()).not.toContain('restoring bootstrap_snapshot')
})

test('a client also comes back after a plain restore, but not before', async () => {
  const temporary = crypto.randomUUID()
  client.output = ''
  await startEmpty(() => `acl { tokens { initial_management = "${temporary}" } }`)
  await eventually('the cluster works', () => call(servers[0], 'PUT /v1/kv/empty', '', temporary))
  await eventually(
    'its token is refused',
    () => client.output.includes('a server denied this agent a certificate'),
    60_000,
  )
  await snapshot('restore', backup, temporary)
  await expectClientBack('after-the-restore')
})

test('a single server starts from an encrypted snapshot of Consul, and gives no data while it cannot restore it', async () => {
  const [file, keyFile, passphrase] = [
    join(folder, 'consul.snap'),
    join(folder, 'backup.key'),
    'a long passphrase',
  ]
  const encryptFrom = async (source: string): Promise<void> => {
    const plain = new Blob([readFileSync(source)]).stream() as Bytes
    writeFileSync(file, Buffer.from(await new Response(await encrypt(plain, passphrase)).arrayBuffer()))
  }
  // The first file exceeds the quota.
  for (let at = 0; at < 8; at++) await call(servers[0], `PUT /v1/kv/large/${at}`, 'x'.repeat(500_000))
  await snapshot('save', join(folder, 'large.snap'))
  await encryptFrom(join(folder, 'large.snap'))
  writeFileSync(keyFile, 'another passphrase')
  writeFileSync(settingsOf(5), 'limits { state_max_size = 1048576 }')
  const single = new AgentProcess(cluster.host(5), 'single', [
    '-server',
    '-bootstrap',
    `-data-dir=${cluster.dataDir(5)}`,
    `-config-file=${settingsOf(5)}`,
    `-bootstrap-snapshot=${file}`,
    `-bootstrap-snapshot-key-file=${keyFile}`,
    '-hcl=performance { rpc_hold_timeout = "100ms" }',
  ])
  onTestFailed(() => console.log(single.output))
  onTestFinished(async () => {
    await single.kill()
  })
  await single.start()
  await says(single, 'it is encrypted with a different key than the one in bootstrap_snapshot_key_file')
  await expect(single.get('/v1/catalog/services?stale')).rejects.toThrow(
    'No cluster leader: bootstrap_snapshot cannot be used on single',
  )
  writeFileSync(keyFile, passphrase)
  await says(single, `cannot restore bootstrap_snapshot ${file}`)
  expect(await single.get('/v1/status/leader')).toContain(single.host)
  const closed = 'No cluster leader: the servers have not restored their bootstrap_snapshot yet'
  await expect(single.get('/v1/catalog/services?stale')).rejects.toThrow(closed)
  await expect(single.put('/v1/kv/early')).rejects.toThrow(closed)
  expect((await new DnsClient(single.host).ask({ name: 'db.service.consul', type: 'A' })).code).toBe(2)
  await encryptFrom(join(import.meta.dirname, '../releases/consul/1.21.4.snap'))
  const keys = await eventually('it answers', () => single.get<string[]>('/v1/kv/?keys&stale'))
  expect(keys.length).toBeGreaterThan(0)
  await says(single, 'the snapshot has tokens, but ACLs are disabled here')
})
