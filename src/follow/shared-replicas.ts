/** Replicas that live as long as they have subscribers. Identical queries are sent, decoded and held once. */
import type { Logger } from '../base/logger.ts'
import type { Stop } from '../base/stop.ts'
import type { Follow } from './follow.ts'
import { Replica, type ReplicaQuery } from './replica.ts'

export interface SharedQuery<T> extends ReplicaQuery<T> {
  /** Each subscriber reads its first response itself, so that a token that was just revoked gets nothing. */
  readonly checksToken?: boolean
}

export interface Subscription<T> {
  readonly replica: Pick<Replica<T>, 'outcome' | 'isOverdue'>
  readonly stop: Stop
}

interface Shared {
  readonly replica: Replica<unknown>
  readonly subscribers: Set<() => void>
}

const loggedMax = 100

export class SharedReplicas {
  readonly #follow: Follow
  readonly #log: Logger
  readonly #shared = new Map<string, Shared>()
  readonly #failing = new Set<Replica<unknown>>()
  /** An outage is logged once for each error, and not for each replica. */
  readonly #logged = new Set<string>()

  constructor(follow: Follow, log: Logger) {
    this.#follow = follow
    this.#log = log
  }

  /** `onChange` never runs before this returns. */
  subscribe<T>(query: SharedQuery<T>, onChange: () => void): Subscription<T> {
    const key = JSON.stringify([query.token?.(), query.target, query.variant])
    const shared = (query.checksToken ? undefined : this.#shared.get(key)) ?? this.#start(query)
    if (!query.checksToken) this.#shared.set(key, shared)
    const subscriber = (): void => onChange()
    shared.subscribers.add(subscriber)
    const stop = (): void => {
      if (!shared.subscribers.delete(subscriber) || shared.subscribers.size > 0) return
      if (this.#shared.get(key) === shared) this.#shared.delete(key)
      shared.replica.stop()
      this.#forgetFailure(shared.replica)
    }
    return { replica: shared.replica as Replica<T>, stop }
  }

  #start(query: ReplicaQuery<unknown>): Shared {
    const subscribers = new Set<() => void>()
    const replica: Replica<unknown> = new Replica(this.#follow, query, (hasChanged) => {
      this.#logOutcome(replica, hasChanged)
      if (hasChanged) for (const run of subscribers) run()
    })
    replica.start()
    return { replica, subscribers }
  }

  #logOutcome(replica: Replica<unknown>, hasChanged: boolean): void {
    const { outcome, query } = replica
    const { subject } = query
    if (outcome.is === 'absent' && hasChanged) this.#log.warn('remote data does not exist', { subject })
    if (outcome.is !== 'unknown') {
      if (this.#forgetFailure(replica)) this.#log.info('remote data can be read again', { subject })
      return
    }
    const error = outcome.error?.message ?? 'no answer'
    this.#failing.add(replica)
    if (this.#logged.has(error) || this.#logged.size >= loggedMax) return
    this.#logged.add(error)
    this.#log.warn('cannot read remote data; still using the last response', { subject, error })
  }

  /** Returns true if it was the last replica that failed. */
  #forgetFailure(replica: Replica<unknown>): boolean {
    const wasLast = this.#failing.delete(replica) && this.#failing.size === 0
    if (wasLast) this.#logged.clear()
    return wasLast
  }
}
