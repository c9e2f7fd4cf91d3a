/** Two peered namespaces. Every entry point of the importer must give the instances of the right side. */
import { setTimeout as pause } from 'node:timers/promises'
import { Site } from '../registry/site.ts'
import type { Difference, Outcome, Topic } from '../run/topic.ts'
import { apply, firstWorld, isRefused, type World } from '../spec/peering.ts'
import { planOf, possible, type PeeringPlan } from './plan.ts'
import { noPeering, readersOf, type Reader } from './readers.ts'
import { User } from './user.ts'

/** Most steps must leave most answers as they are. A wrong change gets this long to reach the reader. */
const holdMs = 1_000
const pollMs = 250

const shown = (rows: readonly string[]): string => `[${rows.toSorted().join(', ')}]`
const withoutStatus = (rows: readonly string[]): string[] => rows.map((row) => row.split(' ')[0] as string)

/** Follows one reader from step to step. */
class Judge {
  readonly reader: Reader
  answers = 0
  readonly #read
  /** The last answer that agreed with the model. */
  #agreed: readonly string[] | undefined

  constructor(reader: Reader, end: AbortSignal) {
    this.reader = reader
    this.#read = reader.start(end)
  }

  /** Says what is wrong, if the reader does not come to agree or gives a wrong answer on the way. */
  async fault(world: World, timeoutMs: number): Promise<string | undefined> {
    const expected = this.reader.expected(world)
    if (!expected) return undefined
    const startMs = performance.now()
    for (let waitMs = holdMs; ; waitMs = pollMs) {
      const elapsedMs = performance.now() - startMs
      const rows = await this.#read(AbortSignal.timeout(timeoutMs)).catch((error: Error) => error)
      this.answers++
      if (rows instanceof Error) {
        if (elapsedMs > timeoutMs) return `fails with "${rows.message}" instead of ${shown(expected)}`
      } else if (shown(rows) !== shown(expected)) {
        if (elapsedMs > timeoutMs) return `is ${shown(rows)} instead of ${shown(expected)}`
        if (this.#agreed && !isBetween(rows, this.#agreed, expected))
          return `is ${shown(rows)} on the way from ${shown(this.#agreed)} to ${shown(expected)}`
      } else if (waitMs === pollMs) break
      await pause(waitMs)
    }
    this.#agreed = expected
    return undefined
  }
}

/** It has every instance that both have, and none that both lack. So neither the other side nor a gap shows for a moment. */
function isBetween(rows: readonly string[], from: readonly string[], to: readonly string[]): boolean {
  const [seen, before, after] = [rows, from, to].map(
    (each) => new Set(withoutStatus(each.filter((row) => row !== noPeering))),
  ) as [Set<string>, Set<string>, Set<string>]
  return seen.isSubsetOf(before.union(after)) && seen.isSupersetOf(before.intersection(after))
}

/** A run ends at the first step with a difference, because the caches rely on what they had before. */
async function run(site: Site, plan: PeeringPlan, timeoutMs: number): Promise<Outcome> {
  const user = new User(site, plan.seed)
  await user.setUp()
  const end = new AbortController()
  const judges = readersOf(site, user.namespaces.importer)
    .filter(({ name }) => plan.reader === undefined || name === plan.reader)
    .map((reader) => new Judge(reader, end.signal))
  const differences: Difference[] = []
  let [world, step] = [firstWorld, 0]

  const judgeAll = (): Promise<unknown> =>
    Promise.all(
      judges.map(async (judge) => {
        const text = await judge.fault(world, timeoutMs)
        if (text) differences.push({ step, subject: judge.reader.name, text })
      }),
    )

  await judgeAll()
  for (const { operation } of plan.steps) {
    if (differences.length > 0) break
    step++
    const isAccepted = await user.perform(operation, world)
    if (isAccepted === isRefused(world, operation))
      differences.push({ step, subject: 'operation', text: isAccepted ? 'is accepted' : 'is refused' })
    world = apply(world, operation)
    await judgeAll()
  }
  end.abort()
  const answers = judges.reduce((sum, judge) => sum + judge.answers, 0)
  return { steps: step, answers, differences, isComplete: differences.length === 0 }
}

export const peering: Topic<PeeringPlan, Site> = {
  isAlwaysSimulated: true,
  planOf,
  possible,
  site: (options) => new Site(options, { hasPods: false }),
  run: (site, plan, _prefix, timeoutMs) => run(site, plan, timeoutMs),
}
