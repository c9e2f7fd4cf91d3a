/** The authority in a cluster, as operators and programs use it. */
import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { leaf, roots } from '../../../src/features/mesh/ca/records.ts'
import { AgentProcess, run as runProconsul } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { handshake, verdictOf, type Identity } from '../../support/mesh-certificates.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
const [, keyLine = ''] = pem.split('\n')
const connect = `connect { ca_config { private_key = ${JSON.stringify(pem)} leaf_cert_ttl = "24h" } }`
const cluster = new TestCluster(await claimNet(), [`-hcl=${connect}`, '-log-level=debug'])
const client = cluster.client(4, 'web-1')
const second = new AgentProcess(cluster.host(5), 'second', [
  '-dev',
  '-datacenter=dc2',
  '-hcl=primary_datacenter = "dc1"',
  `-retry-join-wan=${cluster.host(1)}`,
])

beforeAll(async () => {
  await cluster.start(client)
  await second.start()
})
afterAll(async () => {
  await second.kill()
  await cluster.stop()
})

async function identity(agent: AgentProcess, service: string): Promise<Identity> {
  const found = leaf.fromJson(await agent.get(`/v1/agent/connect/ca/leaf/${service}`))
  return { leaf: found, roots: roots.fromJson(await agent.get('/v1/agent/connect/ca/roots')) }
}

const run = (...args: string[]): ReturnType<typeof runProconsul> =>
  runProconsul(args, { CONSUL_HTTP_ADDR: `${client.host}:8500` })

test('the configured key signs, and appears in no answer, log or decoded snapshot', async () => {
  const web = await identity(client, 'web')
  expect(verdictOf(web)).toBe('OK')
  const file = join(cluster.dataDir(4), 'state.snap')
  await run('snapshot', 'save', file)
  const shown = JSON.stringify([
    await run('snapshot', 'decode', file),
    await run('connect', 'ca', 'get-config'),
    await Promise.all(cluster.servers.map((server) => server.get('/v1/agent/self'))),
    cluster.servers.map(({ output }) => output),
  ])
  expect(shown).toContain('ConnectCAProviderState')
  expect(shown).toContain('24h')
  expect([shown.includes(keyLine), shown.includes('PRIVATE KEY')]).toEqual([false, false])
})

test('set-config rotates the root in both datacenters, and old and new leaves accept each other', async () => {
  const old = await identity(client, 'web')
  const file = join(cluster.dataDir(4), 'ca.json')
  writeFileSync(file, JSON.stringify({ Provider: 'consul', Config: { PrivateKeyBits: 384 } }))
  expect(await run('connect', 'ca', 'set-config', `-config-file=${file}`)).toMatchObject({ code: 0 })
  const fresh = await identity(client, 'api')
  expect(fresh.roots.activeRootId).not.toBe(old.roots.activeRootId)
  await eventually('the second datacenter has the new root', async () => {
    const { activeRootId } = roots.fromJson(await second.get('/v1/connect/ca/roots'))
    return activeRootId === fresh.roots.activeRootId
  })
  const far = await identity(second, 'db')
  for (const other of [fresh, far]) expect(await handshake(other, old)).toContain(other.leaf.serviceUri)
  expect(await handshake(old, far)).toContain(old.leaf.serviceUri)
})

test('the next leader signs with the same root, and without servers the agent serves what it has', async () => {
  const before = await identity(client, 'api')
  await (await cluster.leader()).kill('SIGTERM')
  const after = await identity(client, 'shop')
  expect(after.roots).toEqual(before.roots)
  expect(await handshake(after, before)).toContain('/svc/shop')
  await Promise.all(cluster.servers.map((server) => server.kill()))
  expect(await identity(client, 'shop')).toEqual(after)
})
