/** Another program takes the disk space of servers. Their disks are small ones in memory, which only root may mount. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, statfsSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFailed, test } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const MiB = 1_048_576
const cluster = new TestCluster(net, [
  `-hcl=cluster_services { enabled = true, allowed_cidrs = ["${net}.0/24"] }`,
])
const { servers } = cluster
const client = cluster.client(4, 'web-1')
const mounted = servers.filter(({ dataDir }) => {
  mkdirSync(dataDir)
  return spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=300m', 'tmpfs', dataDir]).status === 0
})
afterAll(async () => {
  await Promise.all(servers.map((server) => server.kill()))
  for (const { dataDir } of mounted) spawnSync('umount', [dataDir])
  await cluster.stop()
})

const ballastOf = ({ dataDir }: AgentProcess): string => join(dataDir, 'ballast')

/** Leaves room for the log, but not for a state of more than 4 MiB. */
function fill(server: AgentProcess): void {
  const { bavail, bsize } = statfsSync(server.dataDir)
  execFileSync('fallocate', ['-l', String(bavail * bsize - 120 * MiB), ballastOf(server)])
}

async function conditionsOf(server: AgentProcess): Promise<string[]> {
  const { Stats } = await server.get<{ Stats: { conditions?: object } }>('/v1/agent/self')
  return Object.keys(Stats.conditions ?? {})
}

async function unhealthy(): Promise<string> {
  const { body } = await client.api.request('GET', '/v1/operator/autopilot/health')
  const { Servers } = JSON.parse(body.toString()) as { Servers: { Name: string; Healthy: boolean }[] }
  return Servers.flatMap(({ Name, Healthy }) => (Healthy ? [] : Name)).join()
}

const instancesOf = async (service: string): Promise<string[]> =>
  (await client.get<{ ServiceID: string }[]>(`/v1/catalog/service/${service}`)).map(
    ({ ServiceID }) => ServiceID,
  )

const first = servers[0] as AgentProcess
const throughAgent = (agent: AgentProcess) => ({
  add: (Name: string, ID: string) =>
    agent.put('/v1/agent/service/register', {
      Name,
      ID,
      Address: '10.0.0.1',
      Check: { TTL: '1h', Status: 'passing' },
    }),
  remove: (id: string) => agent.put(`/v1/agent/service/deregister/${id}`),
})
const owners = {
  agent: throughAgent(client),
  cluster: throughAgent(first),
  catalog: {
    add: (Service: string, ID: string) =>
      client.put('/v1/catalog/register', { Node: ID, Address: '10.0.0.1', Service: { Service, ID } }),
    remove: (Node: string) => client.put('/v1/catalog/deregister', { Node }),
  },
}

describe.skipIf(mounted.length < 3)('with 6 MiB of state', () => {
  let short: AgentProcess
  beforeAll(async () => {
    await cluster.start(client)
    for (let at = 0; at < 16; at++) await client.put(`/v1/kv/data/${at}`, 'x'.repeat(400_000))
    for (const [name, { add }] of Object.entries(owners)) await add(name, `${name}-1`)
  })
  beforeEach(() => onTestFailed(() => console.log(cluster.output())))

  test('a leader that is short of space hands over, counts as unhealthy, and limits no write', async () => {
    short = await cluster.leader()
    fill(short)
    await eventually(
      'it reports that',
      async () => (await conditionsOf(short)).includes('disk-short'),
      60_000,
    )
    await eventually('another one leads', async () => (await cluster.leader()) !== short)
    await eventually('only it is unhealthy', async () => (await unhealthy()) === short.name)
    expect(await client.put('/v1/kv/more', 'x'.repeat(400_000))).toBe('true')
    await owners.agent.add('shop', 'shop-1')
    await eventually('a new service is in the catalog', async () => (await instancesOf('shop')).length === 1)
  })

  test('when all are short, the leader stays, and deployments replace instances in either order', async () => {
    for (const server of servers) if (server !== short) fill(server)
    for (const server of servers)
      await eventually(
        'the quota is exceeded',
        async () => (await conditionsOf(server)).join() === 'quota-exceeded',
        60_000,
      )
    const handovers = (): number => cluster.output().split('transferring leadership because').length
    const before = handovers()
    await expect(client.put('/v1/kv/refused', 'x')).rejects.toThrow('507 state quota exceeded')
    await expect(owners.catalog.add('new', 'new-1')).rejects.toThrow('507 state quota exceeded')
    for (const [name, { add, remove }] of Object.entries(owners)) {
      const has = (id: string) =>
        eventually(`only ${id} is there`, async () => (await instancesOf(name)).join() === id, 20_000)
      await add(name, `${name}-2`)
      await remove(`${name}-1`)
      await has(`${name}-2`)
      await remove(`${name}-2`)
      await has('')
      await add(name, `${name}-3`)
      await has(`${name}-3`)
      const { answers } = await new DnsClient(client.host).ask({ name: `${name}.service.consul`, type: 'A' })
      expect(answers).toHaveLength(1)
    }
    expect(handovers()).toBe(before)
  })

  test('writes resume when a majority has room, although the third server has failed with a short disk', async () => {
    await short.kill()
    for (const server of servers) if (server !== short) rmSync(ballastOf(server))
    await eventually('a key is written', () => client.put('/v1/kv/again', 'x').then(Boolean), 60_000)
  })
})
