/** Compares current failures with what a watch has announced, and decides which messages are due. Pure. */
import type { Steps } from '../../base/steps.ts'
import { isStateful } from './formats.ts'
import { PastTimes } from './past-times.ts'
import {
  causeOf,
  changeOf,
  failureKey,
  isWhole,
  originOf,
  ownerKey,
  subjectKey,
  type Change,
  type Failure,
  type Message,
} from './records.ts'
import type { HealthWatch } from './settings.ts'

/** It may need several messages. */
export type Draft = Pick<Message, 'event' | 'changes'>

export interface Ending {
  readonly reason: Change['reason']
  /** In seconds since 1970, or 0 if the history does not have the time. */
  readonly since: number
  /** The capacity that its service has lost. */
  readonly output?: string
}

/** A service that the last message reported as down or gone, and that now has a healthy instance. */
export interface Return {
  /** The row that reports the return: `_flapping`, or a row that stays open. */
  readonly row: Failure
  /** When the service's latest failure ended, in seconds since 1970. */
  readonly since: number
}

export interface PlanInput {
  /** The current wall-clock time. */
  readonly nowMs: number
  /** A failure whose `since` is 0 counts from when the planner first sees it. */
  readonly failing: readonly Failure[]
  /** Events for a whole service or node, whose row may already be open. Each is dropped if a failing check reports the same in time. */
  readonly fallbacks: readonly Failure[]
  /** Each is dropped if another message reports the same in time. */
  readonly returns: readonly Return[]
  readonly announced: readonly Failure[]
  /** Whether `for` counts from when the filter started to match a check, rather than from when the check started to fail. */
  readonly isTimedByMatch: boolean
  /** Undefined while the failure must stay announced. */
  endingOf(failure: Failure): Ending | undefined
  refreshed(failure: Failure): Failure
  isSilenced(failure: Failure): boolean
}

interface Candidate {
  readonly change: Change
  readonly dueMs: number
}

interface Pending {
  readonly last: Failure
  /** When the check stopped passing. */
  readonly since: number
  readonly noticedMs: number
}

/** How long a due change waits for others with the same cause. Checks usually run every 10 s. */
const groupWaitMsMax = 10_000
/** How long a fallback waits for a check. Their times are rounded in different ways. */
const fallbackWaitMs = 3_000
/** If more causes than this are due together, they share one message. */
const causesMax = 5
export const changesMax = 1_000
/** In characters, for all changes of a message. */
const messageLengthMax = 1_000_000

/** The history rounds times down to seconds, and no message may come early. */
export const latestMs = (seconds: number): number => (seconds + 1) * 1_000

type Timing = Pick<HealthWatch, 'forMs' | 'recoveryForMs' | 'format'>

/** Conditions and `_too_few` have no time until they are announced. If their row is already open, it is repeated with new facts. */
const isUndated = ({ since }: Failure): boolean => since === 0

const eventOf = ({ change }: Candidate): Draft['event'] =>
  isWhole(change, 'gone') ? 'gone' : isWhole(change, 'flapping') ? 'flapping' : 'failure'

/** The planner's only state is when it first saw each change. A new leader lacks that, which can delay a message but not falsify it. */
export class Planner {
  /** The unannounced failures. */
  #pending = new Map<string, Pending>()
  /** For each announced failure that is absent: when the planner noticed its end, and when it last had to stay. */
  #ended = new Map<string, { readonly noticedMs: number; readonly heldMs: number }>()
  /** Keyed by `ownerKey`, when the planner noticed each return. */
  #returned = new Map<string, number>()
  #firstPlanMs: number | undefined
  readonly #restoredMs: number
  readonly #past = new PastTimes()

  /** A backup's timestamps do not show how long something has lasted, so durations count from the restore at the earliest. */
  constructor(restoredMs = 0) {
    this.#restoredMs = restoredMs
  }

