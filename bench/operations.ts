/**
 * Times every route and command that users call, at a usual size and at ten times that, with ACLs, beside Consul. Needs root.
 *
 *     CONSUL=FILE node bench/operations.ts [EXECUTABLE]
 *
 *     --all                prints every row, and not only those that miss the aim
 *     --only=session,txn   the rows whose title contains one of these
 *     --servers=3          asks the leader of three servers, instead of a single one
 *     --release=0.12.0     adds that release
 *     --keys=10000         the usual size; `operations/data.ts` derives the other numbers from it
 *     --effort=1           multiplies the time for each row; with 0, a row is timed once
 *
 * `EXECUTABLE` runs our commands in place of the bundle. The exit code is 1 if an operation has failed.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { newClusterKey } from '../src/features/enrolment/cluster-key.ts'
import { findProgram } from '../test/support/find-program.ts'
import { bundlesWithAccessControl } from './bundles.ts'
import { withClusters, type BenchCluster } from './clusters.ts'
import { fill } from './operations/data.ts'
import { measure } from './operations/measure.ts'
import { readRows, type Row } from './operations/rows.ts'
import { hasFailed, tableOf, type Result } from './operations/table.ts'
import { Target } from './operations/target.ts'
import { option, textOption } from './option.ts'
import { enterOwnNetwork } from './own-network.ts'
import { withAccessControl, withServers, withServerSettings, type Product } from './products.ts'

enterOwnNetwork()

const words = textOption('only', '').split(',')
const rows = readRows().filter(({ title }) => words.some((word) => title.includes(word)))
if (rows.length === 0) throw new Error(`no row matches --only=${words.join(',')}; see bench/operations/rows/`)
const servers = option('servers', 1)
if (servers !== 1 && servers !== 3) throw new Error(`--servers=${servers} must be 1 or 3`)
const keys = option('keys', 10_000)
if (!(Number.isInteger(keys) && keys >= 100)) throw new Error(`--keys=${keys} must be at least 100`)
const executable = process.argv.slice(2).find((argument) => !argument.startsWith('--'))

const settings = [
  'ports { grpc = 8502 }',
  // Otherwise the time of a certificate would be that of a rate limit.
  'connect { enabled = true ca_config { csr_max_per_second = 0 } }',
]
const folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
const keyFile = join(folder, 'cluster.key')
writeFileSync(keyFile, newClusterKey(), { mode: 0o600 })
const consul = findProgram('consul')
const bases = [...bundlesWithAccessControl(), ...(consul ? [withAccessControl('consul', consul)] : [])]
const productOf = (base: Product, ...more: readonly string[]): Product =>
  withServers(withServerSettings(base, [...settings, ...more]), servers)
const products = bases.map((base) => productOf(base, `encrypt = "${Buffer.alloc(32, 1).toString('base64')}"`))
/** A cluster of its own, because a cluster key rules out changes of the keyring, and trial mode allows everything. */
const secured = productOf(bases[0] as Product, `cluster_key_file = "${keyFile}"`, 'acl { trial = true }')
const isSecured = ({ timed }: Row): boolean => timed.markers.includes('secured')

async function targetOf(cluster: BenchCluster, size: number): Promise<Target> {
  const { name, program } = cluster.product
  const agent = await cluster.leader()
  const home = mkdtempSync(join(folder, 'home-'))
  const commands = name === 'proconsul' && executable ? resolve(executable) : program
  return new Target({ product: name, size, agent, program: commands, folder: home })
}

const progress = (text: string): void => console.error(`${(performance.now() / 1_000).toFixed(0)} s: ${text}`)

// Both sizes run at once, so that a change in the speed of the machine does not look like growth.
const twice = [...products, ...(rows.some(isSecured) ? [secured] : [])].flatMap((product) => [
  product,
  product,
])
await withClusters(twice, { hasClient: false }, async (clusters) => {
  const targets = await Promise.all(
    clusters.map((cluster, at) => targetOf(cluster, at % 2 ? 10 * keys : keys)),
  )
  for (const [at, target] of targets.entries()) target.partner = targets[at ^ 1] as Target
  progress('filling the clusters')
  await Promise.all(targets.map(fill))
  const results: Result[] = []
  for (const row of rows) {
    if (results.length % 25 === 0) progress(`row ${results.length + 1} of ${rows.length}, ${row.title}`)
    const asked = targets.filter((_, at) => (twice[at] === secured) === isSecured(row))
    results.push(await measure(row, asked, option('effort', 1)))
  }
  const names = products.map(({ name }) => name)
  console.log(tableOf(results, names, process.argv.includes('--all')))
  if (results.some(hasFailed)) process.exitCode = 1
})
