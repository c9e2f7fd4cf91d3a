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
/** With 1,000 hosts, each syncs once in this time, on average. */
const idleMs = 1_000 * option('idle', 240)
const [startsPerSecond, joinsPerSecond] = [option('starts', 25), 100]
const giveUpMs = 90_000
/** How long the idle cost is measured around the starts, and how long their work may go on after the last. */
const [rateMs, lateWorkMs] = [6_000, 2_000]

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

/** The servers' processor time in each second, while nothing happens. */
async function idleRate(datacenter: Datacenter): Promise<number> {
  const before = datacenter.serverSeconds()
  await sleep(rateMs)
  return (1_000 * (datacenter.serverSeconds() - before)) / rateMs
}

async function start(datacenter: Datacenter): Promise<Rows> {
  const { cluster, size } = datacenter
  await sleep(rateMs / 2)
  const rateBefore = await idleRate(datacenter)
  const [beganMs, usedBefore] = [performance.now(), datacenter.serverSeconds()]
  await paced(size, startsPerSecond, (number) => datacenter.hosts.start(number))
  const startedMs = performance.now()
  const follower = await cluster.follower()
  const tookMs = await until(
    async () => (await checksIn('passing', follower, cluster)) === size * (instancesPerHost + 1),
    2_000,
  )
  await sleep(lateWorkMs)
  const [endedMs, used] = [performance.now(), datacenter.serverSeconds() - usedBefore]
  const rateAfter = await idleRate(datacenter)
  // The idle cost rises evenly while the hosts start.
  const idleCostMs =
    ((rateBefore + rateAfter) / 2) * (startedMs - beganMs) + rateAfter * (endedMs - startedMs)
  return {
    'all are listed, after the last start': seconds(tookMs),
    'a start costs the servers': `${((1_000 * used - idleCostMs) / size).toFixed(1)} ms`,
  }
}

/** Starts the servers that the last phase has killed, and lets its work end. */
export async function settle({ cluster }: Datacenter): Promise<void> {
  for (const server of cluster.servers.filter(({ process }) => !process)) {
    cluster.startAgent(server)
    await until(() => cluster.product.put(server.api, 'key', 'value'))
  }
  await sleep(restMs)
}

async function idle({ cluster, control, size }: Datacenter): Promise<Rows> {
  const pid = pidOf(await cluster.leader())
  const sample = () => [processorTime(pid), cluster.serverSeconds(), control.serverSeconds()]
  const before = sample()
  await sleep(idleMs)
  const [leader = 0, servers = 0, own = 0] = sample().map(
    (used, at) => (1_000 * (used - (before[at] as number))) / idleMs,
  )
  await control.stop()
  return {
    'a host costs the servers, each second': `${((1e6 * (servers - own)) / size).toFixed(0)} µs`,
    'servers without hosts, each second': `${(1_000 * own).toFixed(0)} ms`,
    "the leader's share of a core": `${(100 * leader).toFixed(1)} %`,
    "the leader's memory": `${memoryOf(pid).resident.toFixed(0)} MB`,
    "a client agent's memory": `${memoryOf(pidOf(await cluster.client())).resident.toFixed(0)} MB`,
  }
}

const thirdOf = ({ size }: Datacenter): readonly number[] =>
  Array.from({ length: Math.ceil(size / 3) }, (_, at) => 3 * at)

const failedInGossip = async (server: BenchAgent): Promise<number> =>
  Number((await selfOf(server)).Stats.serf_lan['failed'])

/** Resolves with the time until no reader finds them. */
async function failThird(datacenter: Datacenter): Promise<number> {
  const { cluster } = datacenter
  const [leader, follower, third] = [await cluster.leader(), await cluster.follower(), thirdOf(datacenter)]
  for (const number of third) datacenter.hosts.fail(number)
  const gossipMs = await until(async () => (await failedInGossip(leader)) === third.length, 500)
  return (
    gossipMs +
    (await until(async () => (await checksIn('critical', follower, cluster)) === third.length, 250))
  )
}

/** All start at once. The time covers gossip, their syncs and the leader's writes, until a follower lists every instance as healthy. */
async function returnThird(datacenter: Datacenter, follower: BenchAgent): Promise<Rows> {
  const { cluster, hosts } = datacenter
  const { confirmed } = hosts
  const third = thirdOf(datacenter)
  confirmed.clear()
  for (const number of third) hosts.start(number)
  const tookMs = await until(
    // Gossip is cheaper to ask. It may still have a killed server as failed.
    async () =>
      (await failedInGossip(follower)) <= 1 && (await checksIn('critical', follower, cluster)) === 0,
    250,
  )
  return {
    'all are discovered again, after their start': seconds(tookMs),
    'confirmed by their agents': isOurs(cluster.product)
      ? `${Math.floor((100 * confirmed.size) / third.length)} %`
      : '',
  }
}

async function thirdReturns(datacenter: Datacenter): Promise<Rows> {
  const { cluster } = datacenter
  return {
    'they are unlisted': seconds(await failThird(datacenter)),
    ...(await returnThird(datacenter, await cluster.follower())),
    "the leader's peak memory so far": `${memoryOf(pidOf(await cluster.leader())).residentPeak.toFixed(0)} MB`,
  }
}

async function leaderDies(datacenter: Datacenter): Promise<Rows> {
  const { cluster } = datacenter
  await failThird(datacenter)
  const [leader, follower] = [await cluster.leader(), await cluster.follower()]
  const returned = returnThird(datacenter, follower)
  await until(async () => (await failedInGossip(leader)) <= 0.75 * thirdOf(datacenter).length, 250)
  await datacenter.killServer(leader)
  const writeMs = await until(() => cluster.product.put(follower.api, 'key', 'value'), 20)
  return {
    'the first write': seconds(writeMs),
    ...(await returned),
    "the new leader's peak memory": `${memoryOf(pidOf(await cluster.leader())).residentPeak.toFixed(0)} MB`,
  }
}

async function agentRestarts({ cluster, hosts: { pool } }: Datacenter): Promise<Rows> {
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

async function joins({ cluster, hosts: { pool }, size }: Datacenter): Promise<Rows> {
  const leader = await cluster.leader()
  const beganMs = performance.now()
  let [longestMs, endedMs] = [0, 0]
  const answers = paced(5 * joinsPerSecond, joinsPerSecond, (number) =>
    pool.joinAgain(number % size, leader.host),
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

async function serversRestart(datacenter: Datacenter): Promise<Rows> {
  const { cluster } = datacenter
  const client = await cluster.client()
  const peak = (): number =>
    Math.max(...cluster.servers.map((server) => memoryOf(pidOf(server)).residentPeak))
  const peakBefore = peak()
  await Promise.all(cluster.servers.map((server) => datacenter.killServer(server)))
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
    'elections after it': String((await termOf(cluster.servers)) - term),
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
  leader: ['The same, and the leader is killed once a quarter is back', leaderDies],
  agent: ['A failed agent restarts', agentRestarts],
  joins: [`The leader gets ${5 * joinsPerSecond} joins in 5 s`, joins],
  servers: [`All servers restart after ${awayMs / 1_000} s`, serversRestart],
}
