/** The last release is replaced by this one, and the other way round, while programs write all the time. */
import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeAll, expect, onTestFailed, test } from 'vitest'
import { Applications } from '../../scripts/example-applications.ts'
import { openArchive } from '../../src/archive/read-archive.ts'
import { newestLevel } from '../../src/domain/format-level.ts'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { lastRelease, lastReleaseLevel, oldRelease } from '../support/old-release.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { becomes, dig, send } from './namespaces/world.ts'
import { SteadyWriters } from './steady-writers.ts'

const net = await claimNet()

/** Between the moments that endanger a write. Most of the CPU time of this file would otherwise go into waiting. */
const restMs = 400
let old: string
beforeAll(() => {
  old = oldRelease(lastRelease)
})

let folder: string
let cluster: TestCluster
let client: AgentProcess
let writers: SteadyWriters
/** Undoes what `start` did, however far it came: the next test has the same addresses. */
const endings: (() => unknown)[] = []

/** A cluster of the last release. */
async function start(settings: object = {}): Promise<void> {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-upgrade-'))
  configure(settings)
  const clusterServices = `-hcl=cluster_services { enabled = true allowed_cidrs = ["${net}.128/25"] }`
  cluster = new TestCluster(net, [`-config-file=${join(folder, 'agent.json')}`, clusterServices])
  onTestFailed(() => console.log(cluster.output()))
  endings.push(
    () => rmSync(folder, { recursive: true }),
    () => cluster.stop(),
  )
  client = cluster.client(9, 'client-1')
  for (const agent of [...cluster.servers, client]) agent.program = old
  await cluster.start(client)
  writers = new SteadyWriters(client)
  writers.restMs = restMs
  endings.push(() => writers.stop())
}

afterEach(async () => {
  for (let end = endings.pop(); end; end = endings.pop()) await end()
})

/** For servers that start from now on. */
function configure(settings: object): void {
  writeFileSync(join(folder, 'agent.json'), JSON.stringify(settings))
}

interface Health {
  readonly Healthy: boolean
  readonly Servers: readonly { readonly Name: string; readonly Healthy: boolean; readonly Voter: boolean }[]
}

/** So that writes are on their way when a server or its leadership ends. */
async function underLoad(action: () => Promise<unknown>): Promise<void> {
  writers.restMs = 0
  const count = writers.acknowledged
  await eventually('the writers are busy', () => writers.acknowledged > count + 20)
  await action()
  writers.restMs = restMs
}

async function expectEachWriteOnce(change: (applications: Applications) => Promise<void>): Promise<void> {
  const applications = new Applications(client.api, 3)
  expect(await applications.observe(() => change(applications), 2)).toMatchObject({
    duplicates: 0,
    lost: 0,
  })
}

/** Puts the other release in the place of a server, as a service manager does. */
function replace(server: AgentProcess, program: string): Promise<void> {
  return expectEachWriteOnce(async (applications) => {
    await underLoad(() => server.kill('SIGTERM'))
    applications.restMs = restMs
    await startAgain(server, program)
  })
}

async function startAgain(server: AgentProcess, program: string): Promise<void> {
  server.program = program
  await server.start()
  await eventually(`${server.name} has caught up`, async () => {
    const { Healthy, Servers } = await client.get<Health>('/v1/operator/autopilot/health')
    return Healthy && Servers.length === 3 && Servers.every(({ Voter }) => Voter)
  })
  const count = writers.acknowledged
  await eventually('the writers go on', () => writers.acknowledged > count + 4)
}

async function levelOf(server: AgentProcess): Promise<string | undefined> {
  const { Stats } = await server.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')
  return Stats.raft['format_level']
}

/** A fingerprint of all that a server holds, with the index that it belongs to. */
async function stateOf(server: AgentProcess): Promise<string> {
  const { body } = await server.api.request('GET', '/v1/snapshot', { query: 'stale' })
  const { state } = await openArchive([body])
  const hash = createHash('sha256')
  for await (const chunk of state) hash.update(chunk)
  return hash.digest('hex')
}

