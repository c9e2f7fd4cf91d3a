/** The last release is replaced by this one, and the other way round, while programs write all the time. */
import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeAll, expect, onTestFailed, test } from 'vitest'
import { openArchive } from '../../src/archive/read-archive.ts'
import { newestLevel } from '../../src/base/format-level.ts'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { lastRelease, oldRelease } from '../support/old-release.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { SteadyWriters } from './steady-writers.ts'

const net = await claimNet()

const oldLevel = newestLevel - 1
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

/** Puts the other release in the place of a server, as a service manager does. */
async function replace(server: AgentProcess, program: string): Promise<void> {
  await server.kill('SIGTERM')
  server.program = program
  await server.start()
  await eventually(`${server.name} has caught up`, async () => {
    const { Healthy, Servers } = await client.get<Health>('/v1/operator/autopilot/health')
    return Healthy && Servers.length === 3 && Servers.every(({ Voter }) => Voter)
  })
  const count = writers.acknowledged
  await eventually('the writers go on', () => writers.acknowledged > count + 100)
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
  await eventually(`${server.name} leads`, async () => {
    await client.api.request('POST', '/v1/operator/raft/transfer-leader', { query: `id=${Member.Tags.id}` })
    return (await cluster.leader()) === server
  })
}

async function save(agent: AgentProcess, ...flags: readonly string[]): Promise<string> {
  const backup = join(folder, 'backup.snap')
  const outcome = await run(['snapshot', 'save', `-http-addr=${agent.host}:8500`, ...flags, backup])
  expect(outcome).toMatchObject({ code: 0 })
  return backup
}

async function restore(agent: AgentProcess, backup: string, savedMs: number): Promise<void> {
  await client.put('/v1/kv/later', 'x')
  // An election on the way, which a busy machine may cause, gives a restore up.
  await writers.during(savedMs, () =>
    eventually('the backup is restored', async () => {
      const { code, stderr } = await run(['snapshot', 'restore', `-http-addr=${agent.host}:8500`, backup])
      if (code !== 0 && !/leader/.test(stderr)) throw new Error(stderr)
      return code === 0
    }),
  )
  expect((await client.api.request('GET', '/v1/kv/later')).status).toBe(404)
  await expectAgreement()
}

async function saveAndRestore(agent: AgentProcess, ...flags: readonly string[]): Promise<void> {
  const savedMs = performance.now()
  await restore(agent, await save(agent, ...flags), savedMs)
}

/** Writes records of format level 4 under this name. A protected service has lost all instances, and replaces one. */
async function useFeatures(server: AgentProcess, Name: string): Promise<void> {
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
  const [{ Node, ServiceID }] = await server.get<[{ Node: string; ServiceID: string }]>(
    `/v1/catalog/service/${Name}`,
  )
  await server.put('/v1/catalog/override', { Node, ServiceID, Maintenance: 'disks' })
  await server.put(`/v1/kv/${Name}?expire=1h`, 'x')
  await server.put('/v1/config', { Kind: 'service-defaults', Name, Protocol: 'http' })
  await server.put(`/v1/connect/intentions/exact?source=web&destination=${Name}`, { Action: 'deny' })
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
}

async function replaceClient(program: string): Promise<void> {
  await client.kill()
  client.program = program
  await client.start()
  expect(await eventually('the client finds a server', () => writers.lost(client))).toEqual([])
}

test('servers are upgraded one by one, the leader first, without failed requests', async () => {
  await start()
  const first = await cluster.leader()
  const others = cluster.servers.filter((server) => server !== first)
  await replace(first, proconsul)

  // Only the leader may convert Consul's format, because the result has the newest level of its release.
  await lead(others[0] as AgentProcess)
  await saveAndRestore(first, '-format=consul')
  await lead(first)
  await saveAndRestore(client, '-format=consul')
  await useFeatures(first, 'under-new')
  await saveAndRestore(client)
  await lead(others[0] as AgentProcess)
  await useFeatures(first, 'under-old')
  await expectLevel(oldLevel)

  for (const server of others) await replace(server, proconsul)
  await expectLevel(newestLevel)
  await expectNothingLost()
  await replaceClient(proconsul)
  for (const name of ['under-new', 'under-old']) await expectFeatures(name)
})

test('with the format level held down, all agents can go back, also after restoring a backup of the newest level', async () => {
  await start()
  configure({ format_level: oldLevel })
  for (const server of cluster.servers) await replace(server, proconsul)

  const newer = new AgentProcess(cluster.host(20), 'newer', ['-dev'])
  endings.push(() => newer.kill())
  await newer.start()
  await eventually('it has the newest level', async () => (await levelOf(newer)) === String(newestLevel))
  await newer.put('/v1/kv/newer', 'x')
  await restore(client, await save(newer), 0)
  await newer.kill()
  await useFeatures(await cluster.leader(), 'shop')
  await expectLevel(oldLevel)

  configure({})
  for (const server of cluster.servers) await replace(server, old)
  await expectNothingLost()
  for (const program of [proconsul, old]) {
    await replaceClient(program)
    await expectFeatures('shop')
    expect(await client.get('/v1/kv/newer')).toHaveLength(1)
  }
})

test('a cluster that was held at format level 3 is upgraded, can go back, and rises when the setting goes', async () => {
  await start({ format_level: 3 })
  const first = cluster.servers[0] as AgentProcess
  await replace(first, proconsul)
  await lead(first)
  await saveAndRestore(client)
  await replace(first, old)
  for (const server of cluster.servers) await replace(server, proconsul)
  await expectLevel(3)
  configure({})
  for (const server of cluster.servers) await server.put('/v1/agent/reload')
  await expectLevel(newestLevel)
  await useFeatures(first, 'shop')
  await expectNothingLost()
})
