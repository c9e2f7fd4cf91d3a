/**
 * Shows whether agents keep more and more memory, files or threads: runs three servers and two client agents under a
 * steady mixed load while agents fail and return, and prints what each uses every 30 s.
 *
 *     node scripts/run.mjs scripts/executable.ts /tmp/proconsul
 *     node scripts/run.mjs bench/soak.ts /tmp/proconsul [--minutes=60] [--rate=25]
 */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DnsClient } from '../test/support/dns-client.ts'
import { type BenchAgent, BenchCluster } from './clusters.ts'
import { memoryOf } from './memory.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { steadyProduct } from './products.ts'

const minutes = option('minutes', 60)
/** Operations per second, of which some are two or three requests. */
const rate = option('rate', 25)
const program = process.argv.slice(2).find((argument) => !argument.startsWith('--'))
const operationsMax = 1_000
const patienceMs = 15_000

const product = steadyProduct(program)
const cluster = new BenchCluster(
  {
    ...product,
    args: (place) => [...product.args(place), '-log-level=info', `-log-file=${place.dataDir}/agent.log`],
  },
  46,
  2,
)
const clients = cluster.agents.slice(3)
const below = (end: number): number => Math.floor(Math.random() * end)
const oneOf = <T>(from: readonly T[]): T => from[below(from.length)] as T

async function ask(agent: BenchAgent, method: string, target: string, body = ''): Promise<string> {
  const [path = '', query = ''] = target.split('?')
  const signal = AbortSignal.timeout(patienceMs)
  const reply = await agent.api.request(method, path, { query, body, signal })
  if (reply.status >= 500) throw new Error(reply.body.toString())
  return reply.body.toString()
}

async function lock(agent: BenchAgent): Promise<void> {
  const session = await ask(agent, 'PUT', '/v1/session/create', '{"TTL":"10s","Behavior":"delete"}')
  const { ID } = JSON.parse(session) as { ID: string }
  await ask(agent, 'PUT', `/v1/kv/lock/${below(50)}?acquire=${ID}`, 'held')
  // The others expire.
  if (below(2)) await ask(agent, 'PUT', `/v1/session/destroy/${ID}`)
}

async function register(agent: BenchAgent): Promise<void> {
  const number = below(300)
  if (below(3) === 0) {
    await ask(agent, 'PUT', `/v1/agent/service/deregister/s${number}`)
    return
  }
  const service = { ID: `s${number}`, Name: `service-${number % 30}`, Port: 1_000 + number }
  const check = { TTL: '30s', Status: 'passing' }
  await ask(agent, 'PUT', '/v1/agent/service/register', JSON.stringify({ ...service, Check: check }))
}

async function watch(agent: BenchAgent): Promise<void> {
  const path = `/v1/health/service/service-${below(30)}`
  const { headers } = await agent.api.request('GET', path)
  await ask(agent, 'GET', `${path}?index=${String(headers['x-consul-index'])}&wait=10s`)
}

const value = (): string => 'v'.repeat(50 + below(500))
const operations: readonly ((agent: BenchAgent) => Promise<unknown>)[] = [
  (agent) => ask(agent, 'PUT', `/v1/kv/soak/${below(300)}`, value()),
  (agent) => ask(agent, 'PUT', `/v1/kv/soak/${below(300)}`, value()),
  (agent) => ask(agent, 'GET', `/v1/kv/soak/${below(300)}`),
  (agent) => ask(agent, 'GET', `/v1/kv/soak/${below(300)}`),
  (agent) => ask(agent, 'DELETE', `/v1/kv/soak/${below(300)}`),
  (agent) => ask(agent, 'GET', '/v1/catalog/services'),
  ({ host }) => new DnsClient(host).ask({ name: `service-${below(30)}.service.consul`, type: 'SRV' }),
  () => register(oneOf(clients)),
  lock,
  watch,
]

const load = { isOver: false, done: 0, running: 0, failures: new Map<string, number>() }

