/** What happens to the datacenter, in this order. Each phase returns its rows of the table. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { BenchAgent } from '../clusters.ts'
import { memoryOf } from '../memory.ts'
import { option } from '../option.ts'
import { processorTime } from '../processor-time.ts'
import { isOurs } from '../products.ts'
import { read, selfOf, type Datacenter } from './datacenter.ts'
import { instancesPerHost } from './orders.ts'

export type Rows = Readonly<Record<string, string>>

const [restMs, awayMs] = [1_000 * option('rest', 30), 1_000 * option('away', 120)]
const [startsPerSecond, joinsPerSecond] = [50, 100]
const giveUpMs = 90_000

const seconds = (ms: number): string =>
  Number.isFinite(ms) ? `${(ms / 1_000).toFixed(1)} s` : `over ${giveUpMs / 1_000} s`
const pidOf = ({ process }: BenchAgent): number => process?.pid as number

/** The milliseconds until the test passes, or Infinity. */
async function until(test: () => Promise<boolean>, everyMs = 100): Promise<number> {
  const beganMs = performance.now()
  while (!(await test().catch(() => false))) {
    if (performance.now() > beganMs + giveUpMs) return Infinity
    await sleep(everyMs)
  }
  return performance.now() - beganMs
}

function paced<T>(count: number, perSecond: number, run: (number: number) => T): Promise<Awaited<T>[]> {
  return Promise.all(
    Array.from({ length: count }, (_, number) => sleep((1_000 * number) / perSecond, number).then(run)),
  )
}

async function checksIn(
  state: string,
  agent: BenchAgent,
  { product }: Datacenter['cluster'],
): Promise<number> {
  const readIn = (name: string) =>
    read<readonly { Node: string }[]>(agent, `/v1/health/state/${state}`, name && `ns=${name}`)
  const checks = (await Promise.all((product.namespaces ?? ['']).map(readIn))).flat()
  return checks.filter(({ Node }) => Node.startsWith('app-')).length
}

async function start(datacenter: Datacenter): Promise<Rows> {
  const { cluster, pool, size } = datacenter
  await paced(size, startsPerSecond, async (number) => {
    datacenter.startHost(number)
    // Three servers and the simulator have no time for all joins on a small machine. A later phase measures them.
    if (number % 20 === 0) await pool.join(number, (cluster.servers[number % 3] as BenchAgent).host)
  })
  const follower = await cluster.follower()
  const tookMs = await until(
    async () => (await checksIn('passing', follower, cluster)) === size * (instancesPerHost + 1),
    2_000,
  )
  datacenter.keepJoined()
  return { 'all are listed, after the last start': seconds(tookMs) }
}

async function idle({ cluster }: Datacenter): Promise<Rows> {
  await sleep(restMs)
  const pid = pidOf(await cluster.leader())
  const before = processorTime(pid)
  await sleep(restMs)
  return {
    "the leader's share of a core": `${((100_000 * (processorTime(pid) - before)) / restMs).toFixed(1)} %`,
    "the leader's memory": `${memoryOf(pid).resident.toFixed(0)} MB`,
    "a client agent's memory": `${memoryOf(pidOf(await cluster.client())).resident.toFixed(0)} MB`,
  }
}

async function thirdReturns(datacenter: Datacenter): Promise<Rows> {
  const { cluster, size, confirmed } = datacenter
  const [leader, follower] = [await cluster.leader(), await cluster.follower()]
  const third = Array.from({ length: Math.ceil(size / 3) }, (_, at) => 3 * at)
  const untilGossipFails = (count: number): Promise<number> =>
    until(async () => (await selfOf(leader)).Stats.serf_lan['failed'] === String(count), 500)
  const untilCritical = (count: number): Promise<number> =>
    until(async () => (await checksIn('critical', follower, cluster)) === count, 500)
  for (const number of third) datacenter.failHost(number)
  const failedMs = (await untilGossipFails(third.length)) + (await untilCritical(third.length))
  confirmed.clear()
  for (const number of third) datacenter.startHost(number)
  return {
    'they are unlisted': seconds(failedMs),
    "the leader's gossip has them back": seconds(await untilGossipFails(0)),
    'discovery follows after': seconds(await untilCritical(0)),
    'confirmed by their agents': isOurs(cluster.product)
      ? `${Math.floor((100 * confirmed.size) / third.length)} %`
      : '',
  }
}

