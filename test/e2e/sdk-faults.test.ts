/** Every long-running call of the SDK, across a restart of its agent, a lost leader and a revoked token. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { afterAll, beforeAll, expect, test, type TestContext } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const management = '11111111-1111-4111-8111-111111111111'
const tokens = `initial_management = "${management}", default = "${management}"`
const access = [`-hcl=acl { enabled = true, default_policy = "deny", tokens { ${tokens} } }`]
const cluster = new TestCluster(await claimNet(), access)
const stopped = cluster.client(11, 'stopped', access)
const restarted = cluster.client(12, 'restarted', access)
const killed = cluster.client(13, 'killed', access)

const clientOf = ({ host }: AgentProcess, token = (): string => management): Client =>
  new Client({ address: `${host}:8500`, token, retryMs: 500, onProblem: () => {} })
const server = cluster.servers[0] as AgentProcess
const admin = clientOf(server)

beforeAll(() => cluster.start(stopped, restarted, killed))
afterAll(() => cluster.stop())

interface Followed<T> {
  readonly seen: T[]
  /** Why the call ended. */
  end?: unknown
}

function follow<T>(source: AsyncIterable<T>): Followed<T> {
  const followed: Followed<T> = { seen: [] }
  const run = async (): Promise<string> => {
    for await (const item of source) followed.seen.push(item)
    return 'ended silently'
  }
  const end = (reason: unknown): void => void (followed.end = reason)
  void run().then(end, end)
  return followed
}

/** Starts all calls but locks. `expectWorking` makes changes, and waits until each call has seen them. */
async function startCalls(client: Client, name: string, { onTestFinished }: TestContext) {
  const ending = new AbortController()
  const options = { signal: ending.signal }
  const web = createServer().listen(0, server.host)
  const registration = await client.register({
    name,
    server: web,
    drainMs: 0,
    signals: false,
    check: () => {},
  })
  await eventually('it is found', async () => (await client.findService(name)).length > 0)
  await client.kv.set(`${name}/a`, 'first')
  const pool = client.pool(name)
  const calls = {
    key: follow(client.watchKey(`${name}/a`, options)),
    keys: follow(client.watchKeys(`${name}/`, options)),
    service: follow(client.watchService(name, options)),
    log: follow(client.agent.monitor({ ...options, level: 'debug' })),
    metrics: follow(client.agent.metricsStream(options)),
  }
  onTestFinished(async () => {
    ending.abort()
    pool.close()
    await registration.close()
  })
  const ends = (): unknown[] => Object.entries(calls).flatMap(([call, { end }]) => (end ? [[call, end]] : []))
  let round = 0
  const expectWorking = async (): Promise<void> => {
    const text = String((round += 1))
    const ID = `${name}-${text}`
    const lines = calls.log.seen.length
    await eventually('a key is written', () => client.kv.set(`${name}/a`, text))
    await eventually('all calls have seen the changes', async () => {
      await client.agent.registerService({ Name: name, ID, Port: 80 })
      if (ends().length > 0) return true
      expect(calls.key.seen.at(-1)?.text).toBe(text)
      expect(calls.keys.seen.at(-1)?.changes.at(-1)?.value?.text).toBe(text)
      for (const instances of [calls.service.seen.at(-1) ?? [], pool.instances])
        expect(instances.map(({ id }) => id)).toEqual(expect.arrayContaining([ID, registration.id]))
      return true
    })
    expect(ends()).toEqual([])
    await eventually('the log continues', async () => {
      if (calls.log.seen.length === lines) await client.agent.reload()
      return calls.log.seen.length > lines
    })
    expect(calls.key.seen).not.toContain(undefined)
    expect(calls.keys.seen.flatMap(({ changes }) => changes).filter(({ value }) => !value)).toEqual([])
  }
  await expectWorking()
  return { ...calls, pool, expectWorking }
}

