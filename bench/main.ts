/**
 * Compares three servers of Proconsul with three of Consul and of etcd, under the same load in turn, and prints the
 * ratio of each pair.
 *
 *     npm run bench                       all; Consul and etcd are found in PATH or .peers, or by CONSUL=FILE
 *     npm run bench -- put-leader get     scenarios whose names contain one of the words; also dns, failover, applications
 *     npm run bench -- --release=0.12.0    also beside that release; both run from their bundles
 *     npm run bench -- --threads=2        ours with `http_threads` beside ours without
 *     npm run bench -- --encryption       ours with a gossip key beside ours without
 *     npm run bench -- --access-control   ours with access control beside ours without, or with --release beside that
 *     npm run bench -- --heap             the bytes that each agent allocates and promotes for a request, instead of rates
 *
 * Requests take --starts=3 --slices=28 --warm-up-slices=12, and --without=control,etcd leaves out columns. DNS takes
 * --seconds=5 --rounds=3 --warm-up=10, and failover --kills=20.
 */
import { bundlesWithAccessControl, chosenRelease, ourBundle } from './bundles.ts'
import { withClusters } from './clusters.ts'
import { measureDns } from './dns.ts'
import { failover, failoverForApplications } from './failover.ts'
import { measureHeap } from './heap.ts'
import { option, planOf, readWork, textOption } from './option.ts'
import { enterOwnNetwork } from './own-network.ts'
import {
  isOurs,
  products,
  withAndWithoutAccessControl,
  withAndWithoutKey,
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
const wanted = scenarios.filter(({ name }) => chosen(name))
const isForHeap = process.argv.includes('--heap')
if (!isForHeap && wanted.some(({ via }) => via)) enterOwnNetwork()

function bundledProducts(): readonly Product[] {
  const program = process.env['PROCONSUL'] ?? ourBundle()
  return threads > 0 ? withAndWithoutThreads(program, threads) : products(program, chosenRelease())
}

const comparisons: Readonly<Record<string, () => readonly Product[]>> = {
  '--encryption': withAndWithoutKey,
  '--access-control': textOption('release', '') ? bundlesWithAccessControl : withAndWithoutAccessControl,
}
const comparison = process.argv.find((argument) => argument in comparisons) ?? ''
const omitted = textOption('without', '').split(',')
const compared = (comparisons[comparison] ?? bundledProducts)().filter(({ name }) => !omitted.includes(name))
const withoutEtcd = compared.filter(({ name }) => name !== 'etcd')

async function measureRates(): Promise<void> {
  // The first product once more. Its ratio shows what the run can resolve.
  const control = omitted.includes('control') ? [] : [{ ...(compared[0] as Product), name: 'control' }]
  const work = readWork({ slices: 28, warmUpSlices: 12 })
  if (wanted.length > 0) await measureRequests(wanted, [...compared, ...control], work, option('starts', 3))
  if (chosen('dns')) {
    await withClusters(withoutEtcd, { hasClient: false }, async (clusters) => {
      await Promise.all(clusters.map(prepare))
      await measureDns(clusters, plan)
    })
  }
  if (chosen('failover'))
    await withClusters(compared, { hasClient: false }, (clusters) => failover(clusters, kills))
  if (chosen('applications'))
    await withClusters(withoutEtcd, { hasClient: true }, (clusters) =>
      failoverForApplications(clusters, plan.rounds),
    )
}

await (isForHeap ? measureHeap(compared.filter(isOurs), chosen) : measureRates())
