/** No server answers from a history or a state that the cluster does not share, and none throws such data away. */
import { cpSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { DiskLog } from '../../src/raft/index.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { recoverySteps } from '../support/recovery-steps.ts'
import { TestCluster } from '../support/test-cluster.ts'

type Three = readonly [AgentProcess, AgentProcess, AgentProcess]

const net = await claimNet()

async function started(): Promise<TestCluster> {
  const cluster = new TestCluster(net)
  onTestFinished(() => cluster.stop())
  onTestFailed(() => console.log(cluster.output()))
  await cluster.start()
  return cluster
}

const all = (
  servers: readonly AgentProcess[],
  act: (server: AgentProcess) => Promise<unknown>,
): Promise<unknown> => Promise.all(servers.map(act))

/** Sets a key and the address of a service. */
async function setPrimary(server: AgentProcess, address: string): Promise<void> {
  await server.put('/v1/catalog/register', { Node: 'db', Address: address, Service: { Service: 'db' } })
  await server.put('/v1/kv/primary', address)
}

async function primaryAt(server: AgentProcess, query: string): Promise<string | undefined> {
  const reply = await server.api
    .request('GET', '/v1/kv/primary', { query: `raw&${query}` })
    .catch(() => undefined)
  return reply?.status === 200 ? reply.body.toString() : undefined
}

async function conditionsOf(server: AgentProcess): Promise<readonly string[]> {
  const { Stats } = await server.get<{ Stats: { conditions?: object } }>('/v1/agent/self')
  // A busy machine may cause others.
  return Object.keys(Stats.conditions ?? {}).filter((code) => !/^(disk|files|majority)-/.test(code))
}

/** Resolves with the folder that it has set aside. No consistent read may return anything else on the way. */
async function expectRepair(server: AgentProcess, address: string): Promise<string> {
  const seen = new Set<string | undefined>()
  await eventually(`${server.name} is repaired, and reports its old files`, async () => {
    seen.add(await primaryAt(server, 'consistent'))
    return (await conditionsOf(server)).join() === 'diverged-files'
  })
  seen.add(await primaryAt(server, 'consistent')).add(await primaryAt(server, 'stale'))
  expect([...seen].filter((each) => each !== undefined)).toEqual([address])
  const { answers } = await new DnsClient(server.host).ask({ name: 'db.service.consul', type: 'A' })
  expect(answers.map(({ data }) => data)).toEqual([address])
  expect(server.output).toMatch(/ERROR.*may hold writes that the cluster lacks/)
  const folder = join(server.dataDir, 'diverged')
  return join(folder, readdirSync(folder).at(-1) as string)
}

async function write(server: AgentProcess, prefix: string, count: number, bytes = 10): Promise<void> {
  for (let key = 0; key < count; key++) await server.put(`/v1/kv/${prefix}/${key}`, 'x'.repeat(bytes))
}

/** Two servers go back to an earlier copy and take other writes. Resolves with the third, which then returns. */
async function fromBackups(
  cluster: TestCluster,
  lost: () => Promise<void>,
  newWrites: number,
): Promise<AgentProcess> {
  const [a, b, c] = cluster.servers as Three
  await all([a, b, c], (server) => server.kill('SIGTERM'))
  for (const { dataDir } of [a, b]) cpSync(dataDir, `${dataDir}.backup`, { recursive: true })
  await all([a, b, c], (server) => server.start())
  await setPrimary(await cluster.leader(), '10.0.0.2')
  await lost()
  await c.get('/v1/kv/primary?consistent')
  const termOf = async (server: AgentProcess): Promise<number> =>
    Number((await server.get<{ Stats: { raft: { term: string } } }>('/v1/agent/self')).Stats.raft.term)
  const lostTerm = await termOf(c)
  await all([a, b], (server) => server.kill())
  await c.kill('SIGTERM')
  for (const { dataDir } of [a, b]) {
    rmSync(dataDir, { recursive: true })
    renameSync(`${dataDir}.backup`, dataDir)
  }
  await all([a, b], (server) => server.start())
  // Usually both histories now have the same term. With a newer one, the third server could win an election.
  while ((await termOf(await cluster.leader([a, b]))) < lostTerm)
    await a.api.request('POST', '/v1/operator/raft/transfer-leader')
  await setPrimary(a, '10.0.0.3')
  await write(a, 'new', newWrites)
  await c.start()
  return c
}

test('a server from the newest backup sets its longer log aside, from which the manual gets the writes back', async () => {
  const cluster = await started()
  const [a, , c] = cluster.servers as Three
  const hasSnapshot = (): boolean =>
    readdirSync(join(c.dataDir, 'raft/snapshots')).join().includes('.snapshot')
  const writeMuch = async (): Promise<void> => {
    await write(a, 'lost', 40, 450_000)
    await eventually('the third server has a snapshot', hasSnapshot)
  }
  const last = await fromBackups(cluster, writeMuch, 0)
  const folder = await expectRepair(last, '10.0.0.3')
  expect(readdirSync(join(folder, 'raft/snapshots'))).not.toEqual([])

  const copy = cluster.dataDir(20)
  const words = { '/mnt/diverged/2026-12-26T18-10-04.105Z': folder, rescue: copy }
  for (const step of recoverySteps('Diverged servers', /^cp |raft recover/, words))
    expect(await step()).toMatchObject({ code: 0 })
  const rescue = new AgentProcess(cluster.host(20), 'rescue', ['-server', `-data-dir=${copy}`])
  onTestFinished(() => rescue.kill().then(() => {}))
  await rescue.start()
  await eventually('the copy has a leader', () => rescue.get('/v1/kv/lost/?keys'))
  const exported = await run(['kv', 'export', `-http-addr=${rescue.host}:8500`, 'lost/39'])
  await rescue.kill()
  const file = join(copy, 'lost.json')
  writeFileSync(file, exported.stdout)
  expect(await run(['kv', 'import', `-http-addr=${a.host}:8500`, `@${file}`])).toMatchObject({ code: 0 })
  expect(await last.get('/v1/kv/lost/?keys')).toEqual(['lost/39'])

  rmSync(folder, { recursive: true })
  await eventually('the condition ends', async () => (await conditionsOf(last)).length === 0)
}, 240_000)

test(
  'so does one with a short extra log, whose indexes and terms the leader has used for other entries',
  { tags: 'full', timeout: 240_000 },
  async () => {
    const cluster = await started()
    await expectRepair(await fromBackups(cluster, async () => {}, 30), '10.0.0.3')
  },
)

test('and a lost server that returns after a recovery', { tags: 'full', timeout: 240_000 }, async () => {
  const cluster = await started()
  const leader = await cluster.leader()
  const [survivor, other] = cluster.servers.filter((server) => server !== leader) as [
    AgentProcess,
    AgentProcess,
  ]
  await survivor.kill('SIGTERM')
  await setPrimary(leader, '10.0.0.2')
  await write(leader, 'lost', 20)
  await all([leader, other], (server) => server.kill())
  await run(['operator', 'raft', 'recover', `-data-dir=${survivor.dataDir}`, '-apply'])
  await survivor.start()
  await setPrimary(await cluster.leader([survivor]), '10.0.0.3')
  await leader.start()
  await expectRepair(leader, '10.0.0.3')
})

/** While the server is down. Its last entries stay as they are, so only the hash of its state can reveal this. */
async function alterLog({ dataDir }: AgentProcess, from: string, to: string): Promise<void> {
  const node = readFileSync(join(dataDir, 'node-id'), 'utf8').trim()
  const log = new DiskLog(join(dataDir, 'raft'), { node, cluster: undefined })
  const { hard, commit, notes } = await log.open()
  const entries = (await log.read(1, 1e9)).map((entry) => ({
    ...entry,
    data: Buffer.from(entry.data.toString('latin1').replaceAll(from, to), 'latin1'),
  }))
  await log.reset(0, 0, hard)
  await log.persist({ hard, commit, entries, truncateFrom: undefined, ...(notes && { notes }) })
  await log.close()
}

test('another state is replaced only when a majority outvotes it, even on the leader; and a clone answers nothing', async () => {
  const cluster = await started()
  const [a, b, c] = cluster.servers as Three
  await setPrimary(a, '10.0.0.3')
  await write(a, 'later', 3)
  await all([a, b, c], (server) => server.get('/v1/kv/primary?consistent'))
  await all([a, b, c], (server) => server.kill('SIGTERM'))
  await alterLog(a, '10.0.0.3', '10.0.0.9')
  await all([a, b], (server) => server.start())
  if ((await cluster.leader([a, b])) === b) await b.api.request('POST', '/v1/operator/raft/transfer-leader')
  for (const server of [a, b]) {
    await eventually('it reports the dispute', async () =>
      (await conditionsOf(server)).includes('state-differs'),
    )
  }
  expect([await primaryAt(a, 'stale'), await primaryAt(b, 'stale')]).toEqual(['10.0.0.9', '10.0.0.3'])
  await c.start()
  await eventually('it is outvoted', async () => a.output.includes('set the Raft data aside'))
  await expectRepair(a, '10.0.0.3')
  for (const server of [b, c]) {
    await eventually('the dispute is over', async () => (await conditionsOf(server)).length === 0)
  }

  cpSync(c.dataDir, cluster.dataDir(4), { recursive: true })
  await setPrimary(b, '10.0.0.4')
  const clone = cluster.server(4, c.name, { hosts: [], flags: [`-retry-join=${b.host}`] })
  await clone.start()
  const stale = primaryAt(clone, 'stale')
  await eventually('the clone reports it', async () => (await conditionsOf(clone)).includes('cloned'))
  const { answers } = await new DnsClient(clone.host).ask({ name: 'db.service.consul', type: 'A' })
  expect(answers.map(({ data }) => data)).not.toContain('10.0.0.3')
  await clone.kill()
  expect(await stale).not.toBe('10.0.0.3')
  expect(await conditionsOf(c)).toEqual([])
}, 240_000)
