/** Measures the scenarios of the HTTP API on running clusters, and prints their table. */
import type { BenchCluster } from './clusters.ts'
import { goLoad } from './go-load.ts'
import { handshakes } from './handshakes.ts'
import { load, type Load } from './load.ts'
import { median } from './median.ts'
import { threadTime } from './processor-time.ts'
import { httpsPort, isOurs, titleOf } from './products.ts'
import { figureOf, inRandomOrder, ratioOf, type Plan } from './rounds.ts'
import type { Scenario } from './scenarios.ts'

export interface Run extends Load {
  /** Of all agents, per request. It depends less on what else the machine does than the rate. */
  readonly processorUs: number
  /** Of the agent that gets the requests. It limits the rate on a host with enough cores. */
  readonly mainThreadUs: number
}

export async function measureRun(
  scenario: Scenario,
  cluster: BenchCluster,
  seconds: number,
): Promise<Run | undefined> {
  const { script, path = '/' } = cluster.product.name === 'etcd' ? { script: scenario.etcdScript } : scenario
  if (script === undefined && path === '/') return undefined
  const agent = await cluster[scenario.at]()
  const pid = agent.process?.pid ?? 0
  const url = (scenario.tls ? `https://${agent.host}:${httpsPort}` : agent.url) + path
  const request = { url, seconds, connections: scenario.connections ?? 64, ...(script && { script }) }
  const [allBefore, mainBefore] = [cluster.processorSeconds(), threadTime(pid)]
  const run = await { kept: load, handshakes, go: goLoad }[scenario.tls ?? 'kept'](request)
  const usOf = (usedSeconds: number): number => (1e6 * usedSeconds) / run.requests
  return {
    ...run,
    processorUs: usOf(cluster.processorSeconds() - allBefore),
    mainThreadUs: usOf(threadTime(pid) - mainBefore),
  }
}

const failedIn = (runs: readonly Run[]): number => runs.reduce((sum, { failed }) => sum + failed, 0)
const ratesOf = (runs: readonly Run[]): number[] => runs.map(({ perSecond }) => perSecond)

/** `first` are the runs of the first product. Errors are fast, so there is no ratio if a request of either has failed. */
export function cellOf(runs: readonly Run[], first: readonly Run[], showsMainThread: boolean): string {
  if (runs.length === 0) return ''
  const of = (name: keyof Run): number => median(runs.map((run) => run[name]))
  const rate = `${figureOf(ratesOf(runs)).toLocaleString('en')}/s`
  const main = showsMainThread ? ` (main thread ${of('mainThreadUs').toFixed(1)})` : ''
  const text = `${rate}, p99 ${of('p99Ms').toFixed(1)} ms, ${of('processorUs').toFixed(0)} µs${main}`
  if (failedIn(runs) > 0) return `${text}, ${failedIn(runs)} FAILED`
  if (runs === first || failedIn(first) > 0) return text
  return `${text}: **${ratioOf(ratesOf(first), ratesOf(runs))}**`
}

export async function measureRequests(
  wanted: readonly Scenario[],
  clusters: readonly BenchCluster[],
  plan: Plan,
  { showsMainThread }: { readonly showsMainThread: boolean },
): Promise<void> {
  const names = clusters.map(({ product }) => titleOf(product))
  console.log('Requests per second, the slowest 1 %, and the processor time of all agents per request.')
  console.log(`Bold: how many times as fast the first is. The order was that of --seed=${plan.seed}.\n`)
  console.log(`| Request | ${names.join(' | ')} |\n|${' --- |'.repeat(names.length + 1)}`)
  for (const { row, results } of await inRandomOrder(wanted, clusters, plan, measureRun)) {
    const cells = clusters.map(({ product }, at) =>
      cellOf(results[at] ?? [], results[0] ?? [], showsMainThread && isOurs(product)),
    )
    console.log(`| ${[row.name, ...cells].join(' | ')} |`)
    if (failedIn(results.flat()) > 0) process.exitCode = 1
  }
  console.log()
}