  /** Failures come first, so that a receiver never sees a gap between two problems. */
  public *plan(situation: PlanInput, { forMs, recoveryForMs, format }: Timing): Steps<readonly Draft[]> {
    this.#past.advance(situation.nowMs)
    const unmatched = new Map<string, Failure>()
    for (const each of situation.announced) yield unmatched.set(failureKey(each), each)
    const statuses = new Map([...unmatched].map(([key, { status }]) => [key, status]))
    const candidates = yield* this.#failures(situation, unmatched, forMs)
    const recoveries = yield* this.#recoveries(unmatched, situation, recoveryForMs)
    const returns = this.#returns(situation, statuses, { candidates, recoveries }, recoveryForMs)
    const flapping = returns.filter(({ change }) => isWhole(change, 'flapping'))
    const failures = Map.groupBy([...candidates, ...flapping], eventOf)
    const drafts = (event: Draft['event'], all: readonly Candidate[], holdMs: number): Draft[] => {
      const byOrigin = [...Map.groupBy(all, ({ change }) => originOf(change)).values()]
      // Services that are gone at the same moment have usually lost their node.
      const groupsMax = event === 'gone' ? 1 : causesMax
      return byOrigin
        .map((own) => dueGroups(own, situation.nowMs, Math.min(holdMs, groupWaitMsMax)))
        .flatMap((groups) => (groups.length > groupsMax ? [groups.flat()] : groups))
        .flatMap((changes) => (isStateful(format) ? bySubject(changes, event) : [changes]))
        .map((changes) => ({ event, changes }))
    }
    return [
      ...(['gone', 'failure', 'flapping'] as const).flatMap((event) =>
        drafts(event, failures.get(event) ?? [], forMs),
      ),
      ...drafts(
        'reminder',
        returns.filter(({ change }) => !isWhole(change, 'flapping')),
        recoveryForMs,
      ),
      ...drafts('recovery', recoveries, recoveryForMs),
    ]
  }

  /** Removes the failures that are still current from `unmatched`. */
  *#failures(situation: PlanInput, unmatched: Map<string, Failure>, forMs: number): Steps<Candidate[]> {
    const { failing, fallbacks, nowMs, isTimedByMatch } = situation
    const before = this.#pending
    this.#pending = new Map()
    const candidates: Candidate[] = []
    /** Keyed by `ownerKey`, when the first critical check is due. */
    const firstDueMs = new Map<string, number>()
    // Where checks count from their first match, a row for their service must not overtake them.
    const earliestMs = isTimedByMatch ? (this.#firstPlanMs ??= nowMs) : this.#restoredMs
    const candidateOf = (failure: Failure, previous: Change['previous']): Candidate => {
      const key = failureKey(failure)
      const isNew = previous === '' || isUndated(failure)
      const seen = isNew ? before.get(key) : undefined
      // A change between warning and critical continues a failure. The same status with a new time means that it was interrupted.
      const continues = seen && (seen.last.status !== failure.status || seen.last.since === failure.since)
      const { since, noticedMs } = continues
        ? seen
        : { since: failure.since || Math.floor(nowMs / 1_000), noticedMs: nowMs }
      if (isNew) this.#pending.set(key, { last: failure, since, noticedMs })
      const matchedMs = isTimedByMatch && previous === '' && failure.serviceId !== '' ? noticedMs : 0
      const dueMs = this.#past.latest(latestMs(since), matchedMs, earliestMs) + forMs
      return { change: changeOf({ ...failure, since }, { previous }), dueMs }
    }
    for (const failure of failing) {
      yield
      const key = failureKey(failure)
      const previous = unmatched.get(key)?.status ?? ''
      unmatched.delete(key)
      if (previous === failure.status && !isUndated(failure)) continue
      const candidate = candidateOf(failure, previous)
      if (situation.isSilenced(failure)) continue
      candidates.push(candidate)
      const owner = ownerKey(failure)
      if (failure.status === 'critical')
        firstDueMs.set(owner, Math.min(candidate.dueMs, firstDueMs.get(owner) ?? Infinity))
    }
    for (const failure of fallbacks) {
      yield
      const candidate = candidateOf(failure, unmatched.get(failureKey(failure))?.status ?? '')
      const isCovered = (firstDueMs.get(ownerKey(failure)) ?? Infinity) <= candidate.dueMs + fallbackWaitMs
      if (!isCovered && !situation.isSilenced(failure)) candidates.push(candidate)
    }
    return candidates
  }

