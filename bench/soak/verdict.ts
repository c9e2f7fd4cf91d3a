/** Decides what a run of the soak has shown. */
import type { KeptMemory } from '../../test/support/agent-memory.ts'
import type { Outcomes } from './outcomes.ts'
import { plateauOf, type Plateau, type Tolerance } from './plateau.ts'

const MiB = 1_048_576

export const tolerances = {
  'data MB': { share: 0.03, amount: 1 },
  // V8 goes on optimizing rarely used functions for hours.
  'code MB': { share: 0, amount: 3 },
  'buffers MB': { share: 0.03, amount: 0.5 },
  // It follows the load of the machine: two windows of an agent that restarts every ten minutes have differed by 12 %.
  'resident MB': { share: 0.15, amount: 0 },
  'snapshot KB': { share: 0.05, amount: 0 },
  // They follow the requests in progress, and so the speed of the machine.
  descriptors: { share: 0.5, amount: 0 },
} as const satisfies Record<string, Tolerance>

export type Column = keyof typeof tolerances
export const columns = Object.keys(tolerances) as readonly Column[]
export type Usage = Readonly<Record<Column, number>>

export interface Plan {
  readonly minutes: number
  /** Operations per second, of which some are several requests. */
  readonly rate: number
  /** The client agent and the server take turns. */
  readonly killEveryMinutes: number
}

/** With less time or load, the caps are not reached in the first third. */
export const fullPlan: Plan = { minutes: 60, rate: 10, killEveryMinutes: 5 }

export interface Series {
  readonly agent: string
  readonly isServer: boolean
  /** One for each minute; undefined if it failed. */
  readonly samples: readonly (Usage | undefined)[]
}

export interface Run {
  readonly plan: Plan
  readonly isInterrupted: boolean
  readonly series: readonly Series[]
  /** At each sample. */
  readonly leaders: readonly string[]
  readonly outcomes: Outcomes
  readonly notifications: number
}

export interface Verdict {
  /** 0 passed, 1 failed, 2 no verdict. */
  readonly exitCode: 0 | 1 | 2
  readonly text: string
}

export function usageOf(kept: KeptMemory, snapshotBytes: number, descriptors: number): Usage {
  return {
    'data MB': (kept.heap - kept.code) / MiB,
    'code MB': kept.code / MiB,
    'buffers MB': kept.buffers / MiB,
    'resident MB': (kept.resident - kept.code) / MiB,
    'snapshot KB': snapshotBytes / 1_024,
    descriptors,
  }
}

/** A third of the run. In whole cycles of kills if possible, so that a restarted agent has the same ages in both windows. */
export function windowMinutes({ plan, leaders }: Run): number {
  const third = Math.max(1, Math.floor(leaders.length / 3))
  return third - (third % (2 * plan.killEveryMinutes)) || third
}

export function plateauIn(run: Run, { samples }: Series, column: Column): Plateau {
  const values = samples.slice(0, run.leaders.length).map((usage) => usage?.[column] ?? NaN)
  return plateauOf(values, windowMinutes(run), tolerances[column])
}

function growthIn(run: Run, series: Series): string[] {
  return columns.flatMap((column) => {
    const { earlier, later, isFlat } = plateauIn(run, series, column)
    const subject = `${column} of ${series.agent}`
    if (Number.isNaN(later - earlier)) return `${subject} was not measured`
    return isFlat ? [] : `${subject} grew from ${earlier.toFixed(1)} to ${later.toFixed(1)}`
  })
}

function faultsOfLoad({ outcomes: { unexplained, tallies }, notifications }: Run): string[] {
  return [
    ...(unexplained.length > 0 ? [`failures that no kill explains: ${unexplained.length}`] : []),
    ...[...tallies].flatMap(([operation, { done }]) => (done === 0 ? `"${operation}" never worked` : [])),
    ...(notifications === 0 ? ['no notification arrived'] : []),
  ]
}

function whyIncomplete({ plan, isInterrupted, leaders }: Run): string | undefined {
  if (isInterrupted) return `the run was interrupted after ${leaders.length} of ${plan.minutes} minutes`
  if (plan.minutes >= fullPlan.minutes && plan.rate >= fullPlan.rate) return undefined
  return `the run was too short; it needs at least --minutes=${fullPlan.minutes} and --rate=${fullPlan.rate}`
}

export function verdictOf(run: Run): Verdict {
  const incomplete = whyIncomplete(run)
  if (incomplete) return { exitCode: 2, text: `No verdict: ${incomplete}` }
  // A leader keeps more than a follower, so an election can fake the growth of one server and hide that of another.
  const hasOneLeader = new Set(run.leaders.slice(-2 * windowMinutes(run))).size === 1
  const comparable = run.series.filter(({ isServer }) => hasOneLeader || !isServer)
  const faults = [...comparable.flatMap((series) => growthIn(run, series)), ...faultsOfLoad(run)]
  if (faults.length > 0) return { exitCode: 1, text: `Failed: ${faults.join('; ')}` }
  if (!hasOneLeader)
    return { exitCode: 2, text: 'No verdict: the leader changed within the compared minutes; run it again' }
  return { exitCode: 0, text: 'Passed: every agent is on a plateau, and a kill explains every failure' }
}
