/**
 * Runs the leader's tasks in a loop. A task compares the state with the desired state, and writes the difference. Events only trigger a
 * pass, so nothing is lost or applied in the wrong order.
 */
import { exponentialBackoff } from '../../base/backoff.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Logger } from '../../base/logger.ts'
import { pause } from '../../base/pause.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { formatLevelTopic, type StateReader, type Topic } from '../../state/index.ts'
import { leaderMoved } from '../leader-moved.ts'

export interface LeaderTask {
  /** Completes the warning "could not …". */
  readonly purpose: string
  /** A change to these topics triggers a pass, as do a restore and a new format level. */
  readonly topics?: readonly Topic[]
  /** The shortest time between two passes. It is read after each. */
  readonly pauseMs?: number
  /** Runs before the first pass. `wake` requests another one. */
  start?(wake: () => void): Stop
  /** Runs one pass; passes never overlap. Resolves with the time until the next is due, if any. A pass that rejects is retried. */
  run(leading: Cancellation): Promise<number | void>
  /** Replaces the warning and the condition. It gets undefined when a pass succeeds. */
  report?(problem: string | undefined): void
}

/** Runs a task now, and again whenever it is due, until it is stopped. */
export type Repeat = (task: LeaderTask) => Stop

interface LoopParts {
  readonly state: Pick<StateReader, 'watch'>
  readonly clock: Clock
  readonly log: Logger
}

/** A change may remove the cause of a failure, so it ends the wait for the retry. But a busy topic must not make the task spin. */
const failureBackoffMs = 250
const retryDelayMs = exponentialBackoff({ min: failureBackoffMs, max: 5_000 })
/** A task that has failed for this long raises a condition. */
const toleratedMs = 30_000

export class TaskLoop {
  readonly #parts: LoopParts
  readonly #failing = new Map<LeaderTask, { readonly sinceMs: number; readonly problem: string }>()

  constructor(parts: LoopParts) {
    this.#parts = parts
  }

  readonly repeat: Repeat = (task) => {
    const leading = new Cancellation()
    void this.#run(task, leading)
    return () => leading.cancel()
  }

  conditions(): readonly Condition[] {
    const problems = [...this.#failing]
      .filter(([, { sinceMs }]) => this.#parts.clock.nowMs() - sinceMs >= toleratedMs)
      .map(([{ purpose }, { problem }]) => `the leader cannot ${purpose}: ${problem}`)
    if (problems.length === 0) return []
    const remedy =
      "it keeps trying; if the cause is on this server, run 'proconsul operator raft transfer-leader'"
    return [{ code: 'leader-task-failing', message: [...problems, remedy].join('; ') }]
  }

  async #run(task: LeaderTask, leading: Cancellation): Promise<void> {
    const { state, clock } = this.#parts
    const { topics = [] } = task
    let rest = new Cancellation()
    const wake = (): void => rest.cancel()
    leading.onCancel(stopAll([wake, task.start?.(wake), () => this.#failing.delete(task)]))
    // The election is announced by a listener of Raft, which must return before anything is written.
    await Promise.resolve()
    for (let failures = 0; !leading.cancelled;) {
      rest = new Cancellation()
      const unwatch = state.watch([formatLevelTopic, ...topics], wake)
      let dueMs: number | void
      try {
        dueMs = await task.run(leading)
        failures = 0
        if (!leading.cancelled) this.#report(task, undefined)
      } catch (error) {
        dueMs = retryDelayMs(++failures)
        if (!leading.cancelled && !leaderMoved(error))
          this.#report(task, error instanceof Error ? error.message : String(error))
      }
      const { pauseMs = 0 } = task
      const leastMs = failures > 0 ? Math.max(pauseMs, failureBackoffMs) : pauseMs
      await Promise.all([
        leastMs > 0 && pause(clock, leastMs, leading),
        pause(clock, dueMs ?? Infinity, rest),
      ])
      unwatch()
    }
  }

  #report(task: LeaderTask, problem: string | undefined): void {
    if (task.report) return task.report(problem)
    if (problem === undefined) return void this.#failing.delete(task)
    const { clock, log } = this.#parts
    const known = this.#failing.get(task)
    if (!known) log.warn(`could not ${task.purpose}; retrying`, { error: problem })
    this.#failing.set(task, { sinceMs: known?.sinceMs ?? clock.nowMs(), problem })
  }
}
