/** Splits long-running work into steps, so that it does not delay heartbeats and short requests. */
import { performance } from 'node:perf_hooks'
import { setImmediate } from 'node:timers'
import type { Clock } from './clock.ts'
import { processLocal } from './process-local.ts'

/** Work that may be paused wherever it yields. No step should take more than a millisecond. */
export type Steps<T = unknown> = Iterable<unknown, T>

export type Turns = Pick<Clock, 'nowMs' | 'soon'>

/** How long work may block the event loop. */
const sliceMs = 2
/** Larger jobs also wait before their first slice, so that many long requests delay others no more than a single one would. */
const shortItemsMax = 1_000

const waiting = processLocal<(() => void)[]>(() => [])

/** All requests share one queue, and only one of them resumes per event loop turn. */
const sharedTurns: Turns = {
  nowMs: () => performance.now(),
  soon(run) {
    if (waiting.push(run) === 1) setImmediate(continueOne)
  },
}

function continueOne(): void {
  waiting.shift()?.()
  if (waiting.length > 0) setImmediate(continueOne)
}

export const hasPausedWork = (): boolean => waiting.length > 0

/** The time that a job has left in this event loop turn. Loops that also await other things use this class directly. */
export class TimeSlice {
  readonly #turns: Turns
  readonly #shareOfWait: number
  #endMs: number

  /** `shareOfWait` lengthens the slice after a long wait, for work that must finish even under full load. */
  constructor(turns = sharedTurns, shareOfWait = 0) {
    this.#turns = turns
    this.#shareOfWait = shareOfWait
    this.#endMs = turns.nowMs() + sliceMs
  }

  get isUsedUp(): boolean {
    return this.#turns.nowMs() >= this.#endMs
  }

  /** Resolves in a later turn of the event loop, with a fresh slice. */
  async renew(): Promise<void> {
    const pausedMs = this.#turns.nowMs()
    await new Promise<void>((resolve) => this.#turns.soon(resolve))
    const nowMs = this.#turns.nowMs()
    this.#endMs = nowMs + Math.max(sliceMs, (nowMs - pausedMs) * this.#shareOfWait)
  }
}

/**
 * Lets any number of waiters continue in order, as many in each turn as fit into a time slice. Together they take one place
 * in the shared turns, so a flood of them does not starve other long work.
 */
export class TurnQueue {
  readonly #slice: TimeSlice
  #last: Promise<void> = Promise.resolve()

  constructor(shareOfWait = 0.5) {
    this.#slice = new TimeSlice(sharedTurns, shareOfWait)
  }

  /** The work that directly follows the wait is charged to the slice. */
  wait(): Promise<void> {
    return (this.#last = this.#last.then(() => (this.#slice.isUsedUp ? this.#slice.renew() : undefined)))
  }
}

const jobsMax = 3

/**
 * For work that takes memory in proportion to the state while it runs. Each owner runs one job at a time, and owners take turns, so an
 * owner with many jobs does not block the others. A job must not wait for another job of the same queue.
 */
export function fairSemaphore(): <T>(owner: string, job: () => Promise<T>) => Promise<T> {
  const lastOf = processLocal(() => new Map<string, Promise<void>>())
  const jobs = processLocal(() => ({ running: 0, ready: [] as (() => void)[] }))
  const run = async <T>(job: () => Promise<T>): Promise<T> => {
    if (jobs.running < jobsMax) jobs.running++
    else await new Promise<void>((resolve) => jobs.ready.push(resolve))
    try {
      return await job()
    } finally {
      const next = jobs.ready.shift()
      if (next) next()
      else jobs.running--
    }
  }
  return (owner, job) => {
    const result = lastOf.get(owner)?.then(() => run(job)) ?? run(job)
    const forget = (): void => {
      if (lastOf.get(owner) === last) lastOf.delete(owner)
    }
    const last = result.then(forget, forget)
    lastOf.set(owner, last)
    return result
  }
}

export const isShort = (items: number): boolean => items <= shortItemsMax

/**
 * Takes all steps, and pauses whenever its time is used up. Returns a promise only if it has paused. Work whose number of
 * `items` is large or unknown pauses after its first step.
 */
export function runSteps<T>(steps: Steps<T>, items = Infinity): T | Promise<T> {
  const rest = steps[Symbol.iterator]()
  const slice = new TimeSlice()
  const last = isShort(items) ? advance(rest, slice) : rest.next()
  return last.done ? last.value : finish(rest, slice)
}

async function finish<T>(rest: Iterator<unknown, T>, slice: TimeSlice): Promise<T> {
  for (;;) {
    await slice.renew()
    const last = advance(rest, slice)
    if (last.done) return last.value
  }
}

function advance<T>(rest: Iterator<unknown, T>, slice: TimeSlice): IteratorResult<unknown, T> {
  let last = rest.next()
  while (!last.done && !slice.isUsedUp) last = rest.next()
  return last
}

/** Calls `visit` for each item, as one step each. */
export function forEachInSteps<Item>(
  items: readonly Item[],
  visit: (item: Item) => void,
): void | Promise<void> {
  const steps = function* (): Steps<void> {
    for (let at = 0; at < items.length; at++) {
      if (at > 0) yield
      visit(items[at] as Item)
    }
  }
  return runSteps(steps(), items.length)
}

/** Returns the same list if every item is kept. */
export function filterInSteps<Item>(
  items: readonly Item[],
  isKept: (item: Item) => boolean,
): readonly Item[] | Promise<readonly Item[]> {
  const kept: Item[] = []
  const result = (): readonly Item[] => (kept.length === items.length ? items : kept)
  const paused = forEachInSteps(items, (item) => isKept(item) && kept.push(item))
  return paused ? paused.then(result) : result()
}