async function operate(): Promise<void> {
  load.running += 1
  try {
    await oneOf(operations)(oneOf(cluster.agents.filter(({ process }) => process !== undefined)))
    load.done += 1
  } catch (error) {
    const what = String(error).slice(0, 100)
    load.failures.set(what, (load.failures.get(what) ?? 0) + 1)
  }
  load.running -= 1
}

async function operateSteadily(): Promise<void> {
  const beganAtMs = performance.now()
  for (let begun = 0; !load.isOver; await sleep(20)) {
    const due = ((performance.now() - beganAtMs) / 1_000) * rate
    for (; begun < due; begun++) if (load.running < operationsMax) void operate()
  }
}

/** A client agent fails every two minutes, and a follower every ten. Each is always the same, so that others grow old. */
async function failAndReturn(): Promise<void> {
  for (let minute = 1; !load.isOver; minute++) {
    await sleep(60_000, undefined, { ref: false })
    const leader = await cluster.leader()
    const follower = cluster.servers.findLast((server) => server !== leader) as BenchAgent
    const failing = minute % 10 === 5 ? follower : minute % 2 ? undefined : (clients[1] as BenchAgent)
    if (failing === undefined || load.isOver) continue
    await cluster.kill(failing)
    await sleep(5_000)
    if (!load.isOver) cluster.startAgent(failing)
  }
}

const columns = ['memory MB', 'heap MB', 'files', 'threads', 'disk MB', 'log KB', 'processor s'] as const

async function use(agent: BenchAgent): Promise<number[]> {
  const pid = agent.process?.pid
  const folder = cluster.dataDir(agent)
  const text = await ask(agent, 'GET', '/v1/agent/metrics?format=prometheus')
  const metric = (name: string): string | undefined =>
    new RegExp(`^consul_.*runtime_${name} (\\S+)`, 'm').exec(text)?.[1]
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  const bytesOf = (file: string): number => statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0
  return [
    memoryOf(pid).unshared,
    // What is left after a collection, where the agent knows it.
    Number(metric('live_bytes') ?? metric('alloc_bytes')) / 1_048_576,
    readdirSync(`/proc/${pid}/fd`).length,
    Number(/Threads:\s+(\d+)/.exec(status)?.[1]),
    files.reduce((sum, file) => sum + bytesOf(file), 0) / 1_048_576,
    bytesOf('agent.log') / 1_024,
    processorTime(pid ?? 0),
  ]
}

/** All that an agent used, sample by sample. */
const used = new Map<BenchAgent, number[][]>()
const row = (cells: readonly unknown[]): string => `| ${cells.join(' | ')} |`
const name = (agent: BenchAgent): string => `agent ${cluster.agents.indexOf(agent) + 1}`

async function look(minute: number): Promise<void> {
  for (const agent of cluster.agents) {
    const now = await use(agent).catch(() => undefined)
    if (now === undefined) continue
    used.set(agent, [...(used.get(agent) ?? []), now])
    console.log(row([minute.toFixed(1), name(agent), ...now.map((value) => value.toFixed(1))]))
  }
}

function printGrowth(): void {
  console.log(`\n${row(['Median of the second and the last third', ...columns.slice(0, -1)])}`)
  for (const [agent, samples] of used) {
    const third = Math.floor(samples.length / 3)
    const median = (from: number, column: number): string =>
      samples
        .slice(from, from + third)
        .map((sample) => sample[column] ?? NaN)
        .toSorted((a, b) => a - b)
        [third >> 1]?.toFixed(0) ?? '?'
    const cells = columns.slice(0, -1).map((_, at) => `${median(third, at)}, ${median(2 * third, at)}`)
    console.log(row([name(agent), ...cells]))
  }
}

try {
  await cluster.start()
  console.log(row(['minute', 'agent', ...columns]))
  const working = operateSteadily()
  void failAndReturn()
  for (let half = 1; half <= 2 * minutes; half++) {
    await sleep(30_000)
    await look(half / 2)
  }
  load.isOver = true
  await working
  printGrowth()
  console.log(`\n${load.done} operations; failures: ${JSON.stringify(Object.fromEntries(load.failures))}`)
} finally {
  await cluster.stop()
}
process.exit()
