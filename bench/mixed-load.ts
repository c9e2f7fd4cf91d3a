/**
 * Measures the leader's memory after a mixed load: puts, registrations, reads and blocking queries. The result of an older
 * release follows the table.
 *
 *     node bench/mixed-load.ts [--release=0.7.0] [--registrations=10000] [--watchers=4000]
 *                                              [--slices=8] [--warm-up-slices=8]
 */
import { chosenRelease, ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { inAlternatingSlices } from './equal-work.ts'
import { load } from './load.ts'
import { memoryOf } from './memory.ts'
import { option, readWork } from './option.ts'
import { products, titleOf } from './products.ts'
import { cellOf } from './requests.ts'
import { putAtLeader } from './scenarios.ts'
import { measureSlice } from './slice.ts'
import { register, wakeUps } from './wake-ups.ts'

const work = readWork({ slices: 8, warmUpSlices: 8 })
const [registrations, watchers] = [option('registrations', 10_000), option('watchers', 4_000)]
const release = chosenRelease()
const clusters = products(process.env['PROCONSUL'] ?? ourBundle(), release)
  .filter(({ name }) => name !== 'etcd')
  .map((product, at) => new BenchCluster(product, 55 + at))

/** Returns the cells for the resident and the unshared memory. */
async function memoryAfterTheRest(cluster: BenchCluster): Promise<readonly string[]> {
  const leader = await cluster.leader()
  let next = 0
  const write = async (): Promise<void> => {
    for (let at = next++; at < registrations; at = next++)
      await register(leader.api, `service-${Math.floor(at / 50)}`, { node: at % 50 })
  }
  await Promise.all(Array.from({ length: 32 }, write))
  for (const path of ['/v1/kv/bench/1', '/v1/health/service/service-0'])
    await load({ url: leader.url + path, connections: 64, seconds: 1 })
  await wakeUps(leader, cluster.product.port, { watchers, rounds: 1 })
  const { resident, unshared } = memoryOf(leader.process?.pid)
  return [resident, unshared].map((megabytes) => `${megabytes.toFixed(0)} MB`)
}

try {
  await Promise.all(clusters.map((cluster) => cluster.start()))
  const totals = await inAlternatingSlices(clusters, work, (cluster, slice) =>
    measureSlice(putAtLeader, cluster, slice),
  )
  const puts = totals.map((total) => (total ? [total] : []))
  const table = ["| | The leader's memory | Of that unshared |", '| --- | --- | --- |']
  const notes: string[] = []
  for (const [at, cluster] of clusters.entries()) {
    const [title, memory] = [titleOf(cluster.product), await memoryAfterTheRest(cluster)]
    await cluster.stop()
    notes.push(`Puts at the leader of ${title}: ${cellOf(puts[at] ?? [], puts[0] ?? [], false)}`)
    if (title in release) notes.push(`Memory of the leader of ${title}: ${memory.join(', unshared ')}`)
    else table.push(`| ${[title, ...memory].join(' | ')} |`)
  }
  console.log([...table, '', ...notes].join('\n'))
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()))
}
