/**
 * Measures three real servers among thousands of simulated hosts, at rest and on their worst day. This needs root.
 *
 *     node bench/datacenter.ts [--hosts=1000] [--only=production] [--rest=30] [--idle=240] [--away=120] [--starts=25]
 *                                              [--multiplier=1] [--phases=idle,third,leader,agent,joins,servers] [--release=0.12.0]
 *
 * `--only` names the set-ups, each of which gets a column:
 *
 * - `plain`: no encryption, no ACLs, and no host discovers anything.
 * - `consul`: the same with Consul. Only `plain` may stand beside it, because no other set-up does equal work.
 * - `namespaces`: `plain` with ten namespaces.
 * - `secured`: a gossip key, TLS, alerts, and one token for all hosts. Each host follows two services.
 * - `production`: `secured` with ten namespaces, and a token with a node identity for each host.
 * - `node-prefix`: `production` with tokens that may only read the nodes with a prefix.
 *
 * `--release` runs the servers and the real client agent of that release. The simulated hosts always run this clone.
 *
 * Each phase also prints its results to the standard error.
 */
import { createServer } from 'node:http'
import { chosenRelease, ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { Datacenter } from './datacenter/datacenter.ts'
import { withLoad } from './datacenter/load.ts'
import { phases, settle, type Rows } from './datacenter/phases.ts'
import { controlNet, createTokens, net, receiverPort, setUps, type SetUp } from './datacenter/set-ups.ts'
import { option, textOption } from './option.ts'
import { inOwnNetwork } from './own-network.ts'
import { titleOf } from './products.ts'
import { probeTurns } from './turns.ts'

const size = option('hosts', 1_000)

/** The names that an option lists. Throws if one is not known. */
function chosen(name: string, known: readonly string[], usual = known): readonly string[] {
  const names = textOption(name, usual.join()).split(',')
  if (names.some((each) => !known.includes(each)))
    throw new Error(`--${name}=${names.join()} may name only ${known.join(', ')}`)
  return names
}

const chosenPhases = ['start', ...chosen('phases', Object.keys(phases))]

async function runPhases(datacenter: Datacenter): Promise<Rows> {
  const table: Record<string, string> = {}
  for (const [name, [title, run]] of Object.entries(phases)) {
    if (!chosenPhases.includes(name)) continue
    if (name !== 'start') await settle(datacenter)
    const rows = Object.entries(await withLoad(datacenter, () => run(datacenter)))
    console.error(`${title}: ${rows.map((row) => row.join(': ')).join('; ')}`)
    for (const [at, [label, cell]] of rows.entries())
      table[`${name} ${at === 0 ? `**${title}**:` : '…'} ${label}`] = cell
  }
  return table
}

async function measure({ product, security }: SetUp): Promise<Rows> {
  probeTurns()
  const [cluster, control] = [new BenchCluster(product, net, 1), new BenchCluster(product, controlNet, 1)]
  const stop = (): Promise<unknown> => Promise.all([cluster.stop(), control.stop()])
  process.once('exit', () => void stop())
  createServer((request, response) => request.resume().on('end', () => response.end())).listen(
    receiverPort,
    '127.0.0.1',
  )
  try {
    await Promise.all([cluster.start(), chosenPhases.includes('idle') && control.start()])
    if (security) await createTokens(cluster, security, size)
    return await runPhases(await Datacenter.open({ cluster, control }, size, security))
  } finally {
    await stop()
  }
}

async function compare(): Promise<void> {
  const names = chosen('only', Object.keys(setUps), ['production'])
  if (names.includes('consul') && names.some((name) => name !== 'consul' && name !== 'plain')) {
    throw new Error(
      `--only=${names.join()} compares unequal work: Consul's simulated hosts have no TLS, tokens, namespaces or discovery; use --only=plain,consul`,
    )
  }
  process.env['PROCONSUL'] ??= Object.values(chosenRelease())[0] ?? ourBundle()
  const columns: Rows[] = []
  for (const name of names) columns.push(await inOwnNetwork<Rows>(name))
  const print = (first: string, cells: readonly (string | undefined)[]): void =>
    console.log(`| ${[first, ...cells].join(' | ')} |`)
  print(
    `${size.toLocaleString('en')} hosts`,
    names.map((name) => titleOf((setUps[name] as SetUp).product)),
  )
  print(
    '---',
    names.map(() => '---'),
  )
  // A key begins with the name of its phase, because all phases have the rows of the load.
  for (const key of Object.keys(columns[0] ?? {}))
    print(
      key.slice(key.indexOf(' ') + 1),
      columns.map((rows) => rows[key]),
    )
}

const inside = setUps[textOption('inside', '')]
if (inside) process.stdout.write(JSON.stringify(await measure(inside)), () => process.exit())
else await compare()
