/** Backups of a real cluster, made and put back through an agent that is no server. */
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { run, type AgentProcess, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { ifFull } from '../support/full.ts'

const net = await claimNet()
const cluster = new TestCluster(net)
const client = cluster.client(9, 'client-1')
const everyone = [...cluster.servers, client]
const folder = mkdtempSync(join(tmpdir(), 'proconsul-backup-'))
const backup = join(folder, 'backup.snap')

beforeAll(async () => {
  await cluster.start(client)
})
afterAll(async () => {
  await cluster.stop()
  rmSync(folder, { recursive: true })
})

const snapshot = (command: string, ...args: string[]): Promise<Outcome> =>
  run(['snapshot', command, `-http-addr=${client.host}:8500`, ...args])

/** An election on the way, which a busy machine may cause, gives a restore up. */
const restored = (file: string): Promise<boolean> =>
  eventually('the backup is restored', async () => {
    const { code, stdout, stderr } = await snapshot('restore', file)
    if (code !== 0) throw new Error(stderr)
    return stdout === 'Restored snapshot\n'
  })

/** The same for a backup that will be refused: an election or a lost connection is no judgement. */
const judged = (file: string): Promise<Outcome> =>
  eventually('the backup is judged', async () => {
    const outcome = await snapshot('restore', file)
    if (/leader|was lost/.test(outcome.stderr)) throw new Error(outcome.stderr)
    return outcome
  })

async function read(key: string, agent = client): Promise<string> {
  const { body } = await agent.api.request('GET', `/v1/kv/${key}`, { query: 'raw' })
  return body.toString()
}

interface Metrics {
  readonly Gauges: readonly { readonly Name: string; readonly Value: number }[]
}

/** On whichever server the client asks. */
async function waitingQueries(): Promise<number> {
  const all = await Promise.all(cluster.servers.map((server) => server.get<Metrics>('/v1/agent/metrics')))
  const gauges = all
    .flatMap(({ Gauges }) => Gauges)
    .filter(({ Name }) => Name.endsWith('rpc.queries_blocking'))
  return gauges.reduce((sum, { Value }) => sum + Value, 0)
}

test('restoring a backup changes all servers at once, wakes blocking queries, and keeps the members', async () => {
  onTestFailed(() => console.log(cluster.output()))
  // Longer than any message between agents: it can only arrive as a stream.
  const value = Buffer.alloc(400_000, 'long ')
  for (let at = 0; at < 10; at += 1) await client.api.request('PUT', `/v1/kv/long/${at}`, { body: value })
  await client.put('/v1/kv/when', 'before')
  expect(await snapshot('save', backup)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Saved and verified snapshot to index \d+\n$/),
  })

  await client.put('/v1/kv/when', 'after')
  await client.put('/v1/kv/new', 'x')
  const { headers } = await client.api.request('GET', '/v1/kv/when')
  const waiting = client.api.request('GET', '/v1/kv/when', {
    query: `raw&wait=10m&index=${headers['x-consul-index']}`,
  })
  await eventually('the query waits', async () => (await waitingQueries()) > 0)
  await restored(backup)
  expect((await waiting).body.toString()).toBe('before')
  for (const agent of everyone) {
    expect(await read('when', agent)).toBe('before')
    expect(await read('new', agent)).toBe('')
    expect(await read('long/9', agent)).toBe(value.toString())
  }

  await client.put('/v1/kv/when', 'later')
  for (const agent of everyone) expect(await read('when', agent)).toBe('later')
  const peers = await client.get<{ Servers: object[] }>('/v1/operator/raft/configuration')
  expect(peers.Servers).toHaveLength(3)
})

// A server that is too busy to take over is asked again.
const handOver = (leader: AgentProcess): Promise<unknown> =>
  eventually('another server leads', async () => {
    await leader.api.request('POST', '/v1/operator/raft/transfer-leader')
    return (await cluster.leader()) !== leader
  })

test.each([
  ...ifFull({ how: 'hands over', lose: handOver, regain: async () => {}, isRestored: true }),
  {
    how: 'dies',
    lose: (leader: AgentProcess) => leader.kill(),
    regain: (leader: AgentProcess) => leader.start(),
    isRestored: false,
  },
])(
  'if the leader $how during a restore, it begins anew: $isRestored',
  async ({ lose, regain, isRestored }) => {
    onTestFailed(() => console.log(cluster.output()))
    await client.put('/v1/kv/when', 'before')
    // Incompressible, so that half of the archive is many entries of the log.
    for (let at = 0; at < 10; at += 1) {
      await client.api.request('PUT', `/v1/kv/random/${at}`, { body: randomBytes(300_000) })
    }
    const { body: archive } = await client.api.request('GET', '/v1/snapshot')
    await client.put('/v1/kv/when', 'after')
    const leader = await cluster.leader()
    const written = async (): Promise<number> => {
      const { Stats } = await leader.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')
      return Number(Stats.raft['applied_index'])
    }
    const before = await written()
    async function* halves(): AsyncGenerator<Buffer> {
      yield archive.subarray(0, archive.length / 2)
      await eventually('half of it is in the log', async () => (await written()) > before + 10)
      await lose(leader)
      yield archive.subarray(archive.length / 2)
    }
    const reply = await client.api.request('PUT', '/v1/snapshot', { body: Readable.from(halves()) })
    await regain(leader)
    await cluster.leader()
    const inDoubt = [500, expect.stringContaining('may or may not have been carried out')]
    expect([reply.status, reply.body.toString()]).toEqual(isRestored ? [200, ''] : inDoubt)
    expect(await read('when')).toBe(isRestored ? 'before' : 'after')
  },
)

test('a truncated or modified backup is rejected with an error message, and nothing changes', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await client.put('/v1/kv/when', 'now')
  expect(await snapshot('save', backup)).toMatchObject({ code: 0 })
  const bytes = readFileSync(backup)
  const cut = join(folder, 'cut.snap')
  writeFileSync(cut, bytes)
  truncateSync(cut, bytes.length - 1_000)
  const altered = join(folder, 'altered.snap')
  bytes[bytes.length >> 1] = ~(bytes[bytes.length >> 1] as number)
  writeFileSync(altered, bytes)
  for (const file of [cut, altered]) {
    const { code, stderr } = await judged(file)
    expect(stderr).toMatch(/failed to read snapshot file: |the snapshot cannot be used: /)
    expect(code).toBe(1)
  }
  for (const agent of everyone) expect(await read('when', agent)).toBe('now')
  await client.put('/v1/kv/when', 'still writable')
})

test('a restored state survives the death of all servers', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await client.put('/v1/kv/when', 'saved')
  expect(await snapshot('save', backup)).toMatchObject({ code: 0 })
  await client.put('/v1/kv/when', 'lost')
  await restored(backup)
  await Promise.all(cluster.servers.map((server) => server.kill()))
  await Promise.all(cluster.servers.map((server) => server.start()))
  await cluster.leader()
  await eventually('the client reads what was restored', async () => (await read('when')) === 'saved')
})

test('without a leader, a server still saves its own state if requested', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [survivor, ...others] = cluster.servers
  await Promise.all(others.map((server) => server.kill()))
  const saved = await run(['snapshot', 'save', '-stale', `-http-addr=${survivor?.host}:8500`, backup])
  expect(saved.stdout).toMatch(/^Saved and verified/)
})
