import type { KeyChange } from '../changes.ts'
import type { KvRecord } from '../records.ts'

export interface Extent {
  /** Index of the latest change below the prefix. */
  readonly index: number
  /** Number of live keys. */
  readonly live: number
}

interface Counted {
  index: number
  live: number
  /** Undefined once all records were counted. */
  steps: Iterable<unknown> | undefined
}

const cachedMax = 64

/**
 * Sizes of prefixes with many keys. Counting the keys takes a pass over all of them. Afterwards each change
 * updates the numbers, so a waiting client learns immediately whether anything changed.
 */
export class LongPrefixes {
  readonly #counted = new Map<string, Counted>()

  /** Undefined until the prefix was measured. */
  get(prefix: string): Extent | undefined {
    const found = this.#counted.get(prefix)
    return found?.steps ? undefined : found
  }

  /**
   * Returns steps of one page each, shared by all concurrent callers. `pages`
   * returns the current records including tombstones.
   */
  measure(prefix: string, pages: () => Iterable<readonly KvRecord[]>): Iterable<unknown> {
    const known = this.#counted.get(prefix)
    if (known?.steps) return known.steps
    const counted: Counted = { index: 0, live: 0, steps: undefined }
    const steps = count(counted, pages())
    counted.steps = steps
    this.#makeRoom()
    this.#counted.set(prefix, counted)
    return steps
  }

  changed({ key, index, before, after }: KeyChange): void {
    for (const [prefix, counted] of this.#counted) {
      if (!key.startsWith(prefix)) continue
      counted.index = index
      counted.live += (after ? 1 : 0) - (before ? 1 : 0)
    }
  }

  /** Called when many keys were deleted at once without being counted. */
  forgetAround(deleted: string): void {
    for (const prefix of this.#counted.keys()) {
      if (prefix.startsWith(deleted) || deleted.startsWith(prefix)) this.#counted.delete(prefix)
    }
  }

  /** Evicts the oldest, but none that is being counted: its clients would start again, and displace others in turn. */
  #makeRoom(): void {
    for (const [prefix, { steps }] of this.#counted) {
      if (this.#counted.size < cachedMax) return
      if (!steps) this.#counted.delete(prefix)
    }
  }
}

function* count(counted: Counted, pages: Iterable<readonly KvRecord[]>): Generator<undefined> {
  for (const page of pages) {
    for (const { createIndex, modifyIndex } of page) {
      if (modifyIndex > counted.index) counted.index = modifyIndex
      if (createIndex !== 0) counted.live += 1
    }
    yield
  }
  counted.steps = undefined
}
