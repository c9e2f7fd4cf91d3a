/** Decides which step each service needs next, and when. It reads no clock itself. */
import { Deadlines } from '../../server/leader/deadlines.ts'
import type { StateReader } from '../../state/index.ts'
import type { AdvanceProtectionCommand, AgeInstancesCommand, Step } from './commands.ts'
import {
  isBelowThreshold,
  isProtecting,
  protections,
  recentInstances,
  windowStartOf,
  type Protection,
} from './records.ts'

export interface Now {
  readonly monotonicMs: number
  readonly wallMs: number
  readonly isWallTrusted: boolean
}

/** A step that is due `afterMs` after the leader has first seen its `key`. */
interface Timer {
  readonly key: string
  readonly afterMs: number
  readonly protection: Protection
  readonly command: AdvanceProtectionCommand | AgeInstancesCommand
}

export type DueStep = Pick<Timer, 'protection' | 'command'>

type State = Pick<StateReader, 'table'>

export class Schedule {
  readonly #deadlines = new Deadlines()
  /** A service's record changes whenever its instances' records do, so unchanged services are not scanned again. */
  readonly #instanceTimers = new WeakMap<Protection, readonly Timer[]>()

  /** The monotonic time of the next step, or `Infinity`. */
  get next(): number {
    return this.#deadlines.next
  }

  /** The latest step of each kind for each service. */
  due(state: State, now: Now): readonly DueStep[] {
    const rows = state.table(protections).rows()
    const timers = [...rows.where('health', 'troubled'), ...rows.where('health', 'young')].flatMap((each) => [
      ...this.#timersOfInstances(each, state),
      ...phaseTimers(each, now),
    ])
    this.#follow(timers, now.monotonicMs)
    const due = timers.filter(({ key }) => this.#deadlines.get(key) <= now.monotonicMs)
    return [...new Map(due.map((timer) => [kindOf(timer), timer])).values()]
  }

  #follow(timers: readonly Timer[], nowMs: number): void {
    const deadlines = this.#deadlines
    const current = new Set(timers.map(({ key }) => key))
    for (const key of deadlines.keys()) if (!current.has(key)) deadlines.set(key, Infinity)
    for (const { key, afterMs } of timers)
      if (deadlines.get(key) === Infinity) deadlines.set(key, nowMs + afterMs)
  }

  #timersOfInstances(protection: Protection, state: State): readonly Timer[] {
    return this.#instanceTimers.getOrInsertComputed(protection, () => [
      ...ageTimers(protection, state),
      ...windowTimers(protection, state),
    ])
  }
}

const kindOf = ({ command }: Timer): string =>
  `${command.type === 'age-instances' ? command.field : command.step.kind} ${command.service}`

/** The state has log indexes instead of times, so a new leader restarts the instance timers. */
const oldestFirst = (indexes: readonly number[]): readonly number[] =>
  [...new Set(indexes)].filter((index) => index > 0).toSorted((a, b) => a - b)

function ageTimers(protection: Protection, state: State): readonly Timer[] {
  const { service, policy } = protection
  const aging = state.table(recentInstances).rows().where('aging', service)
  const timers = (field: AgeInstancesCommand['field'], afterMs: number): readonly Timer[] =>
    oldestFirst(aging.map(({ course }) => course?.[field] ?? 0)).map((upTo) => ({
      key: `${field} ${upTo} ${afterMs} ${service}`,
      afterMs,
      protection,
      command: { type: 'age-instances', service, field, upTo },
    }))
  return [...timers('newSince', policy.windowMs), ...timers('passedUntil', policy.durationMs)]
}

function windowTimers(protection: Protection, state: State): readonly Timer[] {
  if (isProtecting(protection)) return []
  const { service, policy } = protection
  const failed = state.table(recentInstances).rows().where('failed', service)
  return oldestFirst(failed.map((each) => windowStartOf(each, protection))).map((upTo) => ({
    key: `forget ${upTo} ${policy.windowMs} ${service}`,
    afterMs: policy.windowMs,
    protection,
    command: { type: 'advance-protection', service, step: { kind: 'forget', upTo } },
  }))
}

function phaseTimers(protection: Protection, { wallMs, isWallTrusted }: Now): readonly Timer[] {
  const { service, phase, sinceMs, policy } = protection
  const timer = (step: Step, afterMs: number): readonly Timer[] => [
    {
      key: `${step.kind} ${sinceMs} ${policy.durationMs} ${isWallTrusted} ${service}`,
      afterMs,
      protection,
      command: { type: 'advance-protection', service, step },
    },
  ]
  const nowMs = Math.max(0, Math.round(wallMs))
  // The clock of an earlier leader may have been ahead, which must not extend the limit.
  const remainingMs = policy.durationMs - (isWallTrusted ? Math.max(0, nowMs - sinceMs) : 0)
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
