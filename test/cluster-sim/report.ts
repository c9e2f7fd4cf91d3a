/** What a run hands back. Plain data, so that it can be sent to another process. */
import type { Step } from './plan.ts'
import type { Scores } from './scores/scores.ts'
import type { Judgements } from './truth/judgements.ts'
import type { PromiseName } from './truth/promises.ts'

/** A step that had an effect. Its times count from the end of the set-up. */
export interface Action {
  readonly step: Step
  /** Its first line in the story. */
  readonly line: Line
  /** Undefined if it lasted until the end of the run. */
  untilMs?: number
}

export interface Line {
  readonly atMs: number
  readonly text: string
  /** The hosts that it is about, by numbers that outlast a rename. */
  readonly hosts: readonly number[]
}

export const formatLine = ({ atMs, text }: Line): string =>
  `${(atMs / 1_000).toFixed(1).padStart(6)} s  ${text}`

export interface BrokenPromise extends Line {
  readonly promise: PromiseName
  /** Whether one of the hosts that it is about, and one of the servers, has run the last release. */
  readonly onLastRelease: Readonly<Record<'agents' | 'servers', boolean>>
}

export interface Report {
  /** The first one that is no expected failure. */
  readonly violation: BrokenPromise | undefined
  /** The names of the expected failures that occurred. */
  readonly expected: readonly string[]
  /** The run reached a state for which nothing is promised. */
  readonly isAbandoned: boolean
  /** The set-up or a step did not end, so the run was cut short. */
  readonly isStuck: boolean
  readonly story: readonly Line[]
  readonly actions: readonly Action[]
  readonly answers: number
  /** The announced intervals that a cache has really had to wait out. Only with `hasBusyServers`. */
  readonly intervalsMs: readonly number[]
  readonly judgements: Judgements
  /** Complete only for a scored run. */
  readonly scores: Scores
  readonly log: readonly string[]
}
