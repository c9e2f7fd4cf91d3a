/** Keys that expire. The state has no clock: the leader measures time, and writes a log entry when a key has expired. */
import type { CommandResult, ExpireKeysCommand } from '../commands/command.ts'
import type { KvRecord } from '../records.ts'
import type { KvTable } from './kv-table.ts'
import { firstEntries, OrderedMap, sortable } from './ordered-map.ts'

/** The last write of a key that expires. No two have the same `renewedAt`. */
export type Renewal = Required<Pick<KvRecord, 'key' | 'expireMs' | 'renewedAt'>>

/** Keys in a deleted range stay here until they are swept, so servers may differ, and commands must not depend on it. */
export interface ExpiringKeysReader {
  readonly size: number
  /** Whether this write is still the last one of its key. */
  has(renewedAt: number): boolean
  /** Returns the writes after a log index, oldest first. */
  after(index: number, limit: number): readonly Renewal[]
}

/** Lists the keys that expire in the order of their last write, so that the leader finds new ones without a search. */
export class ExpiringKeys implements ExpiringKeysReader {
  readonly #byRenewal = new OrderedMap<Renewal>()

  get size(): number {
    return this.#byRenewal.size
  }

  has(renewedAt: number): boolean {
    return this.#byRenewal.has(sortable(renewedAt))
  }

  after(index: number, limit: number): readonly Renewal[] {
    const found = firstEntries(this.#byRenewal, [sortable(index + 1), '~'], limit)
    return found.map(([, renewal]) => renewal)
  }

  /** Adds or removes a record. */
  count({ key, expireMs, renewedAt }: KvRecord, sign: 1 | -1): void {
    if (expireMs === undefined || renewedAt === undefined) return
    if (sign > 0) this.#byRenewal.set(sortable(renewedAt), { key, expireMs, renewedAt })
    else this.#byRenewal.delete(sortable(renewedAt))
  }
}

export function expireKeys(kv: KvTable, { keys }: ExpireKeysCommand, index: number): CommandResult {
  for (const [key, renewedAt] of keys) {
    if (kv.get(key).value?.renewedAt !== renewedAt) continue
    kv.delete({ type: 'kv-delete', key, recurse: false, cas: undefined }, index)
  }
  return { done: true }
}

/** An expiry would take the lock from a holder that is still alive. */
export function refuseLocked(key: string): CommandResult {
  return {
    refused: `key ${JSON.stringify(key)} is locked, so it cannot expire; release it first, or write it without expire`,
  }
}
