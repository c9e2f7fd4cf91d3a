/** Tries each cell of the table "Threat model" in docs/encryption.md that concerns gossip or the server port. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentLink } from '../../src/agent/link/index.ts'
import { systemClock } from '../../src/agent/system-clock.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { seededRandom } from '../../src/base/random.ts'
import { Secret } from '../../src/base/secret.ts'
import { startPool, type GossipPool } from '../../src/gossip/index.ts'
import { apiRequest } from '../../src/ports/request.ts'
import { plainText, type OutgoingCredentials } from '../../src/rpc/credentials.ts'
import { credentialsOf, TestAuthority, TestCertificates, TestRing } from '../rpc/secured.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { callRaft } from '../support/server-port.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-server-port-'))
/** As `new TestRing(1)` has it. */
const key = Buffer.alloc(32, 1).toString('base64')
const id = '11111111-2222-3333-4444-555555555555'
const [management, ofService] = [crypto.randomUUID(), crypto.randomUUID()]
const authority = new TestAuthority('own')

function configure(rules: object): string {
  const file = (name: string, text = ''): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const { certificate, key: privateKey } = authority.settingsFor('server.dc1.consul')
  const files = {
    ca_file: file('ca.pem', authority.certificate),
    cert_file: file('cert.pem', certificate),
    key_file: file('key.pem', privateKey),
  }
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: management } }
  return file(
    'agent.json',
    JSON.stringify({ encrypt: key, acl, tls: { internal_rpc: { ...files, ...rules } } }),
  )
}

const server = new AgentProcess(`${net}.1`, 'server', [
  '-server',
  '-bootstrap-expect=1',
  '-accept-consul-agents',
  `-node-id=${id}`,
  `-data-dir=${join(folder, 'data')}`,
  `-config-file=${configure({})}`,
  `-retry-join=${net}.2`,
  `-retry-join-wan=${net}.4`,
])
const address = `${server.host}:8300`
const pools: GossipPool[] = []

async function member(name: string, at: number, tags: object, gossipKey?: string): Promise<GossipPool> {
  const [host, port] = [`${net}.${at}`, name.includes('.') ? 8302 : 8301]
  const place = { bindHost: host, bindPort: port, advertiseHost: host, advertisePort: port }
  const encryption = {
    key: gossipKey === undefined ? undefined : new Secret(gossipKey),
    keyringFile: undefined,
    verifyIncoming: true,
    verifyOutgoing: true,
  }
  const rest = { snapshotFile: undefined, rejoinAfterLeave: false, refuse: () => undefined }
  const parts = { clock: systemClock, random: seededRandom(at), log: silentLogger }
  const pool = await startPool(parts, { name, tags: { ...tags }, encryption, ...place, ...rest })
  pools.push(pool)
  return pool
}

const callers = {
  nothing: plainText,
  key: credentialsOf({ lan: new TestRing(1), known: { serverAt: () => ({ id, accepts: ['key'] }) } }),
  certificate: credentialsOf({ tls: new TestCertificates(authority.settingsFor('client.dc1.consul')) }),
}

/** The status of the answer to a request on the server port. */
async function ask(
  credentials: OutgoingCredentials,
  target: string,
  token = '',
): Promise<number | 'refused'> {
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials })
  const request = { ...apiRequest('GET', target), headers: { 'x-consul-token': token } }
  const reply = await link.request(address, request).catch(() => undefined)
  link.close()
  return reply?.status ?? 'refused'
}

/** A busy server may not accept a connection in time. */
const answers = (status: number, ...request: Parameters<typeof ask>): Promise<unknown> =>
  eventually(`${request[1]} gets ${status}`, async () => (await ask(...request)) === status)

/** Raft refuses the wrong server ID, but only after the caller was admitted. */
const reachesRaft = async (credentials: OutgoingCredentials): Promise<boolean> =>
  (await callRaft(credentials, address)).includes('this is server')

const statusOf = async (method: string, path: string, token: string, body?: object): Promise<number> =>
  (await server.api.request(method, path, { query: `token=${token}`, body: JSON.stringify(body ?? {}) }))
    .status

const consulTags = { role: 'node', dc: 'dc1', build: '1.21.4:59b8b905', vsn: '2' }

beforeAll(async () => {
  await member('consul', 2, consulTags, key)
  await member('consul.dc2', 4, { ...consulTags, role: 'consul', dc: 'dc2', id: 'other', port: '8300' }, key)
  await server.start()
  await eventually('it leads', async () => (await statusOf('PUT', '/v1/kv/secret', management)) === 200)
  const token = { SecretID: ofService, ServiceIdentities: [{ ServiceName: 'web' }] }
  await server.put(`/v1/acl/token?token=${management}`, token)
})
beforeEach(() => onTestFailed(() => console.log(server.output)))
afterAll(async () => {
  await Promise.all([server.kill(), ...pools.map((pool) => pool.stop())])
  rmSync(folder, { recursive: true })
})