/** Processes that compete for one leadership. */
function election(key: string, { onTestFinished }: TestContext) {
  const leaders = new Set<string>()
  const faults: unknown[] = []
  const join = (name: string, client: Client): (() => void) => {
    const resigning = new AbortController()
    const { signal } = resigning
    const run = async (leadership: { readonly signal: AbortSignal }): Promise<void> => {
      if (leaders.add(name).size > 1) faults.push('two leaders')
      await once(AbortSignal.any([leadership.signal, signal]), 'abort')
      leaders.delete(name)
    }
    client
      .lead(key, run, { ttlMs: 10_000, signal })
      .catch((error: unknown) => signal.aborted || faults.push(error))
    onTestFinished(() => resigning.abort())
    return () => resigning.abort()
  }
  const expectLeader = async (name: string): Promise<void> => {
    await eventually(`${name} leads`, () => leaders.has(name) || faults.length > 0)
    expect(faults).toEqual([])
  }
  return { join, expectLeader, leaders, faults }
}

test.concurrent.for([
  ['SIGTERM', stopped],
  ['SIGKILL', killed],
] as const)(
  'all calls continue after %s and a long absence of the agent',
  async ([signal, agent], context) => {
    const client = clientOf(agent)
    const calls = await startCalls(client, agent.name, context)
    const { join, expectLeader } = election(`leader/${agent.name}`, context)
    join('local', client)
    await expectLeader('local')
    const resign = join('rival', admin)
    await agent.kill(signal)
    await expectLeader('rival')
    resign()
    await agent.start()
    await expectLeader('local')
    await calls.expectWorking()
  },
)

test.concurrent('all calls continue after SIGUSR2', async (context) => {
  const client = clientOf(restarted)
  const calls = await startCalls(client, restarted.name, context)
  const { join, expectLeader } = election('leader/restarted', context)
  join('local', client)
  await expectLeader('local')
  await restarted.kill('SIGUSR2')
  await restarted.start()
  await calls.expectWorking()
  await expectLeader('local')
})

async function grant(name: string): Promise<{ readonly AccessorID: string; readonly SecretID: string }> {
  const kinds = ['key', 'service', 'session', 'node', 'agent']
  const Rules = kinds.map((kind) => `${kind}_prefix "" { policy = "write" }`).join('\n')
  const { ID } = await admin.acl.createPolicy({ Name: name, Rules })
  return admin.acl.createToken({ Policies: [{ ID }] })
}

test.concurrent.for(['token', 'policy'])(
  'a revoked %s is an error, never an empty answer',
  async (kind, context) => {
    const name = `revoked-${kind}`
    const { AccessorID, SecretID } = await grant(name)
    const client = clientOf(server, () => SecretID)
    const calls = await startCalls(client, name, context)
    const { join, expectLeader, leaders, faults } = election(`leader/${name}`, context)
    join('local', client)
    await expectLeader('local')
    if (kind === 'token') await admin.acl.deleteToken(AccessorID)
    else
      await admin.http.request({
        method: 'PUT',
        path: `/v1/acl/token/${AccessorID}`,
        body: '{"Policies":[]}',
      })
    await admin.kv.set(`${name}/a`, 'secret')
    await admin.agent.registerService({ Name: name, ID: `${name}-secret`, Port: 80 })
    for (const call of ['key', 'keys', 'service'] as const) {
      const end = await eventually(`${call} ends`, () => calls[call].end)
      expect(end, call).toMatchObject({ status: 403 })
    }
    expect(calls.service.seen).not.toContainEqual([])
    expect(calls.keys.seen.flatMap(({ changes }) => changes).filter(({ value }) => !value)).toEqual([])
    await eventually('the pool knows', () => calls.pool.failure)
    expect(await calls.pool.next()).toBeDefined()
    await eventually('the election ends', () => faults.length > 0)
    expect(faults).toMatchObject([{ status: 403 }])
    expect(leaders.size).toBe(0)
  },
)

test('all calls continue when the leader of the servers is killed', async (context) => {
  const client = clientOf(restarted)
  const calls = await startCalls(client, 'leaderless', context)
  const { join, expectLeader } = election('leader/leaderless', context)
  join('local', client)
  await expectLeader('local')
  await (await cluster.leader()).kill()
  await calls.expectWorking()
  await expectLeader('local')
})
