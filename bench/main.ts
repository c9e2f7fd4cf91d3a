/**
 * Compares three servers of Proconsul with three of Consul and of etcd, under the same load in turn, and prints the
 * ratio of each pair.
 *
 *     npm run bench                       all; Consul and etcd are found in PATH or .peers, or by CONSUL=FILE
 *     npm run bench -- put-leader get     scenarios whose names contain one of the words; also dns, failover, applications
 *     npm run bench -- --release=0.6.0    also beside that release; both run from their bundles
 *     npm run bench -- --threads=2        ours with `http_threads` beside ours without, and the time of the main thread
 *     npm run bench -- --encryption       ours with a gossip key beside ours without
 *     npm run bench -- --access-control   ours with access control beside ours without
 *     npm run bench -- --seconds=10 --rounds=3 --warm-up=10 --seed=1 --kills=20
 */
import { chosenRelease, ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { measureDns } from './dns.ts'
import { failover, failoverForApplications } from './failover.ts'
import { option, planOf } from './option.ts'
import {
  products,
  withAndWithoutAccessControl,
  withAndWithoutKey,
  withHttps,
  withAndWithoutThreads,
  type Product,
} from './products.ts'
import { measureRequests } from './requests.ts'
import { prepare, scenarios } from './scenarios.ts'

const words = process.argv.slice(2).filter((argument) => !argument.startsWith('--'))
const plan = planOf({ seconds: 5, rounds: 3, warmUpSeconds: 10 })
const [kills, threads] = [option('kills', 20), option('threads', 0)]
const slugOf = (name: string): string => name.toLowerCase().replaceAll(/\W+/g, '-')
const chosen = (name: string): boolean =>
  words.length === 0 || words.some((word) => slugOf(name).includes(word))

function bundledProducts(): readonly Product[] {
  const program = process.env['PROCONSUL'] ?? ourBundle()
  return threads > 0 ? withAndWithoutThreads(program, threads) : products(program, chosenRelease())
}

const comparisons: Readonly<Record<string, () => readonly Product[]>> = {
  '--encryption': withAndWithoutKey,
  '--access-control': withAndWithoutAccessControl,
}
const comparison = process.argv.find((argument) => argument in comparisons) ?? ''
const compared = (comparisons[comparison] ?? bundledProducts)()
const wanted = scenarios.filter(({ name }) => chosen(name))
const needsClient = chosen('applications') || wanted.some(({ at }) => at === 'client')
const needsEtcd = chosen('failover') || wanted.some(({ etcdScript }) => etcdScript)
const needed = compared.filter(({ name }) => needsEtcd || name !== 'etcd')
const clusters = (wanted.some(({ tls }) => tls) ? withHttps(needed) : needed).map(
  (product, at) => new BenchCluster(product, 41 + at, needsClient && product.name !== 'etcd' ? 1 : 0),
)
// A frozen server would outlive Ctrl-C.
const stop = (): Promise<unknown> => Promise.all(clusters.map((cluster) => cluster.stop()))
process.once('SIGINT', () => void stop().finally(() => process.exit(130)))
try {
  await Promise.all(clusters.map((cluster) => cluster.start()))
  if (wanted.length > 0 || chosen('dns')) await Promise.all(clusters.map(prepare))
  if (wanted.length > 0) await measureRequests(wanted, clusters, plan, { showsMainThread: threads > 0 })
  if (chosen('dns')) await measureDns(clusters, plan)
  if (chosen('failover')) await failover(clusters, kills)
  if (chosen('applications')) {
    const withClient = clusters.filter(({ product }) => product.name !== 'etcd')
    await failoverForApplications(withClient, plan.rounds)
  }
} finally {
  await stop()
}