test('members without TLS do not open the port, also if they were there before the server', async () => {
  const [consul, wan] = pools as [GossipPool, GossipPool]
  const expectClosed = async (): Promise<void> => {
    expect(await ask(plainText, '/v1/kv/secret', management)).toBe('refused')
    expect(await reachesRaft(plainText)).toBe(false)
  }
  await eventually('the server joins both pools', () =>
    [consul, wan].every((pool) => pool.members().length > 1),
  )
  await expectClosed()
  const serf = await member('serf', 3, {}, key)
  await eventually('another product joins', async () => (await serf.join([server.host])) === 1)
  await Promise.all([consul.stop(), wan.stop(), serf.leave()])
  await eventually('the agent of Consul fails', async () => {
    const members = await server.get<{ Name: string; Status: number }[]>(
      `/v1/agent/members?token=${management}`,
    )
    return members.some(({ Name, Status }) => Name === 'consul' && Status === 4)
  })
  await expectClosed()
})

/** Passes connections on from the host of a live member, after sending `prefix`. */
async function proxy(
  prefix = Buffer.alloc(0),
): Promise<{ readonly address: string; readonly seen: Buffer[] }> {
  const seen: Buffer[] = []
  const listener = createServer((near) => {
    const far = connect({ host: server.host, port: 8300, localAddress: server.host })
    far.write(prefix)
    for (const socket of [near, far])
      socket.on('data', (bytes: Buffer) => seen.push(bytes)).on('error', () => {})
    near.pipe(far).pipe(near)
  }).listen(0, `${net}.6`)
  await once(listener, 'listening')
  onTestFinished(() => void listener.close())
  return { address: `${net}.6:${(listener.address() as AddressInfo).port}`, seen }
}

test('the network sees neither requests nor answers', async () => {
  const { address, seen } = await proxy()
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials: callers.key })
  const request = { ...apiRequest('GET', '/v1/kv/secret'), headers: { 'x-consul-token': management } }
  await eventually('it is answered', async () =>
    (await link.request(address, request)).body.includes('"Key":"secret"'),
  )
  link.close()
  for (const text of [management, 'secret']) expect(Buffer.concat(seen).includes(text)).toBe(false)
})

test("Consul's gRPC, which members may use without TLS, has no Raft", async () => {
  const { address } = await proxy(Buffer.of(8))
  await eventually('the method is unknown', async () =>
    /not implement/i.test(await callRaft(plainText, address)),
  )
})

test('only the gossip key admits to gossip', async () => {
  const stranger = await member('stranger', 5, consulTags)
  await expect(stranger.join([server.host])).rejects.toThrow()
  expect(stranger.members()).toHaveLength(1)
})

test.each(['key', 'certificate'] as const)(
  'a %s admits to the port and to Raft, but is no token',
  async (name) => {
    await answers(403, callers[name], '/v1/kv/secret')
    await answers(403, callers[name], '/v1/operator/keyring')
    await answers(200, callers[name], '/v1/kv/secret', management)
    await eventually('it reaches Raft', () => reachesRaft(callers[name]))
  },
)

test("a service's token works in the HTTP API only, and for its service only", async () => {
  const register = (Name: string, token: string) =>
    statusOf('PUT', '/v1/agent/service/register', token, { Name })
  expect([
    await register('web', ofService),
    await register('db', ofService),
    await register('web', ''),
  ]).toEqual([200, 403, 403])
  for (const path of ['/v1/kv/secret', '/v1/operator/keyring', '/v1/acl/tokens', '/v1/snapshot']) {
    for (const token of [ofService, '']) {
      const { status } = await server.api.request('GET', path, { query: `token=${token}` })
      expect([path, status]).toEqual([path, 403])
    }
  }
  await eventually(
    'it sees other services',
    async () => 'consul' in (await server.get<object>(`/v1/catalog/services?token=${ofService}`)),
  )
  expect(await server.get('/v1/catalog/services')).toEqual({})
  expect(await ask(callers.nothing, '/v1/catalog/services', ofService)).toBe('refused')
})

test("with verify_incoming and verify_server_hostname, the key opens nothing and a client's certificate not Raft", async () => {
  configure({ verify_incoming: true, verify_server_hostname: true })
  await server.put(`/v1/agent/reload?token=${management}`)
  await answers(200, callers.certificate, '/v1/kv/secret', management)
  expect(await reachesRaft(callers.certificate)).toBe(false)
  expect(await ask(callers.key, '/v1/kv/secret', management)).toBe('refused')
  expect(await reachesRaft(callers.key)).toBe(false)
})
