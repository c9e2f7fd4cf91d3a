/**
 * Measures three real servers among thousands of simulated hosts, at rest and on their worst day. This needs root.
 *
 *     node scripts/run.mjs bench/datacenter.ts [--hosts=5000] [--only=plain,namespaces,secured,consul] [--rest=30] [--away=120]
 *                                              [--phases=idle,third,agent,joins,servers]
 *
 * Each phase also prints to the standard error its results, its elections, and the cores that the simulator took.
 */
import { createServer } from 'node:http'
import { findProgram } from '../test/support/find-program.ts'
import { ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { Datacenter } from './datacenter/datacenter.ts'
import { phases, termOf, type Rows } from './datacenter/phases.ts'
import { option, textOption } from './option.ts'
import { inOwnNetwork } from './own-network.ts'
import { processorTime } from './processor-time.ts'
import { consulLike, ours, titleOf, withServerSettings, type Product } from './products.ts'

const size = option('hosts', 5_000)
const net = 72
const receiverPort = 9093
const [management, hostToken] = [
  '11111111-2222-3333-4444-555555555555',
  '66666666-7777-8888-9999-000000000000',
]
const secrets = { key: Buffer.alloc(32, 1).toString('base64'), token: hostToken }

const joining = [2, 3].map((number) => `-retry-join=127.0.${net}.${number}`)
const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${management}" default = "${management}" } }`
const watch = `watches = [{ type = "health_changes" name = "on-call" http_handler_config { path = "http://127.0.0.1:${receiverPort}/" } }]`
const consul = findProgram('consul')
const variants: Readonly<Record<string, Product>> = {
  plain: consulLike('proconsul', ours, joining),
  namespaces: consulLike(
    'ten namespaces',
    ours,
    joining,
    Array.from({ length: 10 }, (_, at) => `n${at}`),
  ),
  secured: withServerSettings(
    consulLike('secured', ours, [...joining, `-encrypt=${secrets.key}`, `-hcl=${acl}`]),
    [watch],
  ),
  ...(consul && { consul: consulLike('consul', consul, joining) }),
}

async function createHostToken(cluster: BenchCluster): Promise<void> {
  const { api } = await cluster.client()
  const Rules = 'node_prefix "app-" { policy = "write" } service_prefix "service-" { policy = "write" }'
  await api.request('PUT', '/v1/acl/policy', { body: JSON.stringify({ Name: 'hosts', Rules }) })
  await api.request('PUT', '/v1/acl/token', {
    body: JSON.stringify({ SecretID: hostToken, Policies: [{ Name: 'hosts' }] }),
  })
}

async function runPhases(datacenter: Datacenter): Promise<Rows> {
  const { cluster, simulator } = datacenter
  const chosen = ['start', ...textOption('phases', Object.keys(phases).join()).split(',')]
  const simulated = (): number => processorTime(simulator.pid as number) + processorTime(process.pid)
  const table: Record<string, string> = {}
  for (const [name, [title, run]] of Object.entries(phases)) {
    if (!chosen.includes(name)) continue
    const [beganMs, before, term] = [performance.now(), simulated(), await termOf(cluster.servers)]
    const rows = await run(datacenter)
    const cores = ((1_000 * (simulated() - before)) / (performance.now() - beganMs)).toFixed(2)
    console.error(
      `${title}: ${Object.values(rows).join(', ')}; ${(await termOf(cluster.servers)) - term} new terms; simulator ${cores} cores`,
    )
    for (const [at, [label, cell]] of Object.entries(rows).entries())
      table[at === 0 ? `**${title}**: ${label}` : `… ${label}`] = cell
  }
  return table
}

async function measure(variant: string): Promise<Rows> {
  const cluster = new BenchCluster(variants[variant] as Product, net, 1)
  process.once('exit', () => void cluster.stop())
  createServer((request, response) => request.resume().on('end', () => response.end())).listen(
    receiverPort,
    '127.0.0.1',
  )
  try {
    await cluster.start()
    if (variant === 'secured') await createHostToken(cluster)
    return await runPhases(await Datacenter.open(cluster, size, variant === 'secured' ? secrets : undefined))
  } finally {
    await cluster.stop()
  }
}

async function compare(): Promise<void> {
  const known = Object.keys(variants)
  const chosen = textOption('only', known.join()).split(',')
  if (chosen.some((name) => !known.includes(name)))
    throw new Error(`--only=${chosen.join()} may name only ${known.join(', ')}`)
  process.env['PROCONSUL'] ??= ourBundle()
  const columns: Rows[] = []
  for (const name of chosen) columns.push(await inOwnNetwork<Rows>(name))
  const print = (first: string, cells: readonly (string | undefined)[]): void =>
    console.log(`| ${[first, ...cells].join(' | ')} |`)
  print(
    `${size.toLocaleString('en')} hosts`,
    chosen.map((name) => titleOf(variants[name] as Product)),
  )
  print(
    '---',
    chosen.map(() => '---'),
  )
  for (const label of Object.keys(columns[0] ?? {}))
    print(
      label,
      columns.map((rows) => rows[label]),
    )
}

const inside = textOption('inside', '')
if (inside === '') await compare()
else process.stdout.write(JSON.stringify(await measure(inside)), () => process.exit())