async function expectAgreement(): Promise<void> {
  await eventually('all servers hold the same', async () => {
    return new Set(await Promise.all(cluster.servers.map(stateOf))).size === 1
  })
}

async function expectNothingLost(): Promise<void> {
  await writers.stop()
  console.log(`${writers.acknowledged} writes, longest pause ${Math.round(writers.longestPauseMs)} ms`)
  await expectAgreement()
  for (const server of cluster.servers) expect(await writers.lost(server)).toEqual([])
  expect(writers.refusals).toEqual([])
}

async function expectLevel(level: number): Promise<void> {
  await eventually(`the format level is ${level}`, async () => {
    return (await Promise.all(cluster.servers.map(levelOf))).every((each) => each === String(level))
  })
}

async function lead(server: AgentProcess): Promise<void> {
  const { Member } = await server.get<{ Member: { Tags: { id: string } } }>('/v1/agent/self')
  await underLoad(() =>
    eventually(`${server.name} leads`, async () => {
      await client.api.request('POST', '/v1/operator/raft/transfer-leader', { query: `id=${Member.Tags.id}` })
      return (await cluster.leader()) === server
    }),
  )
}

async function save(agent: AgentProcess, query = ''): Promise<Buffer> {
  const { status, body } = await agent.api.request('GET', '/v1/snapshot', { query })
  expect(status).toBe(200)
  return body
}

/** Resolves with the error, which is empty after a success. */
type Restoring = () => Promise<string>

const byRequest =
  (agent: AgentProcess, backup: Buffer): Restoring =>
  async () => {
    const { status, body } = await agent.api.request('PUT', '/v1/snapshot', { body: backup })
    return status === 200 ? '' : `${status} ${body.toString()}`
  }

async function restore(savedMs: number, attempt: Restoring): Promise<void> {
  await client.put('/v1/kv/later', 'x')
  await writers.during(savedMs, async () => {
    // An election on the way, which a busy machine may cause, gives a restore up.
    const { error } = await eventually('the restore ends', async () => {
      const text = await attempt()
      return !/leader/.test(text) && { error: text }
    })
    expect(error).toBe('')
  })
  expect((await client.api.request('GET', '/v1/kv/later')).status).toBe(404)
  await expectAgreement()
}

async function saveAndRestore(agent: AgentProcess, query = ''): Promise<void> {
  const savedMs = performance.now()
  await restore(savedMs, byRequest(agent, await save(agent, query)))
}

/** With the command of this release. */
async function saveAndRestoreByCommand(agent: AgentProcess): Promise<void> {
  const savedMs = performance.now()
  const snapshot = (verb: string) =>
    run(['snapshot', verb, `-http-addr=${agent.host}:8500`, join(folder, 'backup.snap')])
  expect(await snapshot('save')).toMatchObject({ code: 0 })
  await restore(savedMs, async () => {
    const { code, stderr } = await snapshot('restore')
    return code === 0 ? '' : `${code} ${stderr}`
  })
}

/** The service has lost all instances, and replaces one. */
async function useProtection(server: AgentProcess, Name: string): Promise<void> {
  const register = (number: number, Status: string): Promise<string> =>
    eventually('the server takes a service of the cluster', async () => {
      const instance = { Name, ID: `${Name}-${number}`, Address: cluster.host(200 + number), Port: 80 }
      const Check = { TTL: '1h', Status }
      await server.put('/v1/agent/service/register', {
        ...instance,
        Meta: { 'protect-threshold': '1' },
        Check,
      })
      return instance.ID
    })
  const ids = [await register(1, 'passing'), await register(2, 'passing')]
  await eventually(`${Name} is protected`, async () => {
    for (const verb of ['pass', 'fail'])
      for (const id of ids) await server.put(`/v1/agent/check/${verb}/service:${id}`)
    return (await server.get<unknown[]>(`/v1/health/service/${Name}?passing`)).length === 2
  })
  await register(3, 'passing')
}

