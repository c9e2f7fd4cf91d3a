/** All feeds of a server. Keeps them current, and notifies their followers of changes. */
import type { Clock } from '../../../base/clock.ts'
import { failure } from '../../../base/failure.ts'
import type { Stop } from '../../../base/stop.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { Subject } from '../protocol.ts'
import { Feed } from './feed.ts'
import type { Source } from './sources.ts'

const subscriptionsMax = 1_000_000
const feedsMax = 100_000
/** A host that opens its stream again finds the feed with its recent changes. */
const lingerMs = 10_000
/** Writes within this time are combined into one change. */
const spacingMs = 10

export interface Subscription {
  readonly feed: Feed
  /** Resolves when the feed is as new as the state was at the time of subscribing. Rejects if it cannot get there. */
  readonly ready: Promise<void> | undefined
  readonly cancel: Stop
}

/** `error` is set if the feed has failed and ended. */
type Follower = (error?: unknown) => void

interface Refresh extends PromiseWithResolvers<void> {
  /** The feed includes every write up to this position without the refresh. */
  readonly position: number
}

interface Shared {
  readonly key: string
  readonly feed: Feed
  readonly followers: Set<Follower>
  unwatch: Stop
  /** The refresh that has not read the state yet, and the one that has. */
  next: Refresh | undefined
  running: Refresh | undefined
  refreshedAtMs: number
  leftAtMs: number
}

export class Feeds {
  subscriptions = 0
  readonly #state: StateReader
  readonly #clock: Clock
  readonly #all = new Map<string, Shared>()
  /** The refreshes that followers are waiting for, oldest first. */
  readonly #refreshes = new Set<Refresh>()

  constructor(state: StateReader, clock: Clock) {
    this.#state = state
    this.#clock = clock
  }

  get size(): number {
    return this.#all.size
  }

  /** Followers have been notified of every write up to this position of the log. */
  get position(): number {
    const [oldest] = this.#refreshes
    return oldest?.position ?? this.#settled()
  }

  /** Throws `api.busy` if the server has too many feeds or subscriptions. */
  subscribe(
    subject: Subject,
    source: Source,
    rights: Authorizer | undefined,
    follower: Follower,
  ): Subscription {
    // Tokens that see the same rows share a feed, whatever else they may do.
    const viewer = rights && !source.isOpenTo(rights) ? rights : undefined
    const key = `${viewer ? source.audienceOf(viewer) : ''}\0${subject}`
    if (this.subscriptions >= subscriptionsMax || (this.size >= feedsMax && !this.#all.has(key))) {
      const reason = `caches already follow ${this.subscriptions} subjects on this server, ${this.size} of them distinct`
      throw failure('api.busy', { reason })
    }
    const shared = this.#all.get(key) ?? this.#open(key, new Feed(subject, source, viewer))
    shared.followers.add(follower)
    this.subscriptions++
    const ready = (shared.next ?? shared.running)?.promise
    return { feed: shared.feed, ready, cancel: () => this.#leave(shared, follower) }
  }

  /** Call this about once a second. */
  sweep(): void {
    const nowMs = this.#clock.nowMs()
    for (const shared of this.#all.values()) {
      const { feed, followers, leftAtMs } = shared
      feed.trim()
      if (followers.size === 0 && nowMs - leftAtMs > lingerMs) this.#close(shared)
      // The index of a prefix without keys grows with every write of any key.
      else if (feed.isEmpty && feed.source.isPolled?.()) this.#touch(shared)
    }
  }

  #settled(): number {
    return this.#state.settled - this.#state.indexOffset
  }

  #open(key: string, feed: Feed): Shared {
    const times = { refreshedAtMs: Number.NEGATIVE_INFINITY, leftAtMs: 0 }
    const idle = { next: undefined, running: undefined, unwatch: () => {} }
    const shared: Shared = { key, feed, followers: new Set(), ...idle, ...times }
    this.#all.set(key, shared)
    this.#touch(shared)
    return shared
  }

  #leave(shared: Shared, follower: Follower): void {
    if (!shared.followers.delete(follower)) return
    this.subscriptions--
    shared.leftAtMs = this.#clock.nowMs()
    // Names that do not exist may be countless, and cost nothing to read again.
    if (shared.followers.size === 0 && shared.feed.isEmpty) this.#close(shared)
  }

  #close(shared: Shared): void {
    shared.unwatch()
    if (this.#isOpen(shared)) this.#all.delete(shared.key)
  }

  #isOpen(shared: Shared): boolean {
    return this.#all.get(shared.key) === shared
  }

  #touch(shared: Shared): void {
    if (shared.next) return
    shared.next = { ...Promise.withResolvers<void>(), position: this.#settled() }
    // Followers are notified of a failure in any case.
    shared.next.promise.catch(() => {})
    if (shared.feed.version !== undefined || shared.running) this.#refreshes.add(shared.next)
    if (!shared.running) this.#schedule(shared)
  }

  #schedule(shared: Shared): void {
    const waitMs = shared.refreshedAtMs + spacingMs - this.#clock.nowMs()
    const run = (): void => void this.#refresh(shared)
    if (waitMs > 0) this.#clock.after(waitMs, run)
    else this.#clock.soon(run)
  }

  async #refresh(shared: Shared): Promise<void> {
    const { feed, followers } = shared
    const refresh = (shared.running = shared.next as Refresh)
    const watchAgain = (): void => {
      shared.next = undefined
      shared.unwatch()
      if (!this.#isOpen(shared)) return
      shared.unwatch = this.#state.watch(feed.source.topics(), () => this.#touch(shared))
    }
    try {
      if (await feed.refresh(this.#state, watchAgain)) for (const notify of followers) notify()
      refresh.resolve()
    } catch (error) {
      this.#close(shared)
      for (const notify of followers) notify(error)
      refresh.reject(error)
      if (shared.next === refresh) shared.next = undefined
    }
    this.#refreshes.delete(refresh)
    shared.running = undefined
    shared.refreshedAtMs = this.#clock.nowMs()
    if (shared.next) this.#schedule(shared)
  }
}
