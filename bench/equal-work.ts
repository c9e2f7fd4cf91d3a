/** Gives every product the same requests, in alternating slices, and compares the totals. DESIGN.md has the reasons. */
import { shuffle, type Random } from '../src/base/random.ts'
import { median } from './median.ts'
import type { Run } from './slice.ts'

export interface Work {
  readonly warmUpSlices: number
  readonly slices: number
  readonly random: Random
}

/** Returns the total of each product, in the given order. `measure` returns undefined if the product lacks the request. */
export async function inAlternatingSlices<Product>(
  products: readonly Product[],
  { warmUpSlices, slices, random }: Work,
  measure: (product: Product, slice: number) => Promise<Run | undefined>,
): Promise<readonly (Run | undefined)[]> {
  const runs = products.map((): Run[] => [])
  for (let slice = 0; slice < warmUpSlices + slices; slice++) {
    for (const [at, product] of shuffle([...products.entries()], random)) {
      const run = await measure(product, slice)
      if (run && slice >= warmUpSlices) runs[at]?.push(run)
    }
  }
  return runs.map((each) => (each.length > 0 ? totalOf(each) : undefined))
}

/** Rate and processor time include the slow slices. Percentiles cannot be added, so they are those of the median slice. */
export function totalOf(runs: readonly Run[]): Run {
  const sum = (read: (run: Run) => number): number => runs.reduce((total, run) => total + read(run), 0)
  const requests = sum((run) => run.requests)
  return {
    requests,
    failed: sum((run) => run.failed),
    perSecond: requests / sum((run) => run.requests / run.perSecond),
    processorUs: sum((run) => run.processorUs * run.requests) / requests,
    mainThreadUs: sum((run) => run.mainThreadUs * run.requests) / requests,
    medianMs: median(runs.map((run) => run.medianMs)),
    p99Ms: median(runs.map((run) => run.p99Ms)),
    residentMb: runs.at(-1)?.residentMb ?? Number.NaN,
  }
}
