/**
 * Measures writes with 2, 10 and 40 ms between the servers, for Proconsul and Consul. Each server advertises the
 * address of a proxy that delays the traffic of other servers to its port 8300. Gossip is not delayed.
 *
 *     node bench/distance.ts --seconds=3
 */
import { openLine } from '../test/support/slow-line.ts'
import { BenchCluster, type BenchAgent } from './clusters.ts'
import { load } from './load.ts'
import { products, type Product } from './products.ts'

const given = process.argv.find((argument) => argument.startsWith('--seconds='))
const seconds = given ? Number(given.slice('--seconds='.length)) : 3
const largeWrites = 20
const largeBytes = 400_000

/** The advertised address of a server: another address of this machine. */
function seenAs(host: string): string {
  return host.replace(/\d+$/, (number) => String(10 + Number(number)))
}

function farAway(product: Product): Product {
  return {
    ...product,
    args(place) {
      const seen = seenAs(place.hosts[place.number - 1] as string)
      const addresses = [`-advertise=${seen}`, `-serf-lan-bind=${seen}`, `-serf-wan-bind=${seen}`]
      return [...product.args(place), ...addresses, `-retry-join=${seenAs(place.hosts[0] as string)}`]
    },
    leads: (api, host) => product.leads(api, seenAs(host)),
  }
}

async function largeBurst(product: Product, { api }: BenchAgent): Promise<string> {
  const beganMs = performance.now()
  const writes = Array.from({ length: largeWrites }, (_, number) =>
    product.put(api, `large/${number}`, 'x'.repeat(largeBytes)).catch(() => false),
  )
  const done = (await Promise.all(writes)).filter((isDone) => isDone).length
  return `${done} of ${largeWrites} in ${((performance.now() - beganMs) / 1_000).toFixed(1)} s`
}

async function measure(cluster: BenchCluster): Promise<readonly string[]> {
  const put = { seconds, script: 'put.lua' }
  const one = await load({ ...put, url: (await cluster.leader()).url, connections: 1 })
  const many = await load({ ...put, url: (await cluster.leader()).url, connections: 64 })
  const failed = one.failed + many.failed
  const speed = `${Math.round(many.perSecond).toLocaleString('en')}/s`
  return [
    `${one.medianMs.toFixed(1)} ms`,
    failed > 0 ? `${speed}, ${failed} FAILED` : speed,
    await largeBurst(cluster.product, await cluster.leader()),
  ]
}

let roundTripMs = 0
const clusters = products()
  .filter(({ port }) => port === 8500)
  .map((product, at) => new BenchCluster(farAway(product), 44 + at))
const closings: (() => void)[] = []
try {
  for (const cluster of clusters) {
    for (const { host } of cluster.servers) {
      closings.push(
        await openLine({ from: seenAs(host), to: host, port: 8300, roundTripMs: () => roundTripMs }),
      )
    }
    await cluster.start()
  }
  console.log('| Between servers | | One writer, median | 64 writers | 20 writes of 400 KB at once |')
  console.log('| --- | --- | --- | --- | --- |')
  for (roundTripMs of [2, 10, 40]) {
    for (const cluster of clusters) {
      const cells = [`${roundTripMs} ms`, cluster.product.name, ...(await measure(cluster))]
      console.log(`| ${cells.join(' | ')} |`)
    }
  }
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()))
  for (const close of closings) close()
}