/** Writes records of many features under this name. */
async function useFeatures(server: AgentProcess, Name: string): Promise<void> {
  await useProtection(server, Name)
  const [{ Node, ServiceID }] = await server.get<[{ Node: string; ServiceID: string }]>(
    `/v1/catalog/service/${Name}`,
  )
  await server.put('/v1/catalog/override', { Node, ServiceID, Maintenance: 'disks' })
  await server.put(`/v1/kv/${Name}?expire=1h`, 'x')
  await server.put('/v1/config', { Kind: 'service-defaults', Name, Protocol: 'http' })
  await server.put(`/v1/connect/intentions/exact?source=web&destination=${Name}`, { Action: 'deny' })
  const at = { Node: 'outside', Address: cluster.host(100) }
  await server.put('/v1/catalog/register', { ...at, Service: { Service: `${Name}-job` } })
  await server.put('/v1/catalog/deregister?cause=crashed', { Node: at.Node, ServiceID: `${Name}-job` })
  await server.put('/v1/health/silence', { Service: Name, Reason: 'upgrade', TTL: '1h' })
  const Listeners = [{ Name: 'web', Port: 8080, Protocol: 'http' }]
  await server.put('/v1/config', { Kind: 'api-gateway', Name: `${Name}-edge`, Listeners })
  await expectAgreement()
}

async function expectFeatures(Name: string): Promise<void> {
  expect(await client.get(`/v1/catalog/service/${Name}`)).toHaveLength(3)
  expect(await client.get('/v1/catalog/overrides')).not.toEqual([])
  expect(await client.get(`/v1/kv/${Name}`)).toHaveLength(1)
  expect(await client.get(`/v1/config/service-defaults/${Name}`)).toMatchObject({ Protocol: 'http' })
  expect(await client.get(`/v1/connect/intentions/check?source=web&destination=${Name}`)).toEqual({
    Allowed: false,
  })
  const has = async (target: string, fields: object): Promise<void> =>
    expect(await client.get(target)).toContainEqual(expect.objectContaining(fields))
  await has(`/v1/health/history?service=${Name}-job`, { Cause: 'crashed' })
  await has('/v1/health/silences', { Service: Name })
  await has('/v1/config/api-gateway', { Name: `${Name}-edge` })
}

/** The client agent joins a new namespace. */
async function useNamespace(Name: string): Promise<void> {
  await client.put('/v1/namespace', { Name })
  await client.put(`/ns/${Name}/v1/kv/colour`, Name)
  await client.put(`/ns/${Name}/v1/agent/service/register`, { Name: 'web' })
  await expectNamespace(Name)
}

async function expectNamespace(name: string): Promise<void> {
  expect(await client.get(`/ns/${name}/v1/kv/colour`)).toMatchObject([{ Value: btoa(name) }])
  await eventually(`the client is healthy in ${name}`, async () => {
    const rows = await client.get<{ Checks: unknown[] }[]>(`/ns/${name}/v1/health/service/web?passing`)
    return rows[0]?.Checks.length === 1
  })
}

/** Another cluster, which stays on the last release. We accept it in `default`, and dial it from `dialing`. */
let peer: AgentProcess
const peeredNamespaces = ['default', 'dialing']
let peeringChecks = 0

/** In each of those namespaces, we export `shop`, and `mail` is a shared name for the peer's service. */
async function usePeering(): Promise<void> {
  peer = new AgentProcess(cluster.host(30), 'peer', ['-dev', '-datacenter=far'])
  peer.program = old
  endings.push(() => peer.kill())
  await peer.start()
  await client.put('/v1/namespace', { Name: 'dialing', Production: true })
  for (const name of peeredNamespaces) {
    const ours = { agent: client, api: `/ns/${name}/v1/peering`, PeerName: 'far' }
    const theirs = { agent: peer, api: '/v1/peering', PeerName: `near-${name}` }
    const [acceptor, dialer] = name === 'dialing' ? [theirs, ours] : [ours, theirs]
    await eventually(`${name} is peered`, async () => {
      const { json } = await send(acceptor.agent, `POST ${acceptor.api}/token`, {
        PeerName: acceptor.PeerName,
      })
      const body = { PeerName: dialer.PeerName, ...json }
      return (await send(dialer.agent, `POST ${dialer.api}/establish`, body)).status === 200
    })
    await peer.put(`/v1/peering/near-${name}`, { Exports: ['mail'] })
    await client.put(`${ours.api}/far`, { Exports: ['shop'], SharedNames: ['mail'] })
  }
  await expectPeering()
}

