/** Caches the readers of all services briefly, so that open graphs do not query all agents on every update. */
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { Consumer } from './listing.ts'

export interface Collection {
  readonly consumers: readonly Consumer[]
  readonly headers: ApiReply['headers']
  readonly hasHidden: boolean
}

const retentionMs = 15_000
const listsMax = 16

export class RecentReaders {
  readonly #clock: Clock
  /** Keyed by the ID of the permissions with which they were collected. */
  readonly #cache = new Map<string, { readonly collection: Collection; readonly cancelTimer: Stop }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get(rights: string): Collection | undefined {
    return this.#cache.get(rights)?.collection
  }

  set(rights: string, collection: Collection): void {
    this.#drop(rights)
    const [oldest = ''] = this.#cache.keys()
    if (this.#cache.size >= listsMax) this.#drop(oldest)
    this.#cache.set(rights, {
      collection,
      cancelTimer: this.#clock.after(retentionMs, () => this.#drop(rights)),
    })
  }

  clear(): void {
    for (const rights of this.#cache.keys()) this.#drop(rights)
  }

  #drop(rights: string): void {
    this.#cache.get(rights)?.cancelTimer()
    this.#cache.delete(rights)
  }
}
