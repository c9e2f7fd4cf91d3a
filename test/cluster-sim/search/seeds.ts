/** Hands the plans of successive seeds to some workers. */
import { planOf, type Plan } from '../plan.ts'
import type { Worker } from './workers.ts'

export interface Bounds {
  readonly firstSeed: number
  readonly runs: number
  readonly minutes: number
  /** Seeds without any of these operations are skipped. */
  readonly operations?: readonly string[] | undefined
  readonly receipts?: number | undefined
}

export function* plansWithin({
  firstSeed,
  runs,
  minutes,
  operations,
  receipts,
}: Bounds): Generator<Plan, void> {
  const untilMs = performance.now() + minutes * 60_000
  for (let [seed, count] = [firstSeed, 0]; count < runs && performance.now() < untilMs; seed++) {
    const plan = planOf(seed, receipts)
    if (operations && !plan.steps.some(({ type }) => operations.includes(type))) continue
    count++
    yield plan
  }
}

export async function distribute(
  plans: IterableIterator<Plan>,
  workers: readonly Worker[],
  work: (plan: Plan, worker: Worker) => Promise<void>,
): Promise<void> {
  await Promise.all(
    workers.map(async (worker) => {
      for (const plan of plans) await work(plan, worker)
    }),
  )
}
