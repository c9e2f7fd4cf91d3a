/**
 * Measures what earlier versions of keys cost under a full load of puts. The difference is smaller than that between two runs,
 * so a cluster with versions and one without take load at the same time, and this is repeated with new clusters.
 *
 *     node scripts/run.mjs bench/key-versions.ts [--pairs=10] [--seconds=120]
 */
import { BenchCluster } from './clusters.ts'
import { load } from './load.ts'
import { option } from './option.ts'
import { withAndWithoutKeyVersions, type Product } from './products.ts'

const pairs = option('pairs', 10)
/** Long enough to include several snapshots. */
const seconds = option('seconds', 120)
/** Until V8 has compiled what is used often, and the versions have reached their limit. */
const warmUpSeconds = 20

interface Result {
  readonly perSecond: number
  /** Of all servers, per put. */
  readonly processorUs: number
}

async function put(cluster: BenchCluster, duration: number): Promise<Result> {
  const { url } = await cluster.leader()
  const before = cluster.processorSeconds()
  const { perSecond, failed } = await load({ url, connections: 64, seconds: duration, script: 'put.lua' })
  if (failed > 0) throw new Error(`${failed} puts failed in the cluster "${cluster.product.name}"`)
  return { perSecond, processorUs: (1e6 * (cluster.processorSeconds() - before)) / (perSecond * duration) }
}

async function measurePair(products: readonly Product[]): Promise<readonly Result[]> {
  const clusters = products.map((product, at) => new BenchCluster(product, 41 + at))
  try {
    for (const cluster of clusters) await cluster.start()
    await Promise.all(clusters.map((cluster) => put(cluster, warmUpSeconds)))
    return await Promise.all(clusters.map((cluster) => put(cluster, seconds)))
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()))
  }
}

/** The mean and its standard error. */
function summary(percents: readonly number[]): string {
  const { length } = percents
  const mean = percents.reduce((sum, each) => sum + each, 0) / length
  const variance = percents.reduce((sum, each) => sum + (each - mean) ** 2, 0) / (length - 1)
  return `${mean.toFixed(1)} ± ${Math.sqrt(variance / length).toFixed(1)} %`
}

const rates: number[] = []
const times: number[] = []
console.log('| Pair | With versions | Without |\n| --- | --- | --- |')
for (let pair = 1; pair <= pairs; pair++) {
  // Each is the first in half of the pairs.
  const inTurn = <T>(both: readonly T[]): readonly T[] => (pair % 2 === 0 ? both.toReversed() : both)
  const [kept, none] = inTurn(await measurePair(inTurn(withAndWithoutKeyVersions()))) as [Result, Result]
  const cells = [kept, none].map(
    (each) => `${each.perSecond.toFixed(0)}/s, ${each.processorUs.toFixed(1)} µs`,
  )
  console.log(`| ${[pair, ...cells].join(' | ')} |`)
  rates.push(100 * (kept.perSecond / none.perSecond - 1))
  times.push(100 * (kept.processorUs / none.processorUs - 1))
}
console.log(`\nWith versions: puts per second ${summary(rates)}, processor time per put ${summary(times)}`)
