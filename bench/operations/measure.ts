/** Times one row on all clusters, which take turns. */
import { seededRandom, shuffle } from '../../src/base/random.ts'
import { median } from '../median.ts'
import type { Row, Step } from './rows.ts'
import { isGrowing, isSlower, type Result, type Time } from './table.ts'
import type { Target } from './target.ts'

/** A phase ends after `ms`, but has at least `least` rounds and at most `most`. */
interface Phase {
  readonly ms: number
  readonly least: number
  readonly most: number
}

/** A run of this length is not repeated: it warms itself up, and would take most of the benchmark's time. */
const longMs = 3_000

const random = seededRandom(1)
/** The groups whose `once` steps have run. */
const prepared = new Map<Target, Set<readonly Step[]>>()
let runs = 0

async function runOnce(target: Target, { once, each, timed, after }: Row): Promise<number> {
  target.variables.set('n', String(++runs))
  const groups = prepared.get(target) ?? new Set()
  if (!groups.has(once)) for (const step of once) await target.run(step)
  prepared.set(target, groups.add(once))
  for (const step of each) await target.run(step)
  const tookMs = await target.run(timed)
  for (const step of after) await target.run(step)
  return tookMs
}

/** `effort` multiplies the time for each row. An earlier release gets no cell for a row that it cannot do. */
export async function measure(row: Row, all: readonly Target[], effort: number): Promise<Result> {
  const targets = all.filter(({ place }) => place.product !== 'consul' || !row.timed.markers.includes('ours'))
  const samples = new Map(targets.map((target): [Target, number[]] => [target, []]))
  const failed = new Set<Target>()
  const isLong = (target: Target): boolean => (samples.get(target)?.[0] ?? 0) >= longMs

  async function rounds({ ms, least, most }: Phase): Promise<void> {
    const untilMs = performance.now() + effort * ms
    for (let round = 0; round < least || (round < effort * most && performance.now() < untilMs); round++) {
      const due = targets.filter((target) => !failed.has(target) && !isLong(target))
      for (const target of shuffle(due, random)) {
        try {
          samples.get(target)?.push(await runOnce(target, row))
        } catch (error) {
          failed.add(target)
          console.error(`${row.title}, ${target.place.product}: ${String(error).replaceAll(/\s+/g, ' ')}`)
        }
      }
    }
  }

  function result(): Result {
    const timeOf = (target: Target): Time =>
      failed.has(target) ? 'failed' : median(samples.get(target) ?? [])
    const byProduct = Map.groupBy(targets, ({ place }) => place.product)
    const times = [...byProduct].map(([product, sizes]) => [product, sizes.map(timeOf)])
    return { title: row.title, isAboutOne: row.timed.role === 'one', times: Object.fromEntries(times) }
  }

  await rounds({ ms: 150, least: 1, most: 50 })
  for (const target of targets) if (!isLong(target)) samples.set(target, [])
  const timed = { ms: 200, least: effort === 0 ? 1 : 3, most: 31 }
  await rounds(timed)
  // Among hundreds of rows, some would be marked by chance.
  if (isSlower(result()) || isGrowing(result())) await rounds({ ...timed, least: 0 })
  return result()
}
