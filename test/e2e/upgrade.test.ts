/** Release 0.3.0 is replaced by this one, and the other way round, while programs write all the time. */
import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { openArchive } from '../../src/archive/read-archive.ts'
import { newestLevel } from '../../src/base/format-level.ts'
import { proconsul, run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { oldRelease } from '../support/old-release.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { SteadyWriters } from './steady-writers.ts'

const net = await claimNet()

let old: string
beforeAll(() => {
  old = oldRelease('0.3.0')
})

let folder: string
let cluster: TestCluster
let client: AgentProcess
let writers: SteadyWriters
/** Undoes what `beforeEach` did, however far it came: the next test has the same addresses. */
const endings: (() => unknown)[] = []

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-upgrade-'))
  configure({})
  cluster = new TestCluster(net, [`-config-file=${join(folder, 'agent.json')}`])
  endings.push(
    () => rmSync(folder, { recursive: true }),
    () => cluster.stop(),
  )
  client = cluster.client(9, 'client-1')
  for (const agent of [...cluster.servers, client]) agent.program = old
  await cluster.start(client)
  writers = new SteadyWriters(client)
  endings.push(() => writers.stop())
})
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

test('servers are upgraded one by one, the leader first, without failed requests', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const leader = await cluster.leader()
  await replace(leader, proconsul)

  // With the new release in the lead.
  const { Member } = await leader.get<{ Member: { Tags: { id: string } } }>('/v1/agent/self')
  await eventually('the upgraded server leads', async () => {
    await client.api.request('POST', '/v1/operator/raft/transfer-leader', { query: `id=${Member.Tags.id}` })
    return (await cluster.leader()) === leader
  })
  const backup = join(folder, 'backup.snap')
  const savedMs = performance.now()
  const address = `-http-addr=${client.host}:8500`
  expect(await run(['snapshot', 'save', address, backup])).toMatchObject({ code: 0 })
  await client.put('/v1/kv/later', 'x')
  // An election on the way, which a busy machine may cause, gives a restore up.
  await writers.during(savedMs, () =>
    eventually('the backup is restored', async () => {
      const { code, stderr } = await run(['snapshot', 'restore', address, backup])
      if (code !== 0 && !/leader/.test(stderr)) throw new Error(stderr)
      return code === 0
    }),
  )
  expect((await client.api.request('GET', '/v1/kv/later')).status).toBe(404)
  await expectAgreement()

  for (const server of cluster.servers) if (server !== leader) await replace(server, proconsul)
  await eventually('the format level has risen', async () => {
    return (await Promise.all(cluster.servers.map(levelOf))).every((level) => level === String(newestLevel))
  })
  await expectNothingLost()
  await client.kill()
  client.program = proconsul
  await client.start()
  expect(await writers.lost(client)).toEqual([])
})

test('with the format level held down, all servers can go back to the older release', async () => {
  onTestFailed(() => console.log(cluster.output()))
  configure({ format_level: 3 })
  for (const server of cluster.servers) await replace(server, proconsul)
  expect(await Promise.all(cluster.servers.map(levelOf))).toEqual(['3', '3', '3'])
  configure({})
  for (const server of cluster.servers) await replace(server, old)
  await expectNothingLost()
})