/** Imports outlive a link, so only a change that crosses it shows that it works. */
async function expectPeering(): Promise<void> {
  const Address = `10.0.0.${++peeringChecks}`
  const moved = (Service: string): object => ({ Node: 'exported', Address, Service: { Service } })
  await peer.put('/v1/catalog/register', moved('mail'))
  for (const name of peeredNamespaces) {
    await eventually('the write', () => client.put(`/ns/${name}/v1/catalog/register`, moved('shop')))
    await becomes(() => dig(client, `mail.service.${name}.ns.consul`), Address)
    await becomes(() => dig(peer, `shop.service.near-${name}.peer.consul`), Address)
  }
  expect(await client.get('/v1/namespace/dialing')).toMatchObject({ Production: true })
}

async function replaceClient(program: string): Promise<void> {
  await client.kill()
  client.program = program
  await client.start()
  expect(await eventually('the client finds a server', () => writers.lost(client))).toEqual([])
}

async function reloadWith(settings: object, level: number): Promise<void> {
  configure(settings)
  await expectEachWriteOnce(async () => {
    for (const server of cluster.servers) await server.put('/v1/agent/reload')
    await expectLevel(level)
  })
}

// The last upgrade has left a hold behind. If this release adds a level, the level rises again with the last server.
test('a server is upgraded and goes back, then all agents are upgraded and the level rises, without failed requests', async () => {
  await start({ format_level: lastReleaseLevel - 1 })
  await expectLevel(lastReleaseLevel - 1)
  await reloadWith({ format_level: lastReleaseLevel }, lastReleaseLevel)
  const first = await cluster.leader()
  const [second, last] = cluster.servers.filter((server) => server !== first) as [AgentProcess, AgentProcess]
  await replace(first, proconsul)
  await lead(first)
  await useFeatures(second, 'under-new')
  await useNamespace('under-new')
  await usePeering()
  await saveAndRestore(client)
  await replace(first, old)

  configure({})
  await replace(first, proconsul)
  await lead(last)
  await useFeatures(first, 'under-old')
  await useNamespace('under-old')
  await expectPeering()
  const olderBackup = await save(last)
  await replace(second, proconsul)
  await expectLevel(lastReleaseLevel)
  await replace(last, proconsul)
  await expectLevel(newestLevel)
  await expectNothingLost()
  await replaceClient(proconsul)
  await Promise.all(['under-new', 'under-old'].map(expectFeatures))
  await Promise.all(['under-new', 'under-old'].map(expectNamespace))
  await expectPeering()

  await restore(0, byRequest(client, olderBackup))
  await expectLevel(newestLevel)
  await Promise.all(['under-new', 'under-old'].map(expectNamespace))
  await expectPeering()
  await expectAgreement()
})

test(
  'servers are upgraded one by one, the leader first, and all agents go back, without failed requests',
  { tags: 'full' },
  async () => {
    await start({ format_level: lastReleaseLevel })
    const first = await cluster.leader()
    const others = cluster.servers.filter((server) => server !== first)
    await replace(first, proconsul)

    await lead(others[0] as AgentProcess)
    await saveAndRestore(first, 'format=consul')
    await lead(first)
    await saveAndRestore(client, 'format=consul')
    await useFeatures(first, 'under-new')
    await saveAndRestoreByCommand(client)
    await lead(others[0] as AgentProcess)
    await useFeatures(first, 'under-old')

    const expectAllWith = async (program: string): Promise<void> => {
      await expectLevel(lastReleaseLevel)
      await expectNothingLost()
      await replaceClient(program)
      await Promise.all(['under-new', 'under-old'].map(expectFeatures))
    }
    for (const server of others) await replace(server, proconsul)
    await expectAllWith(proconsul)
    await useNamespace('held')
    await usePeering()
    writers.start()
    for (const server of cluster.servers) await replace(server, old)
    await expectAllWith(old)
    await expectNamespace('held')
    await expectPeering()
  },
)
