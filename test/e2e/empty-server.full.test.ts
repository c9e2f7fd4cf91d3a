/** A server that has lost its disk does not know the registry. It never says that something does not exist. */
import { rmSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { recoverySteps } from '../support/recovery-steps.ts'
import { TestCluster } from '../support/test-cluster.ts'

/** The last test waits for refusals. */
const impatient = ['-hcl=performance { rpc_hold_timeout = "3s" }']
const cluster = new TestCluster(await claimNet(), impatient)
const client = cluster.client(9, 'client-1', impatient)
const [first, second, third] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess]
const serverFailure = 2

beforeAll(async () => {
  await cluster.start(client)
  await client.put('/v1/catalog/register', { Node: 'n', Address: '10.0.0.1', Service: { Service: 'web' } })
  await client.put('/v1/kv/config', 'x')
  // Each server has it, and has saved that it is committed.
  await client.put('/v1/kv/later', 'x')
  for (const server of cluster.servers) await server.get('/v1/kv/later')
})
afterAll(() => cluster.stop())
beforeEach(() => onTestFailed(() => console.log(cluster.output())))

type Verdict = 'right' | 'unknown'
const allRight = ['right', 'right', 'right']

/** For DNS, health and a key. Throws if an answer is wrong. */
function verdictsOf(agent: AgentProcess): Promise<Verdict[]> {
  const overHttp = async (path: string, expected: string): Promise<Verdict> => {
    const { status, body } = await agent.api.request('GET', path, { query: 'stale' })
    if (status === 500) return 'unknown'
    expect(`${status} ${body.toString()}`).toContain(expected)
    return 'right'
  }
  const overDns = async (): Promise<Verdict> => {
    const { code, answers } = await new DnsClient(agent.host).ask({ name: 'web.service.consul', type: 'A' })
    if (code === serverFailure) return 'unknown'
    expect(answers).toMatchObject([{ data: '10.0.0.1' }])
    return 'right'
  }
  return Promise.all([
    overDns(),
    overHttp('/v1/health/service/web', '10.0.0.1'),
    overHttp('/v1/kv/config', '"Key"'),
  ])
}

/** Unlike in `eventually`, a wrong answer ends the test. */
async function untilRight(agent: AgentProcess): Promise<void> {
  let wrong: unknown
  await eventually(`${agent.name} answers`, () =>
    verdictsOf(agent).then(
      (verdicts) => !verdicts.includes('unknown'),
      (error: unknown) => (wrong = error),
    ),
  )
  expect(wrong).toBeUndefined()
}

async function restartEmpty(server: AgentProcess): Promise<void> {
  await server.kill()
  rmSync(server.dataDir, { recursive: true })
  await server.start()
}

test('a replaced server gives no wrong answer from its first moment', async () => {
  await restartEmpty(second)
  await untilRight(second)
  await cluster.ready()
  expect(await verdictsOf(second)).toEqual(allRight)
})

const twoClustersAt = async (agent: AgentProcess): Promise<string | undefined> =>
  (await agent.get<{ Stats: { conditions?: Record<string, string> } }>('/v1/agent/self')).Stats.conditions?.[
    'two-clusters'
  ]

test('one that founds a second cluster gets no requests, refuses them once it knows, and joins by the manual', async () => {
  const flags = ['-server', '-bootstrap-expect=1', `-data-dir=${second.dataDir}`]
  const joining = new AgentProcess(second.host, second.name, [...flags, `-retry-join=${first.host}`])
  // At its old gossip ports, the others might reach it first, and then it would join them.
  const alone = new AgentProcess(second.host, second.name, [
    ...flags,
    '-serf-lan-port=8311',
    '-serf-wan-port=8312',
  ])
  onTestFinished(() => Promise.all([joining, alone].map((each) => each.kill())).then(() => {}))
  await second.kill()
  rmSync(second.dataDir, { recursive: true })
  await alone.start()
  await eventually(
    'it has founded a cluster',
    async () =>
      (await alone.get<{ Member: { Tags: { cluster?: string } } }>('/v1/agent/self')).Member.Tags.cluster,
  )
  await first.api.request('PUT', `/v1/agent/join/${alone.host}:8311`)
  await eventually('it yields', async () => (await twoClustersAt(alone))?.includes('rejects requests'))
  await eventually('the others report it', async () => (await twoClustersAt(first))?.includes(alone.name))
  await expect(alone.put('/v1/kv/lost')).rejects.toThrow('has bootstrapped an empty cluster')
  expect(await verdictsOf(alone)).toEqual(['unknown', 'unknown', 'unknown'])
  await untilRight(client)

  await alone.kill()
  for (const step of recoverySteps('Two clusters', /^mv /, { '/var/lib/proconsul': alone.dataDir }))
    expect(await step()).toMatchObject({ code: 0 })
  // With join addresses, even the forgotten setting does no harm.
  await joining.start()
  await untilRight(joining)
  await cluster.ready()
  expect(joining.output).not.toContain('cluster formed')
  await joining.kill()
})

test('if only an empty server runs, it refuses, and a client agent keeps its answers of discovery', async () => {
  expect(await verdictsOf(client)).toEqual(allRight)
  await Promise.all(cluster.servers.map((server) => server.kill()))
  await restartEmpty(first)
  await first.api.request('PUT', `/v1/agent/join/${client.host}`)
  expect(await Promise.all([verdictsOf(first), verdictsOf(client)])).toEqual([
    ['unknown', 'unknown', 'unknown'],
    ['right', 'right', 'unknown'],
  ])
})

test('one server with its data is enough for stale reads everywhere, and it does not call them fresh', async () => {
  await third.start()
  for (const agent of [third, first, client]) await untilRight(agent)
  const { status, body } = await third.api.request('GET', '/v1/kv/config', { query: 'max_stale=1h' })
  expect([status, body.toString()]).toEqual([500, 'No cluster leader'])
})
