/** Decides which step each service needs next, and when. It reads no clock itself. */
import { Deadlines } from '../../server/leader/deadlines.ts'
import type { StateReader } from '../../state/index.ts'
import type { Step } from './commands.ts'
import { isBelowThreshold, isProtecting, protections, recentInstances, type Protection } from './records.ts'

export interface Now {
  readonly monotonicMs: number
  readonly wallMs: number
}

/** A step that is due `afterMs` after the leader has first seen its `key`. */
interface Timer {
  readonly key: string
  readonly afterMs: number
  readonly protection: Protection
  readonly step: Step
}

export type DueStep = Pick<Timer, 'protection' | 'step'>

export class Schedule {
  readonly #deadlines = new Deadlines<Timer>({ keyOf: ({ key }) => key, msOf: ({ afterMs }) => afterMs })

  /** The monotonic time of the next step, or `Infinity`. */
  get next(): number {
    return this.#deadlines.next
  }

  /** At most one step for each service. */
  due(state: Pick<StateReader, 'table'>, now: Now): readonly DueStep[] {
    const troubled = state.table(protections).rows().where('health', 'troubled')
    const timers = troubled.flatMap((each) => [...windowTimers(each, state), ...phaseTimers(each, now)])
    this.#deadlines.follow(timers, now.monotonicMs)
    const due = this.#deadlines.due(now.monotonicMs)
    return [...new Map(due.map((timer) => [timer.protection.service, timer])).values()]
  }
}

/** Oldest first. The state has no time of a failure, so a new leader starts these windows anew. */
function windowTimers(protection: Protection, state: Pick<StateReader, 'table'>): readonly Timer[] {
  if (isProtecting(protection)) return []
  const { service, policy } = protection
  const failed = state.table(recentInstances).rows().where('failed', service)
  return [...new Set(failed.map(({ failedAt }) => failedAt))]
    .toSorted((a, b) => a - b)
    .map((upTo) => ({
      key: `forget ${upTo} ${service}`,
      afterMs: policy.windowMs,
      protection,
      step: { kind: 'forget', upTo },
    }))
}

function phaseTimers(protection: Protection, { wallMs }: Now): readonly Timer[] {
  const { service, phase, sinceMs, policy } = protection
  const timer = (step: Step, afterMs: number): readonly Timer[] => [
    { key: `${step.kind} ${sinceMs} ${policy.durationMs} ${service}`, afterMs, protection, step },
  ]
  const nowMs = Math.max(0, Math.round(wallMs))
  // The clock of an earlier leader may have been ahead, which must not extend the limit.
  const remainingMs = policy.durationMs - Math.max(0, nowMs - sinceMs)
  switch (phase) {
    case 'ready':
      return []
    case 'starting':
      return timer({ kind: 'start', nowMs }, 0)
    case 'active':
      return isBelowThreshold(protection)
        ? timer({ kind: 'expire', nowMs }, remainingMs)
        : timer({ kind: 'recover' }, 0)
    case 'paused':
      return timer({ kind: 'resume' }, remainingMs)
  }
}
