/** Compares what fails with what a watch has announced, and decides which messages are due. Pure. */
import type { Steps } from '../../base/steps.ts'
import { causeOf, changeOf, failureKey, type Change, type Failure, type Message } from './records.ts'
import type { HealthWatch } from './settings.ts'

export type Draft = Pick<Message, 'event' | 'changes'>

export interface Ending {
  readonly reason: Change['reason']
  /** In seconds since 1970, or 0 if the history does not tell. */
  readonly since: number
}

export interface Situation {
  /** By the wall clock. */
  readonly nowMs: number
  readonly failing: readonly Failure[]
  readonly announced: readonly Failure[]
  endingOf(failure: Failure): Ending
  isSilenced(failure: Failure): boolean
}

interface Candidate {
  readonly change: Change
  readonly dueMs: number
}

/** How long a due change waits for others with the same cause. Checks usually run every 10 s. */
const groupWaitMsMax = 10_000
/** More causes than this at one time share a message. */
const causesMax = 5
export const changesMax = 1_000
/** In characters, for all changes of a message. */
const messageLengthMax = 1_000_000

/** The history rounds times down to seconds, and no message may come early. */
const latestMs = (seconds: number): number => (seconds + 1) * 1_000

type Timing = Pick<HealthWatch, 'forMs' | 'recoveryForMs'>

/** It only remembers when it first saw a change. A new leader that lacks this sends a message later, never wrongly. */
export class Planner {
  /** For each unannounced failure: its last state, and since when it has not passed. */
  #pending = new Map<string, { readonly last: Failure; readonly since: number }>()
  /** For each announced failure that has ended: when the planner noticed that. */
  #endedMs = new Map<string, number>();

  /** Failures come first, so that a receiver never sees a gap between two problems. */
  public *plan(situation: Situation, { forMs, recoveryForMs }: Timing): Steps<readonly Draft[]> {
    const unmatched = new Map<string, Failure>()
    for (const each of situation.announced) yield unmatched.set(failureKey(each), each)
    const failures = yield* this.#failures(situation.failing, unmatched, forMs)
    const recoveries = yield* this.#recoveries(unmatched, situation, recoveryForMs)
    const drafts = (event: Draft['event'], candidates: readonly Candidate[], holdMs: number): Draft[] =>
      dueGroups(candidates, situation.nowMs, Math.min(holdMs, groupWaitMsMax))
        .flatMap(inPortions)
        .map((changes) => ({ event, changes }))
    return [
      ...drafts(
        'failure',
        failures.filter(({ change }) => !situation.isSilenced(change)),
        forMs,
      ),
      ...drafts('recovery', recoveries, recoveryForMs),
    ]
  }

  /** Removes from `unmatched` what still fails. */
  *#failures(
    failing: readonly Failure[],
    unmatched: Map<string, Failure>,
    forMs: number,
  ): Steps<Candidate[]> {
    const before = this.#pending
    this.#pending = new Map()
    const candidates: Candidate[] = []
    for (const failure of failing) {
      yield
      const key = failureKey(failure)
      const previous = unmatched.get(key)?.status ?? ''
      unmatched.delete(key)
      if (previous === failure.status) continue
      const seen = previous === '' ? before.get(key) : undefined
      // A change between warning and critical continues a failure. The same status with a new time has been interrupted.
      const continues = seen && (seen.last.status !== failure.status || seen.last.since === failure.since)
      const since = continues ? seen.since : failure.since
      if (previous === '') this.#pending.set(key, { last: failure, since })
      candidates.push({
        change: changeOf({ ...failure, since }, { previous }),
        dueMs: latestMs(since) + forMs,
      })
    }
    return candidates
  }

  *#recoveries(ended: ReadonlyMap<string, Failure>, situation: Situation, forMs: number): Steps<Candidate[]> {
    const before = this.#endedMs
    this.#endedMs = new Map()
    const candidates: Candidate[] = []
    for (const [key, failure] of ended) {
      yield
      const { reason, since } = situation.endingOf(failure)
      const noticedMs = before.get(key) ?? situation.nowMs
      this.#endedMs.set(key, noticedMs)
      const dueMs = (since > 0 ? latestMs(since) : noticedMs) + forMs
      candidates.push({ change: changeOf({ ...failure, output: '' }, { reason }), dueMs })
    }
    return candidates
  }
}

/** A cause is due when all of its changes are, or when its first one has waited for `waitMs`. */
function dueGroups(candidates: readonly Candidate[], nowMs: number, waitMs: number): readonly Change[][] {
  const groups = [...Map.groupBy(candidates, ({ change }) => causeOf(change)).values()].flatMap((all) => {
    const due = all.filter(({ dueMs }) => dueMs <= nowMs)
    const isReady = due.length === all.length || due.some(({ dueMs }) => dueMs + waitMs <= nowMs)
    return isReady ? [due.map(({ change }) => change)] : []
  })
  return groups.length > causesMax ? [groups.flat()] : groups
}

/** Splits changes into as many messages as they need. */
export function inPortions<Item extends Failure>(items: readonly Item[]): readonly Item[][] {
  const portions: Item[][] = []
  let length = 0
  for (const item of items) {
    const { node, serviceId, serviceName, checkId, checkName, output } = item
    const own = [node, serviceId, serviceName, checkId, checkName, output].reduce(
      (sum, each) => sum + each.length,
      0,
    )
    const last = portions.at(-1)
    const fits = last !== undefined && last.length < changesMax && length + own <= messageLengthMax
    if (fits) last.push(item)
    else portions.push([item])
    length = fits ? length + own : own
  }
  return portions
}
