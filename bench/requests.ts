/** Measures the scenarios of the HTTP API on fresh clusters, several times, and prints their table. */
import { releaseClients, routeClient } from './client-route.ts'
import { withClusters } from './clusters.ts'
import { inAlternatingSlices, totalOf, type Work } from './equal-work.ts'
import { isOurs, titleOf, withHttps, type Product } from './products.ts'
import { prepare, type Scenario } from './scenarios.ts'
import { measureSlice, type Run } from './slice.ts'

const failedIn = (runs: readonly Run[]): number => runs.reduce((sum, { failed }) => sum + failed, 0)

function formatRange(values: readonly number[], digits: number): string {
  const ends = [Math.min(...values), Math.max(...values)].map((value) => value.toFixed(digits))
  return [...new Set(ends)].join('–')
}

/**
 * `runs` has a total for each start, and `first` those of the first product. Errors are fast, so there is no
 * ratio if a request of either has failed.
 */
export function cellOf(runs: readonly Run[], first: readonly Run[], showsMainThread: boolean): string {
  if (runs.length === 0) return ''
  const { perSecond, p99Ms, processorUs, mainThreadUs, failed } = totalOf(runs)
  const rate = `${Math.round(perSecond).toLocaleString('en')}/s`
  const main = showsMainThread ? ` (main thread ${mainThreadUs.toFixed(1)})` : ''
  const text = `${rate}, p99 ${p99Ms.toFixed(1)} ms, ${processorUs.toFixed(0)} µs${main}`
  if (failed > 0) return `${text}, ${failed} FAILED`
  if (runs === first || failedIn(first) > 0) return text
  const ratios = runs.map((run, start) => (first[start] as Run).perSecond / run.perSecond)
  return `${text}: **${formatRange(ratios, 2)}**`
}

const memoryCell = (runs: readonly Run[]): string =>
  runs.length === 0
    ? ''
    : `${formatRange(
        runs.map(({ residentMb }) => residentMb),
        0,
      )} MB`

export async function measureRequests(
  wanted: readonly Scenario[],
  compared: readonly Product[],
  work: Work,
  starts: number,
): Promise<void> {
  const needed = compared.filter(({ name }) => name !== 'etcd' || wanted.some(({ etcdScript }) => etcdScript))
  const products = wanted.some(({ tls }) => tls) ? withHttps(needed) : needed
  const rows = wanted.map((scenario) => ({ scenario, results: products.map((): Run[] => []) }))
  for (let start = 0; start < starts; start++) {
    await withClusters(
      products,
      { hasClient: wanted.some(({ at }) => at === 'client') },
      async (clusters) => {
        for (const cluster of clusters) await prepare(cluster)
        for (const { scenario, results } of rows) {
          const totals = await inAlternatingSlices(clusters, work, async (cluster, slice) => {
            if (scenario.via) await routeClient(cluster, scenario.via)
            return measureSlice(scenario, cluster, slice)
          })
          releaseClients()
          for (const [at, total] of totals.entries()) if (total) results[at]?.push(total)
        }
      },
    )
  }
  console.log('Requests per second, the slowest 1 %, and the processor time of all agents per request.')
  console.log(`Bold: how many times as fast the first is, as a range over ${starts} starts.\n`)
  console.log(`| Request | ${products.map(titleOf).join(' | ')} |\n|${' --- |'.repeat(products.length + 1)}`)
  for (const { scenario, results } of rows) {
    const cells = products.map((product, at) => cellOf(results[at] ?? [], results[0] ?? [], isOurs(product)))
    console.log(`| ${[scenario.name, ...cells].join(' | ')} |`)
    if (scenario.showsMemory)
      console.log(`| That agent's memory afterwards | ${results.map(memoryCell).join(' | ')} |`)
    if (failedIn(results.flat()) > 0) process.exitCode = 1
  }
  console.log()
}
