import { setTimeout as sleep } from 'node:timers/promises'
import { Applications, type Observations } from '../scripts/example-applications.ts'
import { eventually } from '../test/support/eventually.ts'
import type { BenchCluster, BenchAgent } from './clusters.ts'
import { median } from './median.ts'
import { titleOf } from './products.ts'

const triesEveryMs = 5
const endsAfterMs = 60_000
const faults = { killed: 'SIGKILL', frozen: 'SIGSTOP' } as const
/** Of each application, before a fault and after it. */
const successes = 50

/** Prints the time from `kill -9` of the leader until another server accepts a write. */
export async function failover(clusters: readonly BenchCluster[], kills: number): Promise<void> {
  console.log(`| ${kills} kills of the leader | Median | Worst |\n| --- | --- | --- |`)
  for (const cluster of clusters) {
    const [middle, worst] = await failoverMs(cluster, kills)
    console.log(`| ${titleOf(cluster.product)} | ${middle} ms | ${worst} ms |`)
  }
}

/** The median and the worst time. */
export async function failoverMs(cluster: BenchCluster, kills: number): Promise<readonly [number, number]> {
  const { product } = cluster
  const timesMs: number[] = []
  for (let kill = 0; kill < kills; kill++) {
    const leader = await cluster.leader()
    const others = cluster.servers.filter((server) => server !== leader)
    await cluster.kill(leader)
    const beganAtMs = performance.now()
    await new Promise<void>((resolve, reject) => {
      // Requests overlap, so that a lost one does not delay the next.
      const timer = setInterval(() => {
        if (performance.now() - beganAtMs > endsAfterMs)
          done(() => reject(new Error(`${product.name}: no new leader`)))
        for (const { api } of others) {
          product.put(api, 'failover', String(kill)).then(
            (isWritten) => isWritten && done(resolve),
            () => {}, // Refused or broken; the next attempt decides.
          )
        }
      }, triesEveryMs)
      const done = (settle: () => void): void => {
        clearInterval(timer)
        settle()
      }
    })
    timesMs.push(performance.now() - beganAtMs)
    cluster.startAgent(leader)
    await caughtUp(cluster, await cluster.leader())
  }
  const sorted = timesMs.toSorted((a, b) => a - b)
  return [sorted[sorted.length >> 1], sorted.at(-1)].map((ms) => Math.round(ms ?? Number.NaN)) as [
    number,
    number,
  ]
}

/** Prints what applications on a client agent see when the leader is killed, and when it freezes. */
export async function failoverForApplications(
  clusters: readonly BenchCluster[],
  rounds: number,
): Promise<void> {
  const counts = 'Failed calls | Writes that ran twice | Lost writes | Orphaned sessions'
  console.log(`| ${rounds} leaders each | ${counts} | Longest wait, median | Worst |\n|${' --- |'.repeat(7)}`)
  for (const [fault, signal] of Object.entries(faults)) {
    for (const cluster of clusters) {
      const all: Observations[] = []
      for (let round = 0; round < rounds; round++) all.push(await observeFault(cluster, signal))
      console.log(`| ${titleOf(cluster.product)}, ${fault} | ${cellsOf(all).join(' | ')} |`)
    }
  }
}

function cellsOf(all: readonly Observations[]): readonly string[] {
  const total = (count: (each: Observations) => number): string =>
    all.reduce((sum, each) => sum + count(each), 0).toLocaleString('en')
  const waitsMs = all.map(({ longestWaitMs }) => longestWaitMs)
  return [
    `${total(({ failures }) => failures.length)} of ${total(({ calls }) => calls)}`,
    total(({ duplicates }) => duplicates),
    total(({ lost }) => lost),
    total(({ orphans }) => orphans),
    `${median(waitsMs)} ms`,
    `${Math.max(...waitsMs)} ms`,
  ]
}

async function observeFault(cluster: BenchCluster, signal: NodeJS.Signals): Promise<Observations> {
  const client = await cluster.client()
  await eventually(`${cluster.product.name} can lose a server`, () => isComplete(client))
  let leader = await cluster.leader()
  const observations = await new Applications(client.api).observe(async () => {
    // The load may have caused an election.
    leader = await cluster.leader()
    leader.process?.kill(signal)
  }, successes)
  await cluster.kill(leader)
  cluster.startAgent(leader)
  await caughtUp(cluster, await cluster.leader())
  return observations
}

/** Whether all servers vote, and both the catalog and the client agent know all four agents to be alive. */
async function isComplete({ api }: BenchAgent): Promise<boolean> {
  const get = async <T>(path: string): Promise<T | undefined> => {
    const { status, body } = await api.request('GET', path)
    return status === 200 ? (JSON.parse(body.toString()) as T) : undefined
  }
  const raft = await get<{ Servers: { Voter: boolean }[] }>('/v1/operator/raft/configuration')
  const members = await get<{ Status: number }[]>('/v1/agent/members')
  const checks = await get<{ CheckID: string }[]>('/v1/health/state/passing')
  return (
    raft?.Servers.filter(({ Voter }) => Voter).length === 3 &&
    members?.filter(({ Status }) => Status === 1).length === 4 &&
    checks?.filter(({ CheckID }) => CheckID === 'serfHealth').length === 4
  )
}

/** Waits until every server has a new write, so that the next kill meets a healthy cluster. */
async function caughtUp({ product, servers }: BenchCluster, leader: BenchAgent): Promise<void> {
  const value = `caught up ${performance.now()}`
  await product.put(leader.api, 'caught-up', value)
  for (const { api, host } of servers) {
    const deadlineMs = performance.now() + endsAfterMs
    while ((await product.get(api, 'caught-up').catch(() => '')) !== value) {
      if (performance.now() > deadlineMs) throw new Error(`${host} does not catch up`)
      await sleep(20)
    }
  }
}
