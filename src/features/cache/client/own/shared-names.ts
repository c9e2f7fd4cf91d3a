/**
 * Follows which names of the namespace are shared. Without servers, DNS answers an uncached name with the agent's own
 * instances. If the name is shared, those are hidden, and would send dev's callers to the wrong environment.
 */
import { onlySharedNames } from '../../protocol.ts'
import type { Cache, EntryRef } from '../cache.ts'

export class SharedNames {
  readonly #cache: Cache
  #held: EntryRef | undefined

  constructor(cache: Cache) {
    this.#cache = cache
  }

  /** Call this periodically, because the token may change. */
  follow(secret: string): void {
    if (this.#held) this.#held.entry.isPinned = false
    this.#held = this.#cache.use(secret, `services:${onlySharedNames}`, 'pinned')
    if (this.#held) this.#held.entry.isInternal = true
  }

  /** False also while that is unknown. `name` is case-folded. */
  isLocal(name: string): boolean {
    if (!this.#held?.view.isLoaded(this.#held.entry)) return false
    const marks = this.#held.entry.content?.marks
    return marks !== undefined && !marks.refused && !marks.sharedNames?.includes(name)
  }
}
