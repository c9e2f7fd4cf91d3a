import { ownBytes } from '../../base/own-bytes.ts'
import type { CommandResult, KvDeleteCommand, KvLockCommand, KvWrite } from '../commands/command.ts'
import type { KeyTree } from '../commands/operations.ts'
import { KeyVersions, type ChangeRow } from './key-versions.ts'
import { deletedBy, DeletedRanges, isDeleted, type DeletedRange } from './deleted-ranges.ts'
import type { KeyChange } from '../changes.ts'
import type { History } from '../history.ts'
import { namePages, pageSize, recordPages, shownNames, type Cut, type KeyView } from '../key-pages.ts'
import { LongPrefixes } from './long-prefixes.ts'
import { byteOrdered, endOfPrefix, OrderedMap } from './ordered-map.ts'
import type { Answer, Pages } from '../reader.ts'
import type { KvRecord, SessionRecord, Stamped } from '../records.ts'
import type { StateHash } from '../state-hash.ts'
import { ExpiringKeys, refuseLocked } from './expiring-keys.ts'
import { isSameRecord, lockSlot, nothing } from './kv-records.ts'
import { Tombstones, type ReapLimits } from './tombstones.ts'
import { keyBytes } from '../usage/footprint.ts'
import type { Watchers } from '../watchers.ts'

/** Number of cached lists between two writes. They contain references, not copies of values. */
const cachedListsMax = 64
/**
 * Deletes of more keys than this are stored as a range. This must never change, because it affects indexes.
 */
const individualDeletesMax = 2_048
/** Number of records visited per log entry while there are deleted ranges to sweep. */
const sweptAtOnce = 1_024
const done: CommandResult = { done: true }
const missed: CommandResult = { done: false }

export class KvTable {
  /** Tombstones by key. */
  readonly tombstones = new Tombstones()
  readonly ranges = new DeletedRanges()
  readonly versions = new KeyVersions()
  readonly expiring = new ExpiringKeys()
  /** Live keys, and tombstones of deleted ones as records with `createIndex` 0. */
  #records = new OrderedMap<KvRecord>()
  /** Number of live keys. */
  #size = 0
  #bytes = 0
  /**
   * Locked keys by `lockSlot`. Keys in deleted ranges stay here until they are swept, so the record decides.
   */
  #locks = new OrderedMap<string>()
  /** Position of the sweep in the oldest unswept range. */
  #sweptTo = ''
  #changedAt = 0
  readonly #long = new LongPrefixes()
  /** Cached short lists. */
  readonly #lists = new Map<string, Answer<readonly unknown[]>>()
  readonly #watchers: Watchers
  readonly #hash: StateHash
  readonly #history: History<KeyChange>

  constructor(watchers: Watchers, hash: StateHash, history: History<KeyChange>) {
    this.#watchers = watchers
    this.#hash = hash
    this.#history = history
  }

  get size(): number {
    return this.#size
  }

  /** Memory of the live keys, and of deleted ranges until they are swept. */
  get bytes(): number {
    return this.#bytes
  }

  /** Takes over the keys and locks of another table at no cost. Later changes are independent. */
  branchFrom(other: KvTable): void {
    this.#records = other.#records.clone()
    this.#size = other.#size
    this.#bytes = other.#bytes
    this.#locks = other.#locks.clone()
    this.ranges.branchFrom(other.ranges)
  }

  /** All current records including tombstones, unaffected by later writes. */
  copy(): Iterable<KvRecord> {
    const records = this.#records.clone()
    const { unswept } = this.ranges
    const there = function* (): Generator<KvRecord> {
      for (const [slot, record] of records.entries()) if (!isDeleted(unswept, slot, record)) yield record
    }
    return { [Symbol.iterator]: unswept.length > 0 ? there : () => records.values() }
  }

