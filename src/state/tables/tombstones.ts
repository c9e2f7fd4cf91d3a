import { tombstoneBytes } from '../usage/footprint.ts'

/**
 * The index of answers from an empty state. With 0, clients would repeat their requests without waiting. No
 * write ever has index 1, because the first log entry belongs to Raft.
 */
export const emptyIndex = 1

export interface Tombstone {
  readonly name: string
  readonly index: number
}

export interface ReapLimits {
  readonly upTo: number
  readonly atMost: number
}

/**
 * Records when things were deleted, so that results about absent names have an index too. Once a tombstone is removed, its name looks as
 * if it had never existed. Both cases get the newest index removed so far, so no index ever decreases.
 */
export class Tombstones {
  /** Sorted by index, oldest first. */
  #tombstones: Tombstone[] = []
  #reaped = emptyIndex
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  /** The index of answers about absent names without a tombstone. */
  get reaped(): number {
    return this.#reaped
  }

  /** Oldest first. */
  copy(): readonly Tombstone[] {
    return this.#tombstones.slice()
  }

  /** For an empty instance. The tombstones follow with `add`. */
  restoreReaped(index: number): void {
    this.#reaped = index
  }

  has(upTo: number): boolean {
    const oldest = this.#tombstones[0]
    return oldest !== undefined && oldest.index <= upTo
  }

  /** Returns the index up to which tombstones must be removed so that at most `max` remain, or 0. */
  surplus(max: number): number {
    return this.#tombstones.at(-1 - max)?.index ?? 0
  }

  add(name: string, index: number): void {
    this.#tombstones.push({ name, index })
    this.#bytes += tombstoneBytes(name)
  }

  /** Removes the newest tombstone with this name. */
  remove(name: string): void {
    const at = this.#tombstones.findLastIndex((grave) => grave.name === name)
    for (const removed of this.#tombstones.splice(at, 1)) this.#bytes -= tombstoneBytes(removed.name)
  }

  /** Other deletions up to this index were forgotten as well. */
  raise(index: number): void {
    this.#reaped = Math.max(this.#reaped, index)
  }

  /** Removes the oldest first. `forget` returns false if the name was added again after that index. */
  reap({ upTo, atMost }: ReapLimits, forget: (name: string, index: number) => boolean): void {
    let count = 0
    while (count < atMost && (this.#tombstones[count]?.index ?? Infinity) <= upTo) count += 1
    for (const { name, index } of this.#tombstones.splice(0, count)) {
      this.#bytes -= tombstoneBytes(name)
      if (forget(name, index)) this.raise(index)
    }
  }
}
