import type { KvRecord } from '../records.ts'
import { OrderedMap } from './ordered-map.ts'

/** A prefix whose keys were all deleted at `index`. */
export interface DeletedRange {
  readonly prefix: string
  /** The prefix in the sort order of the tree. */
  readonly slot: string
  readonly index: number
}

/**
 * Deletes of many keys, which would block the event loop if each key got its own tombstone. They take effect immediately. The records are
 * removed from the tree incrementally, which affects neither answers nor snapshots.
 */
export class DeletedRanges {
  /** Sorted by index, oldest first. Kept until the tombstones of that time are removed. */
  #all: readonly DeletedRange[] = []
  /** Ranges whose records may still be in the tree. Records older than the range are deleted. */
  #unswept: readonly DeletedRange[] = []
  /**
   * Slots written in unswept ranges after they were deleted. Only these can have live records there, so nobody has to
   * search for them among the deleted ones.
   */
  #rewritten = new OrderedMap<undefined>()

  get all(): readonly DeletedRange[] {
    return this.#all
  }

  get unswept(): readonly DeletedRange[] {
    return this.#unswept
  }

  /** Takes over the content of another instance. */
  branchFrom(other: DeletedRanges): void {
    this.#all = other.#all
    this.#unswept = other.#unswept
    this.#rewritten = other.#rewritten.clone()
  }

  /** `swept` means that its records have been removed already. */
  add(range: DeletedRange, { swept = false } = {}): void {
    this.#all = [...this.#all, range]
    if (!swept) this.#unswept = [...this.#unswept, range]
  }

  /** The oldest unswept range is complete. */
  finishSweep(): void {
    this.#unswept = this.#unswept.slice(1)
    if (this.#unswept.length === 0) this.#rewritten.clear()
  }

  /** Called for each record that is written. */
  wrote(slot: string): void {
    if (this.#unswept.some((range) => slot.startsWith(range.slot))) this.#rewritten.set(slot, undefined)
  }

  /** Within an unswept range, returns the slots from `low` to before `high` that may have live records. */
  rewritten(low: string, high: string): readonly string[] {
    return this.#rewritten.getRange(low, high).map(([slot]) => slot)
  }

  /** Whether deleted records may remain in the tree under this slot. */
  isUnswept(slot: string): boolean {
    return this.#unswept.some((range) => range.slot.startsWith(slot) || slot.startsWith(range.slot))
  }

  /**
   * Returns the newest index at which this slot was in a deleted range, or 0.
   * With `under`, ranges below the slot count too.
   */
  newest(slot: string, { under = false } = {}): number {
    const fits = (range: DeletedRange): boolean =>
      slot.startsWith(range.slot) || (under && range.slot.startsWith(slot))
    return this.#all.findLast(fits)?.index ?? 0
  }

  /** Returns the newest index that was discarded, or 0. */
  reap(upTo: number): number {
    const newest = this.#all.findLast(({ index }) => index <= upTo)?.index ?? 0
    this.#all = this.#all.filter(({ index }) => index > newest)
    return newest
  }
}

export function isDeleted(unswept: readonly DeletedRange[], slot: string, record: KvRecord): boolean {
  return deletedBy(unswept, slot, record) !== undefined
}

export function deletedBy(
  unswept: readonly DeletedRange[],
  slot: string,
  record: KvRecord,
): DeletedRange | undefined {
  return unswept.find((range) => record.modifyIndex < range.index && slot.startsWith(range.slot))
}