  /**
   * Index of the latest write or delete of any key. A restored table has the same one,
   * because records and tombstones contain it.
   */
  get changedAt(): number {
    return Math.max(this.#changedAt, this.tombstones.reaped)
  }

  /** For an empty table, in any order. A record that is the same in the `present` table is shared with it. */
  restore(record: KvRecord, present: KvTable): void {
    this.#changedAt = Math.max(this.#changedAt, record.modifyIndex)
    const known = present.#records.get(byteOrdered(record.key))
    const isKnown = known !== undefined && isSameRecord(known, record)
    const kept = isKnown ? known : { ...record, value: record.value && ownBytes(record.value) }
    this.#put(byteOrdered(kept.key), kept)
    if (record.session !== undefined) this.#locks.set(lockSlot(record.session, record.key), record.key)
  }

  /** For an empty table, oldest first. */
  restoreRange(prefix: string, index: number): void {
    this.#changedAt = Math.max(this.#changedAt, index)
    this.ranges.add({ prefix, slot: byteOrdered(prefix), index }, { swept: true })
  }

  /** After the keys, whose values are shared with their current versions. */
  restoreVersion(row: ChangeRow): void {
    const { key, before, after } = row
    const current = this.#live(byteOrdered(key))?.value
    const own = <Side extends ChangeRow['before']>(side: Side): Side => {
      if (typeof side !== 'object' || !side.value) return side
      return { ...side, value: current?.equals(side.value) ? current : ownBytes(side.value) }
    }
    this.versions.restore({ ...row, before: own(before), after: own(after) })
  }

  set(command: KvWrite, index: number): CommandResult {
    const { key, value, flags, cas } = command
    const expireMs = command.type === 'kv-set' ? undefined : command.expireMs
    const slot = byteOrdered(key)
    const old = this.#live(slot)
    if (cas !== undefined && cas !== (old?.modifyIndex ?? 0)) return missed
    if (expireMs !== undefined && old?.session !== undefined) return refuseLocked(key)
    if (old && old.flags === flags && old.expireMs === expireMs && value.equals(old.value ?? nothing)) {
      // No query result shows a renewal, so it wakes no watchers.
      if (expireMs !== undefined) this.#put(slot, { ...old, renewedAt: index })
      return done
    }
    const record: KvRecord = {
      key,
      value: value.length === 0 ? undefined : ownBytes(value),
      flags,
      lockIndex: old?.lockIndex ?? 0,
      session: old?.session,
      createIndex: old?.createIndex ?? index,
      modifyIndex: index,
      ...(old?.lockedAt !== undefined && { lockedAt: old.lockedAt }),
      ...(expireMs !== undefined && { expireMs, renewedAt: index }),
    }
    this.#put(slot, record)
    this.#changed({ index, key, before: old, after: record })
    this.#hash.bytes(value)
    return done
  }

  /** The caller has checked that the session exists. */
  lock({ key, value, flags, session }: KvLockCommand, index: number): CommandResult {
    const old = this.#live(byteOrdered(key))
    const holder = old?.session
    if (holder !== undefined && holder !== session) return missed
    const lockIndex = (old?.lockIndex ?? 0) + (holder === undefined ? 1 : 0)
    const lockedAt = holder === undefined ? this.versions.writtenAt : old?.lockedAt
    this.#locks.set(lockSlot(session, key), key)
    const fields = { key, value, flags, lockIndex, session, ...(lockedAt !== undefined && { lockedAt }) }
    return this.#rewrite(old, fields, index)
  }

  unlock({ key, value, flags, session }: KvLockCommand, index: number): CommandResult {
    const old = this.#live(byteOrdered(key))
    if (old?.session !== session) return missed
    this.#locks.delete(lockSlot(session, key))
    return this.#rewrite(old, { key, value, flags, lockIndex: old.lockIndex, session: undefined }, index)
  }

  /** Releases or deletes the keys that a session held when it ended. Returns these keys. */
  endLocks({ id, behavior }: SessionRecord, index: number): readonly string[] {
    const held: KvRecord[] = []
    const slot = lockSlot(id, '')
    this.#locks.forRange(slot, endOfPrefix(slot), false, (_, key) => {
      const record = this.#live(byteOrdered(key))
      if (record?.session === id) held.push(record)
    })
    this.#locks.deleteRange(slot, endOfPrefix(slot), false)
    for (const record of held) {
      const { lockedAt: _, ...unlocked } = record
      if (behavior === 'delete') this.#put(byteOrdered(record.key), this.#tombstoneFor(record, index))
      else this.#rewrite(record, { ...unlocked, session: undefined }, index)
    }
    return held.map(({ key }) => key)
  }

  delete({ key, recurse, cas }: KvDeleteCommand, index: number): CommandResult {
    if (recurse) return this.#deleteAll(key, index)
    const slot = byteOrdered(key)
    const old = this.#live(slot)
    if (!old) return done
    if (cas !== undefined && cas !== old.modifyIndex) return missed
    this.#put(slot, this.#tombstoneFor(old, index))
    return done
  }

  hasTombstones(upTo: number): boolean {
    const [oldest] = this.ranges.all
    return this.tombstones.has(upTo) || this.ranges.unswept.length > 0 || (oldest?.index ?? Infinity) <= upTo
  }

  reap(reach: ReapLimits): void {
    const { upTo } = reach
    while ((this.ranges.unswept[0]?.index ?? Infinity) <= upTo) this.sweep()
    this.tombstones.raise(this.ranges.reap(upTo))
    this.tombstones.reap(reach, (key, index) => {
      const slot = byteOrdered(key)
      const record = this.#current(slot)
      return record?.createIndex === 0 && record.modifyIndex === index && this.#records.delete(slot)
    })
    this.#lists.clear()
  }

  /** Removes some of the records that deleted ranges left in the tree. */
  sweep(): void {
    const [range] = this.ranges.unswept
    if (!range) return
    const gone: (readonly [string, KvRecord])[] = []
    let looked = 0
    let last: string | undefined
    for (const [slot, record] of this.#records.entries(this.#sweptTo || range.slot)) {
      if (!slot.startsWith(range.slot)) break
      if (looked === sweptAtOnce) {
        last = slot
        break
      }
      looked += 1
      if (record.modifyIndex < range.index) gone.push([slot, record])
    }
    for (const [slot, record] of gone) {
      this.#records.delete(slot)
      this.#count(record, -1)
      if (record.session !== undefined) this.#locks.delete(lockSlot(record.session, record.key))
    }
    this.#sweptTo = last ?? ''
    if (last === undefined) this.ranges.finishSweep()
  }

  get(key: string): Answer<KvRecord | undefined> {
    const slot = byteOrdered(key)
    const record = this.#current(slot)
    if (!record) return { index: this.#absentIndex(slot), value: undefined }
    return { index: record.modifyIndex, value: record.createIndex === 0 ? undefined : record }
  }

  list(prefix: string): Answer<readonly KvRecord[]> {
    return this.#readyList(prefix) ?? this.#longList(prefix, () => recordPages(this.#view(), prefix))
  }

  keys(cut: Cut): Answer<readonly string[]> {
    const { prefix, separator } = cut
    const short = this.#readyList(prefix)
    if (!short) return this.#longList(prefix, () => namePages(this.#view(), cut))
    return this.#cachedList(`keys:${separator.length}:${separator}${prefix}`, () => {
      return { index: short.index, value: shownNames(short.value, cut) }
    })
  }

  hasAny(prefix: string): boolean {
    return (this.#readyList(prefix)?.value.length ?? this.#long.get(prefix)?.live ?? 0) > 0
  }

  /** Returns steps after which a long list can be read quickly, or undefined if it already can. */
  prepare(prefix: string): Iterable<unknown> | undefined {
    const isReady = (): boolean =>
      this.#long.get(prefix) !== undefined || this.#shortList(prefix) !== undefined
    if (!this.ranges.isUnswept(byteOrdered(prefix)) && isReady()) return undefined
    return this.#steps(prefix, isReady)
  }

  *#steps(prefix: string, isReady: () => boolean): Generator<unknown> {
    while (this.ranges.isUnswept(byteOrdered(prefix))) {
      this.sweep()
      yield
    }
    if (isReady()) return
    yield* this.#long.measure(prefix, () => recordPages(this.#view(), prefix, { tombstones: true }))
  }

  /** The current content of a long list, which can be read several times. Undefined for short ones. */
  pages(prefix: string): Pages<KvRecord> | undefined {
    return this.#pages(prefix, (view) => recordPages(view, prefix))
  }

  keyPages(cut: Cut): Pages<string> | undefined {
    return this.#pages(cut.prefix, (view) => namePages(view, cut))
  }

  /** For a transaction, in which no list was measured. */
  tree(prefix: string): Answer<readonly KvRecord[]> | KeyTree {
    const view = this.#view()
    return this.#shortList(prefix) ?? { tree: { [Symbol.iterator]: () => recordPages(view, prefix) } }
  }

  #pages<T>(prefix: string, read: (view: KeyView) => Iterator<readonly T[]>): Pages<T> | undefined {
    const rowsMax = this.#long.get(prefix)?.live
    if (!rowsMax) return undefined
    const view = this.#view()
    return { rowsMax, [Symbol.iterator]: () => read(view) }
  }

  /** Returns undefined for a long list, which is measured by then. */
  #readyList(prefix: string): Answer<readonly KvRecord[]> | undefined {
    if (this.#long.get(prefix)) return undefined
    const short = this.#shortList(prefix)
    if (short) return short
    for (const _ of this.prepare(prefix) ?? []);
    return this.#shortList(prefix)
  }

  /** Returns undefined if the list is too long to be read in one step. */
  #shortList(prefix: string): Answer<readonly KvRecord[]> | undefined {
    if (this.#long.get(prefix)) return undefined
    const question = `list:${prefix}`
    const known = this.#lists.get(question)
    if (known) return known as Answer<readonly KvRecord[]>
    const low = byteOrdered(prefix)
    const value: KvRecord[] = []
    const { unswept } = this.ranges
    const enough = { break: -1 }
    let looked = 0
    let index = this.#absentIndex(low, { under: true })
    const end = this.#records.forRange(low, endOfPrefix(low), false, (slot, record) => {
      looked += 1
      if (looked > pageSize) return enough
      if (unswept.length > 0 && isDeleted(unswept, slot, record)) return undefined
      if (record.modifyIndex > index) index = record.modifyIndex
      if (record.createIndex !== 0) value.push(record)
      return undefined
    })
    return end < 0 ? undefined : this.#cachedList(question, () => ({ index, value }))
  }

  #longList<T>(prefix: string, pages: () => Iterable<readonly T[]>): Answer<readonly T[]> {
    const index = Math.max(
      this.#long.get(prefix)?.index ?? 0,
      this.#absentIndex(byteOrdered(prefix), { under: true }),
    )
    return {
      index,
      // Computed only when needed, since most callers only compare the index.
      get value() {
        return [...pages()].flat()
      },
    }
  }

  /** Cloning costs nothing. */
  #view(): KeyView {
    return { records: this.#records.clone(), unswept: this.ranges.unswept }
  }

  #put(slot: string, record: KvRecord): void {
    this.#count(this.#records.get(slot), -1)
    this.#count(record, 1)
    this.#records.set(slot, record)
    if (this.ranges.unswept.length > 0) this.ranges.wrote(slot)
  }

  #count(record: KvRecord | undefined, sign: 1 | -1): void {
    if (!record || record.createIndex === 0) return
    this.#size += sign
    if (record.expireMs !== undefined) this.expiring.count(record, sign)
    this.#bytes += sign * keyBytes(record)
  }

  #live(slot: string): KvRecord | undefined {
    const record = this.#current(slot)
    return record?.createIndex === 0 ? undefined : record
  }

  /** Returns the live record or the tombstone. */
  #current(slot: string): KvRecord | undefined {
    const record = this.#records.get(slot)
    const { unswept } = this.ranges
    return record && unswept.length > 0 && isDeleted(unswept, slot, record) ? undefined : record
  }

  #absentIndex(slot: string, range?: { readonly under: boolean }): number {
    return Math.max(this.tombstones.reaped, this.ranges.newest(slot, range))
  }

  #deleteAll(prefix: string, index: number): CommandResult {
    const range: DeletedRange = { prefix, slot: byteOrdered(prefix), index }
    const live = this.#liveUnder(range.slot, individualDeletesMax + 1)
    if (live.length > individualDeletesMax) return this.#deleteRange(range)
    for (const record of live) this.#put(byteOrdered(record.key), this.#tombstoneFor(record, index))
    return done
  }

  /** The first live records under a prefix. Takes no longer if a million deleted ones have not been swept yet. */
  #liveUnder(low: string, atMost: number): readonly KvRecord[] {
    const { unswept } = this.ranges
    const end = endOfPrefix(low)
    const found: KvRecord[] = []
    for (let at = low; at < end && found.length < atMost;) {
      let next = end
      this.#records.forRange(at, end, false, (slot, record) => {
        const range = deletedBy(unswept, slot, record)
        if (!range) {
          if (record.createIndex !== 0) found.push(record)
          return found.length === atMost ? { break: 0 } : undefined
        }
        const endOfRange = endOfPrefix(range.slot)
        if (endOfRange < end) next = endOfRange
        // Not with spread, because a range may have more new keys than a call can have arguments.
        for (const each of this.ranges.rewritten(slot, next)) {
          const live = this.#live(each)
          if (live) found.push(live)
          if (found.length === atMost) break
        }
        return { break: 0 }
      })
      at = next
    }
    return found
  }

  /** Deletes the keys individually that the same log entry has written. */
  #deleteNewest({ slot: low, index }: DeletedRange): void {
    this.#records.editRange(low, endOfPrefix(low), false, (_, record) => {
      if (record.createIndex === 0 || record.modifyIndex < index) return undefined
      this.#count(record, -1)
      return { value: this.#tombstoneFor(record, index) }
    })
  }

  #deleteRange(range: DeletedRange): CommandResult {
    // A range deletes older records only, but a transaction may have written keys just before.
    if (this.#changedAt === range.index) this.#deleteNewest(range)
    this.ranges.add(range)
    this.#changedAt = range.index
    this.#history.forget(range.index)
    this.#lists.clear()
    this.#long.forgetAround(range.prefix)
    this.#watchers.touchUnder(range.prefix)
    this.#hash.text(range.prefix)
    this.#hash.number(range.index)
    return done
  }

  /** `old` is the live record, if there is one. */
  #rewrite(old: KvRecord | undefined, fields: Omit<KvRecord, keyof Stamped>, index: number): CommandResult {
    const { key, flags, session, value: given = nothing } = fields
    const isSame = old?.session === session && old?.flags === flags && given.equals(old?.value ?? nothing)
    if (old && isSame) return done
    const value = given.length === 0 ? undefined : ownBytes(given)
    const createIndex = old?.createIndex ?? index
    const record: KvRecord = { ...fields, value, createIndex, modifyIndex: index }
    this.#put(byteOrdered(key), record)
    this.#changed({ index, key, before: old, after: record })
    this.#hash.bytes(given)
    this.#hash.text(session ?? '')
    return done
  }

  #tombstoneFor(record: KvRecord, index: number): KvRecord {
    const { key, session } = record
    if (session !== undefined) this.#locks.delete(lockSlot(session, key))
    this.tombstones.add(key, index)
    this.#changed({ index, key, before: record, after: undefined })
    const empty = { value: undefined, flags: 0, lockIndex: 0, session: undefined }
    return { key, ...empty, createIndex: 0, modifyIndex: index }
  }

  #changed(change: KeyChange): void {
    const { key, index, before } = change
    this.#changedAt = index
    this.#history.add(change, before?.value?.length)
    this.versions.add(change)
    if (this.#lists.size > 0) this.#lists.clear()
    this.#long.changed(change)
    this.#watchers.touchKey(key)
    this.#hash.text(key)
    this.#hash.number(index)
  }

  /** All watchers of a list wake in the same turn, so it is created once for all of them. */
  #cachedList<T>(question: string, answer: () => Answer<readonly T[]>): Answer<readonly T[]> {
    const known = this.#lists.get(question)
    if (known) return known as Answer<readonly T[]>
    const fresh = answer()
    if (this.#lists.size >= cachedListsMax) this.#lists.clear()
    this.#lists.set(question, fresh)
    return fresh
  }
}
