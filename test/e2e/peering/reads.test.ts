/** A host finds a peer's service and a shared name beside local namesakes, also while its server is down. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { lastRelease, oldRelease } from '../../support/old-release.ts'
import { becomes, dig, send } from '../namespaces/world.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-e2e-'))
const impatient = '-hcl=performance { rpc_hold_timeout = "3s" }'
const agent = (number: number, name: string, ...flags: string[]) =>
  new AgentProcess(`${net}.${number}`, name, [`-data-dir=${join(folder, name)}`, impatient, ...flags])

const prod = agent(1, 'prod', '-server', '-bootstrap-expect=1', '-datacenter=far')
const server = agent(2, 'server', '-server', '-bootstrap-expect=1')
const client = agent(3, 'client', `-join=${server.host}`)
const older = agent(4, 'older', `-join=${server.host}`)
const all = [prod, server, client, older]

/** The exported instances run on a node with the name of our client. */
const register = (Service: string, Address: string, Status = 'passing') =>
  prod.put('/v1/catalog/register', {
    Node: 'client',
    Address,
    Service: { Service, Port: 25 },
    Check: { CheckID: Service, Name: 'up', ServiceID: Service, Status },
  })

const registerLocal = (Name: string) =>
  client.put('/v1/agent/service/register', { Name, Address: '10.0.0.1', Port: 25 })

async function found(at: AgentProcess, target: string): Promise<string> {
  const { json, text } = await send(at, `GET /v1/health/service/${target}`)
  const rows = json as { Node: { Address: string }; Service: { Address: string } }[] | undefined
  return rows?.map(({ Node, Service }) => Service.Address || Node.Address).join() ?? text
}

const shared = (at: AgentProcess) =>
  Promise.all([
    dig(at, 'mail.service.consul'),
    found(at, 'mail?passing&stale'),
    found(at, 'mail?passing&cached'),
  ])

const ofPeer = () =>
  Promise.all([
    dig(client, 'db.service.prod.peer.consul'),
    found(client, 'db?peer=prod&stale'),
    found(client, 'db?peer=prod&cached'),
  ])

const everywhere = (address: string) => [address, address, address]

beforeAll(async () => {
  older.program = oldRelease(lastRelease)
  await Promise.all([prod.start(), server.start()])
  await Promise.all([client.start(), older.start()])
  const { PeeringToken } = await eventually('a token', async () => {
    const { json } = await send(prod, 'POST /v1/peering/token', { PeerName: 'dev' })
    return json as { PeeringToken: string } | undefined
  })
  await eventually('the peering', async () => {
    const { status } = await send(server, 'POST /v1/peering/establish', { PeerName: 'prod', PeeringToken })
    return status === 200
  })
  for (const name of ['db', 'mail']) await register(name, '10.9.0.1')
  await prod.put('/v1/peering/dev', { Exports: ['*'] })
})

beforeEach(() =>
  onTestFailed(() => console.log(all.map(({ name, output }) => `--- ${name}\n${output}`).join('\n'))),
)

afterAll(async () => {
  await Promise.all(all.map((each) => each.kill()))
  rmSync(folder, { recursive: true, force: true })
})

test("a peer's service and its node are found beside their namesakes", async () => {
  await registerLocal('db')
  await becomes(ofPeer, everywhere('10.9.0.1'))
  await becomes(() => dig(client, 'db.service.consul'), '10.0.0.1')
  expect(await dig(client, 'db.service.prod.peer.consul', 'SRV')).toContain('client.node.prod.peer.consul')
  expect(await dig(server, 'client.node.prod.peer.consul')).toBe('10.9.0.1')
  expect(await found(older, 'db?peer=prod&stale')).toBe('10.9.0.1')
  expect((await send(client, 'GET /v1/health/service/db?peer=prod')).header('x-proconsul-peer-state')).toBe(
    'ACTIVE',
  )
  for (const path of ['health/checks/db', 'kv/a'])
    expect((await send(client, `GET /v1/${path}?peer=prod&stale`)).status).toBe(400)
  expect(await client.get('/v1/agent/services?peer=prod')).toMatchObject({ db: { Address: '10.0.0.1' } })
})

test('a shared name follows the health of the peer on every agent, and never falls back to a local instance', async () => {
  const each = async () => (await Promise.all([server, client, older].map(shared))).flat()
  await server.put('/v1/peering/prod', { SharedNames: ['mail'] })
  await registerLocal('mail')
  await becomes(async () => 'mail' in (await server.get<object>('/v1/catalog/services?local')), true)
  await becomes(async () => new Set(await each()), new Set(['10.9.0.1']))
  await register('mail', '10.9.0.1', 'critical')
  await becomes(async () => new Set(await each()), new Set(['NXDOMAIN', '']))
  await register('mail', '10.9.0.1')
  await becomes(async () => new Set(await each()), new Set(['10.9.0.1']))
})

test('without its server, a host keeps both, and after a restart the shared name', async () => {
  const file = join(client.dataDir, 'cache.jsonl')
  await becomes(ofPeer, everywhere('10.9.0.1'))
  await server.kill()
  await becomes(
    async () => (await send(client, 'GET /v1/health/service/mail?stale')).header('x-consul-knownleader'),
    'false',
  )
  expect([await ofPeer(), await shared(client)]).toEqual([everywhere('10.9.0.1'), everywhere('10.9.0.1')])
  await client.kill('SIGTERM')
  expect(existsSync(file) && readFileSync(file, 'utf8')).toContain('service:mail')
  await client.start()
  await becomes(() => shared(client), everywhere('10.9.0.1'))
  expect(await dig(client, 'db.service.prod.peer.consul')).toBe('SERVFAIL')
})

test('deleting the peering frees the name', async () => {
  await server.start()
  await eventually('the deletion', async () => (await send(server, 'DELETE /v1/peering/prod')).status === 200)
  await becomes(() => shared(client), everywhere('10.0.0.1'))
  await becomes(() => dig(client, 'db.service.prod.peer.consul'), 'NXDOMAIN')
})
