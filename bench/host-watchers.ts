/**
 * Measures the processor time of all servers for one change of a service, while programs on one host watch it through their agent.
 *
 *     node bench/host-watchers.ts --programs=200 --changes=30 --rounds=3 --release=0.7.0
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { chosenRelease, ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { median } from './median.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { products, titleOf } from './products.ts'
import { indexOf, register, Watcher } from './wake-ups.ts'

const [programs, changes, rounds] = [option('programs', 200), option('changes', 30), option('rounds', 3)]
const counts = [0, 1, programs]
/** It is not visible from outside when all queries are waiting. */
const settleMs = 100
let port = 1_000

/** In milliseconds. It includes the write, and what idle servers use meanwhile. */
async function timePerChange(cluster: BenchCluster, count: number): Promise<number> {
  const [leader, client] = [await cluster.leader(), await cluster.client()]
  const watchers = Array.from({ length: count }, () => new Watcher(client, cluster.product.port, undefined))
  await Promise.all(watchers.map((watcher) => watcher.ready()))
  const used = (): number =>
    cluster.servers.reduce((sum, { process }) => sum + processorTime(process?.pid ?? 0), 0)
  const before = used()
  for (let change = 0; change < changes; change++) {
    const index = await indexOf(leader.api, 'watched')
    const answers = watchers.map((watcher) => watcher.ask(index))
    await sleep(settleMs)
    await register(leader.api, 'watched', { port: port++ })
    await Promise.all(answers)
  }
  for (const watcher of watchers) watcher.close()
  return (1_000 * (used() - before)) / changes
}

console.log(
  `| Servers' time for a change | Without a program | Added by one | Added by ${programs} |\n|${' --- |'.repeat(4)}`,
)
for (const [at, product] of products(ourBundle(), chosenRelease()).entries()) {
  if (product.name === 'etcd') continue
  const cluster = new BenchCluster(product, 46 + at, 1)
  try {
    await cluster.start()
    const { api } = await cluster.leader()
    for (let node = 0; node < 50; node++) await register(api, 'watched', { node })
    await timePerChange(cluster, programs)
    const times = counts.map((): number[] => [])
    for (let round = 0; round < rounds; round++)
      for (const [column, count] of counts.entries()) times[column]?.push(await timePerChange(cluster, count))
    const [alone = 0, ...watched] = times.map(median)
    const cells = [alone, ...watched.map((ms) => ms - alone)].map((ms) => `${ms.toFixed(1)} ms`)
    console.log(`| ${[titleOf(product), ...cells].join(' | ')} |`)
  } finally {
    await cluster.stop()
  }
}