  *#recoveries(
    absent: ReadonlyMap<string, Failure>,
    situation: PlanInput,
    forMs: number,
  ): Steps<Candidate[]> {
    const { nowMs } = situation
    const before = this.#ended
    this.#ended = new Map()
    const candidates: Candidate[] = []
    for (const [key, failure] of absent) {
      yield
      const ending = situation.endingOf(failure)
      const { noticedMs = Infinity, heldMs = 0 } = before.get(key) ?? {}
      const times = ending
        ? { noticedMs: Math.min(noticedMs, nowMs), heldMs }
        : { noticedMs: Infinity, heldMs: nowMs }
      this.#ended.set(key, times)
      if (!ending) continue
      const { reason, since, output = '' } = ending
      const endedMs = since > 0 && heldMs <= latestMs(since) ? latestMs(since) : times.noticedMs
      const change = changeOf({ ...situation.refreshed(failure), output }, { reason })
      candidates.push({ change, dueMs: this.#past.latest(endedMs, this.#restoredMs) + forMs })
    }
    return candidates
  }

  #returns(
    { returns, nowMs }: PlanInput,
    statuses: ReadonlyMap<string, Change['status']>,
    others: Readonly<Record<'candidates' | 'recoveries', readonly Candidate[]>>,
    forMs: number,
  ): Candidate[] {
    const before = this.#returned
    this.#returned = new Map(returns.map(({ row }) => [ownerKey(row), before.get(ownerKey(row)) ?? nowMs]))
    if (returns.length === 0) return []
    const failing = Map.groupBy(others.candidates, ({ change }) => ownerKey(change))
    const recovering = new Set(others.recoveries.map(({ change }) => ownerKey(change)))
    return returns.flatMap(({ row, since }) => {
      const owner = ownerKey(row)
      const dueMs = this.#past.latest(latestMs(since), this.#returned.get(owner) ?? nowMs) + forMs
      const isCovered =
        recovering.has(owner) || failing.get(owner)?.some((each) => each.dueMs <= dueMs + fallbackWaitMs)
      return isCovered
        ? []
        : [{ change: changeOf(row, { previous: statuses.get(failureKey(row)) ?? '' }), dueMs }]
    })
  }
}

/** A cause is due when all of its changes are, or when its first one has waited for `waitMs`. */
function dueGroups(candidates: readonly Candidate[], nowMs: number, waitMs: number): readonly Change[][] {
  return [...Map.groupBy(candidates, ({ change }) => causeOf(change)).values()].flatMap((all) => {
    const due = all.filter(({ dueMs }) => dueMs <= nowMs)
    const isReady = due.length === all.length || due.some(({ dueMs }) => dueMs + waitMs <= nowMs)
    return isReady ? [due.map(({ change }) => change)] : []
  })
}

/** A few services or nodes get an alert each. Many, as in a lost zone, share one, and so do services that are gone together. */
function bySubject(changes: Change[], event: Draft['event']): readonly Change[][] {
  const groups = [...Map.groupBy(changes, subjectKey).values()]
  return groups.length > causesMax || event === 'gone' ? [changes] : groups
}

/** Splits changes into as many messages as they need. */
export function inPortions<Item extends Failure>(items: readonly Item[]): readonly Item[][] {
  const portions: Item[][] = []
  let length = 0
  for (const item of items) {
    const own = JSON.stringify(item).length
    const last = portions.at(-1)
    const fits = last !== undefined && last.length < changesMax && length + own <= messageLengthMax
    if (fits) last.push(item)
    else portions.push([item])
    length = fits ? length + own : own
  }
  return portions
}
