/**
 * Writes a million values of 1 KB while one server is down, then starts it during further writes. Prints the size of
 * the data directory and its parts, the time to catch up, the worst event loop delay, and the number of elections.
 *
 *     node bench/growth.ts [--writes=1000000]
 */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { load } from './load.ts'
import { products, type Product } from './products.ts'

const given = process.argv.find((argument) => argument.startsWith('--writes='))
const writes = Number(given?.slice('--writes='.length) ?? 1_000_000)
const mebibyte = 1_048_576
/** The interval in which agents measure their event loop. */
const intervalMs = 10_000

interface File {
  readonly name: string
  readonly bytes: number
}

function filesIn(folder: string): File[] {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  )
  return files.map(({ parentPath, name }) => {
    // Compaction deletes files in the meantime.
    return { name, bytes: statSync(join(parentPath, name), { throwIfNoEntry: false })?.size ?? 0 }
  })
}

const sum = (files: readonly File[]): number => files.reduce((bytes, file) => bytes + file.bytes, 0)
const shown = (bytes: number): string => `${Math.round(bytes / mebibyte)} MiB`

async function termOf({ api }: BenchAgent): Promise<string> {
  const { body } = await api.request('GET', '/v1/agent/self')
  return (JSON.parse(body.toString()) as { Stats: { raft: { term: string } } }).Stats.raft.term
}

/** The 99th percentile of the agent's last interval, in milliseconds. */
async function loopDelayOf({ api }: BenchAgent): Promise<number> {
  const { body } = await api.request('GET', '/v1/agent/metrics', { query: 'format=prometheus' })
  const found = /^consul_runtime_event_loop_delay{quantile="0.99"} (\S+)/m.exec(body.toString())
  return Number(found?.[1] ?? NaN)
}

/** The worst value of each agent during the whole run. */
const worst = { loopDelayMs: new Map<string, number>(), logBytes: 0, snapshotBytes: 0, allBytes: 0 }

async function look(cluster: BenchCluster, leader: BenchAgent): Promise<void> {
  for (const server of cluster.servers.filter(({ process }) => process !== undefined)) {
    // An agent that is starting does not respond, or has no measurement yet.
    const delayMs = await loopDelayOf(server).catch(() => NaN)
    if (delayMs > (worst.loopDelayMs.get(server.host) ?? -1)) worst.loopDelayMs.set(server.host, delayMs)
  }
  const raft = join(cluster.dataDir(leader), 'raft')
  const [all, snapshots] = [filesIn(raft), filesIn(join(raft, 'snapshots'))]
  worst.logBytes = Math.max(worst.logBytes, sum(all) - sum(snapshots))
  worst.snapshotBytes = Math.max(worst.snapshotBytes, ...snapshots.map(({ bytes }) => bytes))
  worst.allBytes = Math.max(worst.allBytes, sum(all))
}

const cluster = new BenchCluster(products()[0] as Product, 44)
const looking = new AbortController()
try {
  await cluster.start()
  const leader = await cluster.leader()
  const away = await cluster.follower()
  const termBefore = await termOf(leader)
  await cluster.kill(away)
  const watch = async (): Promise<void> => {
    while (!looking.signal.aborted) {
      await look(cluster, leader)
      await sleep(intervalMs / 2, undefined, { signal: looking.signal }).catch(() => {})
    }
  }
  const watched = watch()

  const beganAtMs = performance.now()
  let written = 0
  while (written < writes) {
    const { perSecond } = await load({ url: leader.url, connections: 64, seconds: 5, script: 'put-1k.lua' })
    written += perSecond * 5
  }
  const seconds = ((performance.now() - beganAtMs) / 1_000).toFixed(0)
  console.log(`${Math.round(written)} writes of 1 KB in ${seconds} s`)

  const goesOn = load({ url: leader.url, connections: 16, seconds: 30, script: 'put-1k.lua' })
  const backAtMs = performance.now()
  await cluster.product.put(leader.api, 'mark', 'seen')
  cluster.startAgent(away)
  while ((await cluster.product.get(away.api, 'mark').catch(() => '')) !== 'seen') await sleep(50)
  console.log(
    `caught up during further writes after ${((performance.now() - backAtMs) / 1_000).toFixed(1)} s`,
  )
  const { perSecond, failed } = await goesOn
  console.log(`in the meantime ${Math.round(perSecond)} writes/s, ${failed} failed`)
  looking.abort()
  await watched
  const { logBytes, snapshotBytes, allBytes, loopDelayMs } = worst
  console.log(`at most: log ${shown(logBytes)}, one snapshot ${shown(snapshotBytes)}, all ${shown(allBytes)}`)
  for (const [host, ms] of loopDelayMs) console.log(`${host}: event loop delay p99 at most ${ms} ms`)
  console.log(`terms: ${termBefore} before, ${await termOf(leader)} after`)
} finally {
  looking.abort()
  await cluster.stop()
}
