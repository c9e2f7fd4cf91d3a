/** Prints the bytes that each agent allocates and promotes for a request. They hardly depend on what else the machine does. */
import { readFileSync } from 'node:fs'
import { eventually } from '../test/support/eventually.ts'
import { withClusters, type BenchCluster } from './clusters.ts'
import { judgePuts, readHeapTraffic, type HeapTraffic } from './gc-trace.ts'
import { titleOf, withHttps, withServerSettings, type Product } from './products.ts'
import { prepare, putThroughClient, scenarios, type Scenario } from './scenarios.ts'
import { measureSlice } from './slice.ts'
import { indexOf, register, Watcher } from './wake-ups.ts'

interface Workload {
  readonly name: string
  /** Runs once to warm up, and once more to be measured. Returns the number of requests. */
  readonly run: (cluster: BenchCluster, pass: number) => Promise<number>
}

/** Connections live long enough to be promoted, so each must carry many requests. */
const slicesAtOnce = 10

const workloadFor = (scenario: Scenario): Workload => ({
  // Here the client agent chooses its server itself.
  name: scenario.via ? scenario.name.replace(/,.*/, '') : scenario.name,
  async run(cluster, pass) {
    const requests = slicesAtOnce * (scenario.requests ?? 2_500)
    const run = await measureSlice({ ...scenario, requests }, cluster, pass)
    if (run?.failed !== 0) throw new Error(`${scenario.name}: ${run?.failed} of ${requests} requests failed`)
    return requests
  },
})

async function wakeQueries(cluster: BenchCluster): Promise<number> {
  const [server, changes] = [await cluster.follower(), 200]
  const watchers = Array.from({ length: 100 }, () => new Watcher(server, cluster.product.port, undefined))
  for (let port = 1; port <= changes; port++) {
    const index = await indexOf(server.api, 'watched')
    const answers = watchers.map((watcher) => watcher.ask(index))
    await register(server.api, 'watched', { port })
    await Promise.all(answers)
  }
  for (const watcher of watchers) watcher.close()
  return changes * watchers.length
}

const workloads: readonly Workload[] = [
  ...scenarios.filter(({ via }) => via !== 'follower').map(workloadFor),
  workloadFor({ name: 'Heartbeat, follower', at: 'follower', script: 'heartbeat.lua' }),
  { name: 'Blocking query, follower', run: wakeQueries },
]

async function registerClusterService(cluster: BenchCluster): Promise<void> {
  const { api } = await cluster.follower()
  const body = JSON.stringify({ Name: 'beating', Address: '127.0.78.1', Check: { TTL: '1h' } })
  const isRegistered = async (): Promise<boolean> =>
    (await api.request('PUT', '/v1/agent/service/register', { body })).status === 200
  await eventually('the cluster service is registered', isRegistered)
}

/** Prints one row. Returns the number of requests, and what they did to the heap of the client agent. */
async function measure(
  { name, run }: Workload,
  cluster: BenchCluster,
): Promise<readonly [HeapTraffic, number]> {
  await run(cluster, 0)
  const agents = [await cluster.leader(), await cluster.follower(), await cluster.client()]
  const traces = (): string[] => agents.map((agent) => readFileSync(cluster.outputFile(agent), 'latin1'))
  const before = traces()
  const requests = await run(cluster, 1)
  const traffic = traces().map((trace, at) => readHeapTraffic(trace.slice(before[at]?.length)))
  const perRequest = (bytes: number): string => Math.round(bytes / requests).toLocaleString('en')
  const cells = traffic.map(({ collections, allocatedBytes, promotedBytes }) =>
    // An agent that took no part may still have collected the garbage of the previous row.
    collections < 4 ? '' : `${perRequest(allocatedBytes)} / ${perRequest(promotedBytes)}`,
  )
  console.log(`| ${[name, ...cells].join(' | ')} |`)
  return [traffic[2] as HeapTraffic, requests]
}

/** The exit code is 1 if a client agent of the first product promotes too much for a put. */
export async function measureHeap(
  products: readonly Product[],
  isChosen: (name: string) => boolean,
): Promise<void> {
  process.env['PROCONSUL_NODE_OPTIONS'] = `${process.env['PROCONSUL_NODE_OPTIONS'] ?? ''} --trace-gc-nvp`
  const settings = [
    'cluster_services { enabled = true, allowed_cidrs = ["127.0.78.0/24"] }',
    // An election would swap the columns.
    'performance { raft_multiplier = 5 }',
  ]
  for (const [at, product] of withHttps(products).entries()) {
    console.log(`| ${titleOf(product)}: bytes allocated / promoted | Leader | Follower | Client agent |`)
    console.log('| --- | --- | --- | --- |')
    await withClusters([withServerSettings(product, settings)], { hasClient: true }, async (clusters) => {
      const cluster = clusters[0] as BenchCluster
      await prepare(cluster)
      await registerClusterService(cluster)
      for (const workload of workloads.filter(({ name }) => isChosen(name))) {
        const measured = await measure(workload, cluster)
        const problem = at === 0 && putThroughClient.name.startsWith(workload.name) && judgePuts(...measured)
        if (!problem) continue
        console.error(`FAILED: ${problem}`)
        process.exitCode = 1
      }
    })
    console.log()
  }
}
