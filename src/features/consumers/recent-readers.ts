/** Caches the readers of all services, so that open graphs do not query all agents on every update. */
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { Consumer } from './listing.ts'

export interface Collection {
  readonly consumers: readonly Consumer[]
  readonly headers: ApiReply['headers']
  readonly hasHidden: boolean
  /** The agents whose readers may be missing. Undefined if those of any agent may be. */
  readonly missing?: readonly string[] | undefined
}

const freshMs = 15_000
const retentionMs = 300_000
const msPerAgent = 200
const listsMax = 16

/** The age of readers that suffices for pages that stay open all day. It grows with the cost of querying all agents. */
export const backgroundAgeMs = (agents: number): number => Math.max(freshMs, agents * msPerAgent)

export class RecentReaders {
  readonly #clock: Clock
  /** Keyed by the ID of the permissions with which they were collected. */
  readonly #cache = new Map<
    string,
    { readonly collection: Collection; readonly atMs: number; readonly cancelTimer: Stop }
  >()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get(rights: string, ageMsMax = freshMs): Collection | undefined {
    const cached = this.#cache.get(rights)
    return cached && this.#clock.nowMs() - cached.atMs < ageMsMax ? cached.collection : undefined
  }

  /** Another entry would evict one that is still in use. */
  isFull(ageMsMax: number): boolean {
    return (
      this.#cache.size >= listsMax && [...this.#cache.keys()].every((rights) => this.get(rights, ageMsMax))
    )
  }

  set(rights: string, collection: Collection): void {
    this.#drop(rights)
    const [oldest = ''] = this.#cache.keys()
    if (this.#cache.size >= listsMax) this.#drop(oldest)
    this.#cache.set(rights, {
      collection,
      atMs: this.#clock.nowMs(),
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
