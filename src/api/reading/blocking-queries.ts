/** Blocking queries: requests that wait until the answer is newer than the one the client has. */
import type { Consistency, Registry } from '../../ports/registry.ts'
import type { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import { failure } from '../../base/failure.ts'
import type { Query, StateReader, Topic } from '../../state/reader.ts'
import { BatchedWakes } from './batched-wakes.ts'
import { runSteps } from '../../base/steps.ts'

interface BlockingQueryParts {
  readonly state: Pick<StateReader, 'watch' | 'restores' | 'settled'>
  /** Absent where all queries are stale, and their callers watch the age. */
  readonly onOutdated?: Registry['onOutdated']
  readonly clock: Clock
  readonly random: Random
}

interface WaitOptions {
  readonly mode: Consistency
  readonly waitMs: number
  readonly cancellation: Cancellation
}

interface NewerOptions extends WaitOptions {
  readonly index: number
  /** In `stale` mode, called whenever the state is found to be outdated. Returning true ends the wait. */
  readonly isTooOld?: () => boolean
  /** Called every `aheadMsMax`. Returning true ends the wait. */
  readonly isIndexUnreachable?: (() => boolean) | undefined
  /** Adds the whole sixteenth, for a query that ends itself at a time of its choice. */
  readonly waitsLongest?: boolean
}

/**
 * Maximum wait time for clients with an index higher than the current one, because a snapshot was restored or the
 * cluster was replaced. Returning immediately would not work, because some clients never accept a lower index.
 */
export const aheadMsMax = 5_000

/** Whether the state has every write from before such a wait. Otherwise its lower index may only mean that it is lagging. */
export const hasCaughtUp = ({ knownLeader, lastContactMs }: ReturnType<Registry['contact']>): boolean =>
  knownLeader && lastContactMs < aheadMsMax

/** Number released in one turn of the event loop. Each then writes to its socket, which takes about 20 µs. */
const releasedAtOnce = 64

/** Each takes about 20 KB including its connection. */
export const defaultWaitingMax = 50_000

export class BlockingQueries {
  /** Number of waiting queries. */
  waiting = 0
  /** How often a change woke a query, whether or not its answer had changed. */
  woken = 0
  readonly #parts: BlockingQueryParts
  readonly #waitingMax: number
  readonly #batches: BatchedWakes
  /** The queries that were woken but not yet processed. */
  #woken: (() => void)[] = []

  constructor(parts: BlockingQueryParts, waitingMax = defaultWaitingMax) {
    this.#parts = parts
    this.#batches = new BatchedWakes(parts.clock)
    this.#waitingMax = waitingMax
  }

  /**
   * Resolves when the answer's index is above `index`, when a snapshot replaced the state, when the time is up, or when
   * the request is cancelled. Up to a sixteenth is added to the time, so that queries that started together do not end
   * together. Rejects with `api.busy` if too many are waiting, and with `raft.no-leader` if no changes can arrive.
   */
  untilNewer(
    query: Query<unknown>,
    { index, mode, waitMs, cancellation, isTooOld, isIndexUnreachable, waitsLongest }: NewerOptions,
  ): Promise<void> {
    const { state, clock, random, onOutdated } = this.#parts
    const { restores } = state
    if (this.waiting >= this.#waitingMax) {
      const reason = `${this.#waitingMax} blocking queries are already waiting on this server`
      return Promise.reject(failure('api.busy', { reason }))
    }
    this.waiting++
    return new Promise((resolve, reject) => {
      let ended = false
      const look = (): void => {
        if (ended) return
        unwatch()
        const steps = query.prepare?.()
        if (steps) return void Promise.resolve(runSteps(steps)).then(look)
        this.woken++
        if (query.run().index > index || state.restores !== restores) end()
        else unwatch = this.#watch(query, wake)
      }
      const wake = (): void => this.#later(look)
      const end = (): void => {
        if (ended) return
        ended = true
        this.waiting--
        unwatch()
        cancelTimer()
        cancelIndexCheck?.()
        forget()
        forgetAge?.()
        resolve()
      }
      const outdated = (): void => {
        if (mode !== 'stale') reject(failure('raft.no-leader'))
        if (mode !== 'stale' || isTooOld?.()) end()
      }
      const checkIndex = (): void => {
        if (isIndexUnreachable?.()) this.#later(end)
        else cancelIndexCheck = clock.after(aheadMsMax, checkIndex)
      }
      let cancelIndexCheck = isIndexUnreachable && clock.after(aheadMsMax, checkIndex)
      let unwatch = this.#watch(query, wake)
      // The jitter is quantized, because Node.js keeps timers of equal duration in one list.
      const jitter = (waitsLongest ? 16 : random.below(17)) / 256
      const cancelTimer = clock.after(waitMs * (1 + jitter), () => this.#later(end))
      const forget = cancellation.onCancel(() => this.#later(end))
      const forgetAge = onOutdated?.(() => this.#later(outdated))
    })
  }

  #watch({ topics, busyTopics }: Query<unknown>, wake: () => void): () => void {
    const { state } = this.#parts
    const unwatch = state.watch(topics, wake)
    if (!busyTopics) return unwatch
    const unwatchBusy = state.watch(busyTopics, () => this.#batches.add(wake))
    return () => {
      unwatch()
      unwatchBusy()
      this.#batches.remove(wake)
    }
  }

  /**
   * Resolves when one of the topics changed, when the time is up, or when the request is cancelled. `settled`: the
   * topics had not changed up to this index. Rejects with `raft.no-leader` like `untilNewer`.
   */
  untilTouched(
    topics: readonly Topic[],
    { mode, waitMs, cancellation }: WaitOptions,
  ): Promise<{ readonly settled: number; readonly touched: boolean }> {
    const { state, clock, random, onOutdated } = this.#parts
    return new Promise((resolve, reject) => {
      const end = (touched: boolean, error?: Error): void => {
        unwatch()
        cancelTimer()
        forget()
        forgetAge?.()
        const { settled } = state
        this.#later(() => (error ? reject(error) : resolve({ settled, touched })))
      }
      const unwatch = state.watch(topics, () => end(true))
      const cancelTimer = clock.after(waitMs * (1 + random.below(17) / 256), () => end(false))
      const forget = cancellation.onCancel(() => clock.soon(() => end(false)))
      const forgetAge =
        mode === 'stale' ? undefined : onOutdated?.(() => end(false, failure('raft.no-leader')))
    })
  }

  /** Thousands may wake simultaneously. Processing them in batches leaves time for heartbeats. */
  #later(run: () => void): void {
    this.#woken.push(run)
    if (this.#woken.length === 1) this.#parts.clock.soon(this.#release)
  }

  readonly #release = (): void => {
    const released = this.#woken.splice(0, releasedAtOnce)
    for (const run of released) run()
    if (this.#woken.length > 0) this.#parts.clock.soon(this.#release)
  }
}
