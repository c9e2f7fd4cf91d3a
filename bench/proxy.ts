/**
 * The built-in proxy beside Consul's: a pair of each between `wrk` and one HTTP server.
 * `--rounds=3`, `--seconds=2`, `--warm-up=2`; `--consul-agent=1` runs our proxies against Consul's agent too.
 */
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import { Readable, pipeline } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../test/support/eventually.ts'
import { findProgram } from '../test/support/find-program.ts'
import { claimNet } from '../test/support/loopback-net.ts'
import { ourBundle } from './bundles.ts'
import { load } from './load.ts'
import { memoryOf } from './memory.ts'
import { option, planOf } from './option.ts'
import { processorTime } from './processor-time.ts'
import { figureOf, inRandomOrder, ratioOf } from './rounds.ts'

const plan = planOf({ rounds: 3, seconds: 2, warmUpSeconds: 5 })
const { seconds } = plan
const megabyte = Buffer.alloc(1_000_000, 'x')
const ports = { service: 8080, inbound: 21_000, upstream: 9191 }
const children: ChildProcess[] = []

interface Pair {
  readonly name: string
  readonly host: string
  readonly proxies: readonly number[]
  /** Consul's proxies ask it for each connection, so its processor time counts. */
  readonly agent: number
}

const scenarios = [
  { title: 'Throughput, MB/s', unit: 'a megabyte', path: '/large', connections: 4 },
  { title: 'Small requests a second', unit: 'a request', path: '/', connections: 32 },
  { title: 'New connections a second', unit: 'a connection', path: '/', connections: 8, script: 'close.lua' },
] as const

function start(program: string, args: readonly string[]): number {
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] })
  children.push(child)
  return child.pid as number
}

async function startPair(
  name: string,
  host: string,
  programs: { agent: string; proxy: string },
): Promise<Pair> {
  const agent = start(programs.agent, [
    'agent',
    '-dev',
    `-bind=${host}`,
    `-client=${host}`,
    '-log-level=error',
  ])
  await eventually(
    `${name} has roots`,
    async () => (await fetch(`http://${host}:8500/v1/connect/ca/roots`)).ok,
  )
  const common = ['connect', 'proxy', `-http-addr=${host}:8500`, '-log-level=error']
  const inbound = [
    `-listen=${host}:${ports.inbound}`,
    `-service-addr=${serviceHost}:${ports.service}`,
    '-register',
  ]
  const proxies = [
    start(programs.proxy, [...common, '-service=db', ...inbound]),
    start(programs.proxy, [...common, '-service=web', `-upstream=db:${host}:${ports.upstream}`]),
  ]
  await eventually(
    `${name} passes a call`,
    async () => (await fetch(`http://${host}:${ports.upstream}/`)).ok,
    30_000,
  )
  return { name, host, proxies, agent }
}

interface Result {
  readonly perSecond: number
  readonly processorMicros: number
}

async function measure(scenario: (typeof scenarios)[number], pair: Pair, duration: number): Promise<Result> {
  const used = (): number => [...pair.proxies, pair.agent].reduce((sum, pid) => sum + processorTime(pid), 0)
  const before = used()
  const url = `http://${pair.host}:${ports.upstream}${scenario.path}`
  const { requests, perSecond, failed } = await load({ ...scenario, url, seconds: duration })
  if (failed > 0) {
    console.error(`${pair.name}: ${failed} failed in "${scenario.title}"`)
    process.exitCode = 1
  }
  return { perSecond, processorMicros: (1e6 * (used() - before)) / requests }
}

const residentMb = ({ proxies }: Pair): number => Math.max(...proxies.map((pid) => memoryOf(pid).resident))

/** Twenty clients ask for an endless answer and read nothing. Returns the memory once the buffers are full, and later. */
async function behindSlowReaders(pair: Pair): Promise<string> {
  const readers = Array.from({ length: 20 }, () => connect(ports.upstream, pair.host).pause())
  for (const reader of readers) reader.write('GET /endless HTTP/1.1\r\nHost: db\r\n\r\n')
  await sleep(1_000 * seconds)
  const first = residentMb(pair)
  await sleep(1_000 * seconds)
  const second = residentMb(pair)
  for (const reader of readers) reader.destroy()
  return `${first.toFixed(0)}, then ${second.toFixed(0)}`
}

const row = (...cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`)

async function compare(ours: Pair, theirs: Pair): Promise<void> {
  row('', ours.name, theirs.name, 'Ratio')
  row('---', '---:', '---:', '---:')
  row('Memory of an idle proxy, MB', ...[ours, theirs].map((pair) => residentMb(pair).toFixed(0)), '')
  for (const { row: scenario, results } of await inRandomOrder(scenarios, [ours, theirs], plan, measure)) {
    const cells = (key: keyof Result): string[] => {
      const [one = [], other = []] = results.map((runs) => runs.map((run) => run[key]))
      return [String(figureOf(one)), String(figureOf(other)), ratioOf(one, other)]
    }
    row(scenario.title, ...cells('perSecond'))
    row(`Processor time for ${scenario.unit}, µs`, ...cells('processorMicros'))
  }
  row(
    'Memory afterwards, with 20 clients that stop reading, MB',
    await behindSlowReaders(ours),
    await behindSlowReaders(theirs),
    '',
  )
}

function* endless(): Iterable<Buffer> {
  for (;;) yield megabyte
}

const consul = findProgram('consul')
if (!consul) throw new Error('Consul is missing; run scripts/get-peers.sh, or set CONSUL=FILE')
const net = await claimNet()
const serviceHost = `${net}.1`
const service = createServer(({ url }, response) => {
  if (url === '/endless') pipeline(Readable.from(endless()), response, () => {})
  else response.end(url === '/large' ? megabyte : 'ok')
}).listen(ports.service, serviceHost)
await once(service, 'listening')
try {
  const program = process.env['PROCONSUL'] ?? ourBundle()
  const agent = option('consul-agent', 0) ? consul : program
  const [ours, theirs] = await Promise.all([
    startPair('Proconsul', `${net}.2`, { agent, proxy: program }),
    startPair('Consul', `${net}.3`, { agent: consul, proxy: consul }),
  ])
  await compare(ours, theirs)
} finally {
  for (const child of children) child.kill('SIGKILL')
}
process.exit()
