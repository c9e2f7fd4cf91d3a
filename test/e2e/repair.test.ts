/** Servers whose files are damaged repair each other, and lose no acknowledged write. */
import { readFileSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { lastRelease, oldRelease } from '../support/old-release.ts'
import { TestCluster } from '../support/test-cluster.ts'

type Three = readonly [AgentProcess, AgentProcess, AgentProcess]

const usedBytes = (file: string): number => readFileSync(file).findLastIndex((byte) => byte !== 0) + 1

function newestLog({ dataDir }: AgentProcess): string {
  const folder = join(dataDir, 'raft/entries')
  const files = readdirSync(folder).map((name) => join(folder, name))
  return files.toSorted().findLast((file) => usedBytes(file) > 0) as string
}

function flip(file: string, at: number): void {
  const bytes = readFileSync(file)
  bytes.writeUInt8(bytes.readUInt8(at) ^ 4, at)
  writeFileSync(file, bytes, { flag: 'r+' })
}

async function write(server: AgentProcess, prefix: string, count: number): Promise<void> {
  for (let key = 0; key < count; key++) await server.put(`/v1/kv/${prefix}/${key}`, 'x'.repeat(3_000))
}

/** Resolves when the server's own state has the keys, and nothing is wrong with it. */
function expectKeys(server: AgentProcess, prefix: string, count: number): Promise<unknown> {
  return eventually(`${server.name} has ${count} keys`, async () => {
    const { Stats } = await server.get<{ Stats: { raft: { applied_index: string } } }>('/v1/agent/self')
    const keys = await server.get<string[]>(`/v1/kv/${prefix}/?keys`)
    return keys.length === count && Number(Stats.raft.applied_index) > count
  })
}

/** Starts the server, and resolves with a function that waits for a line that it has written since. */
async function restart(server: AgentProcess): Promise<(line: RegExp) => Promise<unknown>> {
  const from = server.output.length
  await server.start()
  return (line) => eventually(`${server.name} logs ${line}`, async () => line.test(server.output.slice(from)))
}

async function leaderFirst(cluster: TestCluster): Promise<Three> {
  const leader = await cluster.leader()
  return [leader, ...cluster.servers.filter((server) => server !== leader)] as unknown as Three
}

const [net, mixedNet] = [await claimNet(), await claimNet()]
const repaired = /the Raft data of this server is repaired/

describe('three servers', () => {
  const cluster = new TestCluster(net, ['-raft-multiplier=2'])
  beforeAll(() => cluster.start())
  afterAll(() => cluster.stop())

  test('one that lost its whole raft folder rejoins with a new ID, so that its old votes count no more', async () => {
    onTestFailed(() => console.log(cluster.output()))
    const [leader, follower] = await leaderFirst(cluster)
    const idOf = (): string => readFileSync(join(follower.dataDir, 'node-id'), 'utf8')
    const before = idOf()
    await write(leader, 'folder', 3)
    await follower.kill()
    rmSync(join(follower.dataDir, 'raft'), { recursive: true })
    await follower.start()
    expect(idOf()).not.toBe(before)
    await eventually('it votes with its new ID', async () => {
      const { Servers } = await leader.get<{ Servers: { ID: string; Voter: boolean }[] }>(
        '/v1/operator/raft/configuration',
      )
      return Servers.length === 3 && Servers.some(({ ID, Voter }) => ID === idOf() && Voter)
    })
    await expectKeys(follower, 'folder', 3)
    await cluster.ready()
  })

  test('a single server that lost its raft folder stops instead of starting empty, and one with a damaged log asks before it loses writes', async () => {
    const single = new AgentProcess(cluster.host(20), 'single', [
      '-server',
      '-bootstrap-expect=1',
      `-data-dir=${cluster.dataDir(20)}`,
    ])
    onTestFinished(() => single.kill().then(() => {}))
    await single.start()
    await single.kill()
    rmSync(join(single.dataDir, 'raft'), { recursive: true })
    await expect(single.start()).rejects.toThrow(/its files are missing; restore the data directory/)
    rmSync(single.dataDir, { recursive: true })
    await single.start()

    // With a damaged log, it goes on once it has the file that its message shows.
    await eventually('it takes writes', () => write(single, 'alone', 30).then(() => true))
    await single.kill('SIGTERM')
    flip(newestLog(single), usedBytes(newestLog(single)) - 20_000)
    await expect(single.start()).rejects.toThrow('accept the loss of the newest writes')
    const [, peers = '', file = ''] = /put (\[.*\]) with .* into (\S+),/.exec(single.output) ?? []
    writeFileSync(file, peers.replace('HOST:PORT', `${single.host}:8300`))
    await single.start()
    await eventually('it has the earlier writes', () => single.get('/v1/kv/alone/0'))
  })

  test('one that lost the end of its log elects no leader without the acknowledged writes', async () => {
    onTestFailed(() => console.log(cluster.output()))
    const [a, b, c] = await leaderFirst(cluster)
    await c.kill()
    await write(a, 'acknowledged', 60)
    await Promise.all([a.kill(), b.kill()])
    const file = newestLog(b)
    writeFileSync(file, readFileSync(file).fill(0, Math.floor(usedBytes(file) / 8_192) * 4_096))
    const [logs] = await Promise.all([restart(b), c.start()])
    await logs(/lost Raft data \(\S+ \d+\.log .*operator raft recover/)
    await expect(b.put('/v1/kv/early')).rejects.toThrow(/No cluster leader: this server has lost Raft data/)
    await a.start()
    await logs(repaired)
    for (const server of [a, b, c]) await expectKeys(server, 'acknowledged', 60)
  })

  test(
    'two with a wrong bit in their logs elect the third, and are repaired by it',
    { tags: 'full' },
    async () => {
      onTestFailed(() => console.log(cluster.output()))
      const [a, b, c] = await leaderFirst(cluster)
      await Promise.all([b.kill(), c.kill()])
      flip(newestLog(b), 20_000)
      flip(newestLog(c), 90_000)
      for (const logs of await Promise.all([restart(b), restart(c)])) await logs(repaired)
      for (const server of [a, b, c]) await expectKeys(server, 'acknowledged', 60)
    },
  )

  test(
    'two that run with damage in different places send their state to the third',
    { tags: 'full' },
    async () => {
      onTestFailed(() => console.log(cluster.output()))
      const [a, b, c] = await leaderFirst(cluster)
      await c.kill()
      await write(a, 'missed', 60)
      // After a restart, a server has its committed entries only on disk.
      await Promise.all([a.kill('SIGTERM'), b.kill('SIGTERM')])
      await Promise.all([a.start(), b.start()])
      for (const server of [a, b]) await expectKeys(server, 'missed', 60)
      flip(newestLog(a), usedBytes(newestLog(a)) - 50_000)
      flip(newestLog(b), usedBytes(newestLog(b)) - 100_000)
      const logs = await restart(c)
      await logs(/installed a snapshot from the leader/)
      for (const server of [a, b, c]) await expectKeys(server, 'missed', 60)
      expect(a.output + b.output).toMatch(/\.log: entry \d+ cannot be read; a new snapshot replaces/)
    },
  )

  test('one that has lost its vote too rejoins with a new ID', async () => {
    onTestFailed(() => console.log(cluster.output()))
    const [a, b] = await leaderFirst(cluster)
    await write(a, 'last', 5)
    await expectKeys(b, 'last', 5)
    await b.kill()
    const idFile = join(b.dataDir, 'node-id')
    const oldId = readFileSync(idFile, 'utf8')
    rmSync(join(b.dataDir, 'raft/metadata'))
    truncateSync(newestLog(b), usedBytes(newestLog(b)) - 40)
    const logs = await restart(b)
    await logs(repaired)
    await cluster.ready()
    await expectKeys(b, 'acknowledged', 60)
    expect(readFileSync(idFile, 'utf8')).not.toBe(oldId)
  })
})

test(
  'an idle leader of the last release repairs a server, whose log that release can then use again',
  { tags: 'full' },
  async () => {
    const cluster = new TestCluster(mixedNet, ['-raft-multiplier=2'])
    onTestFailed(() => console.log(cluster.output()))
    const { program } = cluster.servers[0] as AgentProcess
    const old = oldRelease(lastRelease)
    for (const server of cluster.servers) server.program = old
    onTestFinished(() => cluster.stop())
    await cluster.start()
    const [a, b] = await leaderFirst(cluster)
    await write(a, 'key', 20)
    await b.kill()
    b.program = program
    await b.start()
    await expectKeys(b, 'key', 20)
    await b.kill()
    truncateSync(newestLog(b), 20_000)
    const logs = await restart(b)
    await logs(repaired)
    await b.kill('SIGTERM')
    b.program = old
    await b.start()
    await expectKeys(b, 'key', 20)
  },
)
