/** Replicas that live as long as they are read, within limits. */
import { Listeners } from '../base/listeners.ts'
import type { Stop } from '../base/stop.ts'
import { isOutdated, type Outcome } from './copy.ts'
import type { Follow } from './follow.ts'
import { Replica, type ReplicaQuery } from './replica.ts'

export interface CacheLimits {
  readonly countMax: number
  /** The size limit for all replies combined. */
  readonly bytesMax: number
}

interface Cached {
  readonly replica: Replica<unknown>
  readonly attempts: Listeners
  /** This replica's share of `#bytes`. */
  bytes: number
  readAtMs: number
}

/** Longer than a blocking query, because a reader that caches the value only reads again when that ends. */
const idleMsMax = 600_000
/** The idle limit for data that is polled or has never arrived, most of which is read only once. */
const polledIdleMsMax = 20_000
const inUseMs = 60_000

export class ReplicaCache {
  readonly #follow: Follow
  readonly #limits: CacheLimits
  /** The oldest first. */
  readonly #cached = new Map<string, Cached>()
  #bytes = 0

  constructor(follow: Follow, limits: CacheLimits) {
    this.#follow = follow
    this.#limits = limits
  }

  get size(): number {
    return this.#cached.size
  }

  outcomes(): readonly Outcome<unknown>[] {
    return [...this.#cached.values()].map(({ replica }) => replica.outcome)
  }

  /** Begins to follow the query, unless this key has a replica. */
  read<T>(key: string, query: () => ReplicaQuery<T>): Outcome<T> {
    const cached = this.#cached.get(key) ?? this.#start(key, query())
    cached.readAtMs = this.#follow.clock.nowMs()
    return cached.replica.outcome as Outcome<T>
  }

  /**
   * Calls `run` after each attempt, even without a change: the value ages, and the next read shows that it is still in use. Undefined if
   * the key has no replica.
   */
  watch(key: string, run: () => void): Stop | undefined {
    return this.#cached.get(key)?.attempts.add(run)
  }

  clear(): void {
    const all = [...this.#cached]
    for (const [key, cached] of all) this.#remove(key, cached)
    for (const [, { attempts }] of all) attempts.notify()
  }

  #start(key: string, query: ReplicaQuery<unknown>): Cached {
    if (this.#cached.size >= this.#limits.countMax) this.#evictLeastUseful()
    const idleMs = (): number => this.#follow.clock.nowMs() - cached.readAtMs
    // Readers choose the keys, so only a value that is in use raises a condition.
    const isReported = (outcome: Outcome<unknown>): boolean => isOutdated(outcome) && idleMs() < inUseMs
    const replica: Replica<unknown> = new Replica(this.#follow, { ...query, isReported }, () => {
      this.#resize(cached)
      if (idleMs() > idleMsMaxOf(replica)) this.#remove(key, cached)
      cached.attempts.notify()
    })
    const cached: Cached = { replica, attempts: new Listeners(), bytes: 0, readAtMs: 0 }
    this.#cached.set(key, cached)
    replica.start()
    return cached
  }

  /** While servers are unreachable, reads of random keys must not displace known values. */
  #evictLeastUseful(): void {
    const all = [...this.#cached]
    const hasNothing = ({ outcome }: Replica<unknown>): boolean =>
      outcome.is === 'unknown' && !outcome.last && outcome.error !== undefined
    const found = all.find(([, { replica }]) => hasNothing(replica)) ?? all[0]
    if (found) this.#evict(...found)
  }

  #resize(cached: Cached): void {
    this.#bytes += cached.replica.bytes - cached.bytes
    cached.bytes = cached.replica.bytes
    for (const [key, other] of this.#cached) {
      if (this.#bytes <= this.#limits.bytesMax) return
      if (other !== cached && other.bytes > 0) this.#evict(key, other)
    }
  }

  #evict(key: string, cached: Cached): void {
    const { outcome } = cached.replica
    this.#remove(key, cached)
    // Readers that are waiting for a first response would restart it and displace another replica, endlessly.
    if (outcome.is !== 'unknown' || outcome.last) cached.attempts.notify()
  }

  #remove(key: string, cached: Cached): void {
    this.#cached.delete(key)
    this.#bytes -= cached.bytes
    cached.replica.stop()
  }
}

/** A value that could not be fetched again outlasts the outage. */
function idleMsMaxOf({ outcome, isBlocking }: Replica<unknown>): number {
  if (outcome.is === 'unknown') return isOutdated(outcome) ? Infinity : polledIdleMsMax
  return isBlocking && outcome.is !== 'denied' ? idleMsMax : polledIdleMsMax
}
