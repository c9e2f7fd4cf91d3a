/** Measures DNS queries with `dnsperf`, for each product in turn, and the ratios. */
import { spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { BenchCluster, BenchAgent } from './clusters.ts'
import { median } from './median.ts'
import { titleOf } from './products.ts'
import { figureOf, inRandomOrder, ratioOf, type Plan } from './rounds.ts'
import { startUnbound } from './unbound.ts'

interface Questions {
  readonly title: string
  readonly question: string
  /** EDNS allows complete answers. */
  readonly edns: boolean
}

const work: readonly Questions[] = [
  { title: 'A, 10 instances', question: 'ten.service.consul A', edns: false },
  { title: 'SRV, 50 instances, truncated answers', question: 'fifty.service.consul SRV', edns: false },
  { title: 'SRV, 50 instances, complete answers', question: 'fifty.service.consul SRV', edns: true },
]
const steadyPerSecond = 20_000

export async function measureDns(clusters: readonly BenchCluster[], plan: Plan): Promise<void> {
  const those = clusters.filter(({ product }) => product.name !== 'etcd')
  const leaders = await Promise.all(those.map((cluster) => cluster.leader()))
  const termsBefore = await Promise.all(leaders.map(termOf))
  console.log(`| Query | ${those.map(({ product }) => titleOf(product)).join(' | ')} | unbound |`)
  console.log(`|${' --- |'.repeat(those.length + 2)}`)
  for (const { row, results } of await inRandomOrder(work, leaders, plan, speedOf)) {
    const [ours = []] = results
    const cells = results.map((theirs) => {
      const text = `${figureOf(theirs).toLocaleString('en')}/s`
      return theirs === ours ? text : `${text}: **${ratioOf(ours, theirs)}**`
    })
    console.log(`| ${[row.title, ...cells, ''].join(' | ')} |`)
  }
  const unbound = await startUnbound('127.0.45.1')
  const hosts = [...leaders.map(({ host }) => host), ...(unbound ? [unbound.host] : [])]
  const steady = await steadyLoads(hosts, plan)
  unbound?.stop()
  console.log(`| ${[`A at ${steadyPerSecond.toLocaleString('en')}/s`, ...steady].join(' | ')} |`)
  const termsAfter = await Promise.all(leaders.map(termOf))
  const elections = termsAfter.map((term, which) => String(term - (termsBefore[which] ?? Number.NaN)))
  console.log(`| ${['Elections meanwhile', ...elections, ''].join(' | ')} |`)
  console.log()
}

async function termOf({ api }: BenchAgent): Promise<number> {
  const { body } = await api.request('GET', '/v1/agent/self')
  return Number((JSON.parse(body.toString()) as { Stats: { raft: { term: string } } }).Stats.raft.term)
}

export async function speedOf(
  { question, edns }: Omit<Questions, 'title'>,
  { host }: BenchAgent,
  seconds: number,
): Promise<number> {
  const output = await dnsperf(host, question, [`-l${seconds}`, '-c8', '-q100', ...(edns ? ['-e'] : [])])
  return Number(/Queries per second: +([\d.]+)/.exec(output)?.[1])
}

interface Steady {
  readonly perSecond: number
  readonly p99Ms: number
  readonly lost: number
}

async function steadyLoads(hosts: readonly string[], plan: Plan): Promise<string[]> {
  const table = await inRandomOrder(['ten.service.consul A'], hosts, plan, steadyLoad)
  const runs = table.flatMap(({ results }) => results)
  return runs.map((loads) => {
    const speed = figureOf(loads.map(({ perSecond }) => perSecond)).toLocaleString('en')
    const lost = loads.reduce((sum, load) => sum + load.lost, 0)
    return `${speed}/s, p99 ${median(loads.map(({ p99Ms }) => p99Ms)).toFixed(1)} ms, ${lost} lost`
  })
}

async function steadyLoad(question: string, host: string, seconds: number): Promise<Steady> {
  const args = [`-l${seconds}`, '-c8', '-q1000', `-Q${steadyPerSecond}`, '-v']
  const output = await dnsperf(host, question, args)
  const sortedMs = [...output.matchAll(/^> NOERROR \S+ A ([\d.]+)/gm)]
    .map(([, latencyS]) => Number(latencyS) * 1_000)
    .toSorted((a, b) => a - b)
  return {
    perSecond: sortedMs.length / seconds,
    p99Ms: sortedMs[Math.floor(sortedMs.length * 0.99)] ?? Number.NaN,
    lost: Number(/Queries lost: +(\d+)/.exec(output)?.[1]),
  }
}

/** The output goes to a file, because reading it would take CPU time from the measured programs. */
export async function dnsperf(host: string, question: string, args: readonly string[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-dnsperf-'))
  const questions = join(folder, 'questions')
  const output = join(folder, 'output')
  writeFileSync(questions, `${question}\n`)
  const descriptor = openSync(output, 'w')
  try {
    const child = spawn('dnsperf', ['-s', host, '-p', '8600', '-d', questions, '-T1', ...args], {
      stdio: ['ignore', descriptor, 'inherit'],
    })
    await new Promise<void>((resolve, reject) => {
      child.on('error', () =>
        reject(new Error('dnsperf cannot be started; install it (Debian: apt-get install dnsperf)')),
      )
      child.on('close', () => resolve())
    })
    return readFileSync(output, 'utf8')
  } finally {
    closeSync(descriptor)
    rmSync(folder, { recursive: true })
  }
}