async function agentRestarts({ cluster, pool }: Datacenter): Promise<Rows> {
  const [client, leader] = [await cluster.client(), await cluster.leader()]
  const untilListed = (count: number): Promise<number> =>
    until(
      async () => (await read<unknown[]>(leader, '/v1/health/service/own', 'passing')).length === count,
      20,
    )
  await client.api.request('PUT', '/v1/agent/service/register', { body: '{ "Name": "own" }' })
  await untilListed(1)
  await cluster.kill(client)
  pool.failReal(client.host)
  await untilListed(0)
  cluster.startAgent(client)
  return { 'listed, after the start of its process': seconds(await untilListed(1)) }
}

async function joins({ cluster, pool, size }: Datacenter): Promise<Rows> {
  const leader = await cluster.leader()
  const beganMs = performance.now()
  let [longestMs, endedMs] = [0, 0]
  const answers = paced(5 * joinsPerSecond, joinsPerSecond, (number) =>
    pool.join(number % size, leader.host),
  ).finally(() => (endedMs = performance.now()))
  await until(async () => {
    const askedMs = performance.now()
    await read(leader, '/v1/status/leader')
    longestMs = Math.max(longestMs, performance.now() - askedMs)
    return endedMs > 0
  }, 20)
  const admitted = (await answers).filter(Boolean).length
  return {
    admitted: `${admitted} in ${seconds(endedMs - beganMs)}`,
    'its slowest answer meanwhile': `${longestMs.toFixed(0)} ms`,
  }
}

async function serversRestart({ cluster, pool }: Datacenter): Promise<Rows> {
  const client = await cluster.client()
  const peak = (): number =>
    Math.max(...cluster.servers.map((server) => memoryOf(pidOf(server)).residentPeak))
  const peakBefore = peak()
  await Promise.all(cluster.servers.map((server) => cluster.kill(server)))
  for (const { host } of cluster.servers) pool.failReal(host)
  await sleep(awayMs)
  for (const server of cluster.servers) cluster.startAgent(server)
  const writeMs = await until(() => cluster.product.put(client.api, 'key', 'value'))
  const term = await termOf(cluster.servers)
  let [failed, longestMs] = [0, 0]
  for (const endMs = performance.now() + 1.5 * restMs; performance.now() < endMs; await sleep(500)) {
    longestMs = Math.max(
      longestMs,
      await until(() => cluster.product.put(client.api, 'key', String(performance.now()))),
    )
    failed = Math.max(failed, await checksIn('critical', client, cluster).catch(() => 0))
  }
  return {
    'the first write': seconds(writeMs),
    'the slowest write after it': seconds(longestMs),
    'healthy hosts that were failed': String(failed),
    'further elections': String((await termOf(cluster.servers)) - term),
    "a server's peak memory in all phases": `${Math.max(peakBefore, peak()).toFixed(0)} MB`,
  }
}

export async function termOf(servers: readonly BenchAgent[]): Promise<number> {
  const terms = await Promise.allSettled(
    servers.map(async (server) => Number((await selfOf(server)).Stats.raft['term'])),
  )
  return Math.max(...terms.flatMap((term) => (term.status === 'fulfilled' ? term.value : [])))
}

export const phases: Readonly<
  Record<string, readonly [title: string, run: (datacenter: Datacenter) => Promise<Rows>]>
> = {
  start: [`${startsPerSecond} hosts start each second`, start],
  idle: ['Idle', idle],
  third: ['A third fails and returns', thirdReturns],
  agent: ['A failed agent restarts', agentRestarts],
  joins: [`The leader gets ${5 * joinsPerSecond} joins in 5 s`, joins],
  servers: [`All servers restart after ${awayMs / 1_000} s`, serversRestart],
}
