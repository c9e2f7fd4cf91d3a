import type { Author } from '../author.ts'
import type { KeyChange } from '../changes.ts'
import type { Answer } from '../reader.ts'
import type { KvRecord } from '../records.ts'

/** A value that a key had, or its deletion. */
export interface KeyVersion {
  readonly key: string
  readonly value: Buffer | undefined
  readonly flags: number | bigint
  /** Index of the log entry that made it. */
  readonly index: number
  /** In seconds since 1970. 0 if unknown, because versions were not kept at that time. */
  readonly writtenAt: number
  /** Undefined if the change was made without a token, or if the time is unknown too. */
  readonly author?: Author | undefined
  readonly isDeletion: boolean
  /** See `KvRecord`. Only set for the current value. */
  readonly lockedAt?: number
  /** See `ContentChange`. */
  readonly wasHeld?: boolean | undefined
}

/** A kept change of one key. */
export interface KeyEdit extends ContentChange, Pick<KeyVersion, 'writtenAt' | 'author'> {
  readonly kind: 'created' | 'changed' | 'deleted'
}

export interface VersionLimits {
  /** The number of versions retained per key; 0 retains none. */
  readonly perKey: number
  /** The size limit for all versions combined. */
  readonly bytes: number
}

/** What a key contained. */
export type Content = Pick<KvRecord, 'value' | 'flags' | 'modifyIndex'>

/** A change of a key's content. One side is missing if the key was created or deleted. */
export interface ContentChange {
  readonly index: number
  readonly key: string
  readonly before: Content | undefined
  readonly after: Content | undefined
  /** Only for a deletion, from format level 11: the key had a session or an expiry, which an undo would not restore. */
  readonly wasHeld?: boolean | undefined
}

/** A change in a snapshot. */
export interface ChangeRow extends Omit<ContentChange, 'before'> {
  /** A number if it is the result of the change that many rows before. */
  readonly before: Content | number | undefined
  readonly writtenAt: number
  readonly author: Author | undefined
}

/**
 * Changes in the order of the log. Several lists instead of an object for each change, because every put adds one, and
 * thousands of small objects that live for minutes keep the garbage collector busy.
 */
interface ChangeLog {
  readonly changes: ContentChange[]
  readonly times: number[]
  readonly authors: (Author | undefined)[]
  /** Hashes of the keys, to find the changes of a key without looking at the others. */
  readonly hashes: number[]
  readonly sizes: number[]
  /** The sum of `sizes`. */
  bytes: number
}

/** The memory of a change besides its key and value: 410 bytes of objects, plus the allocation overhead of a separate buffer. */
const overhead = 620
const roomMin = 1_048_576

/**
 * The latest key changes, from which key versions are derived. A put only adds its change, whose records exist anyway. Changes that are
 * no longer needed are removed periodically. Changes that only affect a lock are omitted.
 */
export class KeyVersions {
  /** When the log entry that is being applied was written. Without it, changes are not kept. */
  writtenAt: number | undefined
  /** Who wrote the log entry that is being applied. */
  author: Author | undefined
  /** Whether the format level permits `wasHeld`. */
  notesHolders = false
  #limits: VersionLimits = { perKey: 0, bytes: 0 }
  /** Only ever extended or replaced, so that copies of it cost nothing. */
  #log: ChangeLog = emptyLog()
  /** How many bytes the next changes may take before some are removed. */
  #room = 0
  #erasures = 0

  get limits(): VersionLimits {
    return this.#limits
  }

  set limits(limits: VersionLimits) {
    // Versions beyond the previous limit may still be in memory. They must not reappear on some of the servers.
    const perKey = Math.min(limits.perKey, this.#limits.perKey)
    this.#limits = limits
    this.#remove(perKey)
  }

  /** Part of the state, because all servers must remove the same changes at the same time. */
  get room(): number {
    return this.#room
  }

  /** Includes changes that the next pass removes, so it may differ between servers. */
  get bytes(): number {
    return this.#log.bytes
  }

  /** May differ between servers, like `bytes`. */
  get oldestAt(): number | undefined {
    return this.#log.times[0]
  }

  /** Differs between servers. Erasing changes no index, so cached answers depend on this count. */
  get erasures(): number {
    return this.#erasures
  }

  add(change: KeyChange): void {
    if (this.writtenAt === undefined || this.#limits.perKey === 0) return
    const { before, after } = change
    // Other changes always have a new value or new flags.
    if (before && after && before.session !== after.session && isSame(before, after)) return
    const isNoted = this.notesHolders && before && !after
    const noted = isNoted
      ? { ...change, wasHeld: before.session !== undefined || before.expireMs !== undefined }
      : change
    this.#room -= append(this.#log, noted, this.writtenAt, this.author)
    if (this.#room < 0) this.#remove(this.#limits.perKey)
  }

  /** Leaves `room` as it is: the freed size includes replaced changes, which a restored server does not have. */
  erase(isErased: (key: string) => boolean): void {
    const { changes, times, authors } = this.#log
    this.#log = emptyLog()
    for (const [at, change] of changes.entries())
      if (!isErased(change.key)) append(this.#log, change, times[at] as number, authors[at])
    this.#erasures += 1
  }

  /** Newest first. Begins with the current value or its deletion, even if that change was not kept. */
  of(key: string, { index, value: current }: Answer<KvRecord | undefined>): readonly KeyVersion[] {
    const { changes, times, authors, hashes } = this.#log
    const versions: KeyVersion[] = []
    const add = (content: Content | undefined, when: Origin): void => {
      if (isShown(versions.at(-1), content)) return
      // A transaction may change a key several times. Nobody has seen the values in between.
      if (versions.at(-1)?.index === when.index) versions.pop()
      if (!isShown(versions.at(-1), content)) versions.push(versionOf(key, content, when))
    }
    const hash = hashOf(key)
    const own: number[] = []
    for (let at = hashes.indexOf(hash); at >= 0; at = hashes.indexOf(hash, at + 1)) {
      if (changes[at]?.key === key) own.push(at)
    }
    // Skip the changes that a snapshot omits, so that all servers return the same result.
    for (const at of own.slice(-this.#limits.perKey)) {
      const { index, before, after, wasHeld } = changes[at] as ContentChange
      // Not yet there if the change that wrote it was not kept.
      if (before) add(before, { index: before.modifyIndex, writtenAt: 0 })
      add(after, { index, writtenAt: times[at] as number, author: authors[at], wasHeld })
    }
    if (current || versions.length > 0) add(current, { index: current?.modifyIndex ?? index, writtenAt: 0 })
    return versions.slice(-Math.max(1, this.#limits.perKey)).reverse()
  }

  /** The kept changes of all keys, newest first. Later changes do not affect the result. */
  edits(): Iterable<KeyEdit> {
    const log = this.#log
    const { length } = log.changes
    const { perKey } = this.#limits
    return { [Symbol.iterator]: () => editsOf(log, length, perKey) }
  }

  /** What a snapshot contains: unaffected by later changes, and equal on all servers. */
  copy(): Iterable<ChangeRow> {
    const log = this.#log
    const { length } = log.changes
    const { perKey } = this.#limits
    return {
      [Symbol.iterator]: () => rowsOf(log, needed(log, length, { perKey, bytes: Infinity }).positions),
    }
  }

  /** For an empty table. */
  restoreSettings({ perKey, bytes, room }: VersionLimits & { readonly room: number }): void {
    this.#limits = { perKey, bytes }
    this.#room = room
  }

  /** For an empty table, in the order of `copy`. */
  restore({ before, writtenAt, author, ...change }: ChangeRow): void {
    const replaced = typeof before === 'number' ? this.#log.changes.at(-before)?.after : before
    append(this.#log, { ...change, before: replaced }, writtenAt, author)
  }

  /**
   * Removes what was replaced often enough, then the oldest changes if the others take more than three quarters of the
   * limit. Such a pass must be rare enough to cost little per put, yet free the values of busy keys soon.
   */
  #remove(perKey: number): void {
    const log = this.#log
    const { bytes } = this.#limits
    const { positions: kept, bytes: used } = needed(log, log.changes.length, { perKey, bytes: bytes * 0.75 })
    const [first = log.changes.length] = kept
    const isTail = kept.length === log.changes.length - first
    const keep = <T>(list: readonly T[]): T[] => (isTail ? list.slice(first) : picked(list, kept))
    const [times, hashes, sizes] = [keep(log.times), keep(log.hashes), keep(log.sizes)]
    this.#log = { changes: keep(log.changes), authors: keep(log.authors), times, hashes, sizes, bytes: used }
    this.#room = Math.min(bytes - used, Math.max(used, roomMin))
  }
}

type Origin = Pick<KeyVersion, 'index' | 'writtenAt' | 'author' | 'wasHeld'>

function versionOf(key: string, content: Content | undefined, origin: Origin): KeyVersion {
  const { value, flags } = content ?? { value: undefined, flags: 0 }
  return { key, value, flags, ...origin, isDeletion: !content }
}

function isShown(version: KeyVersion | undefined, content: Content | undefined): boolean {
  if (!version) return false
  return content ? !version.isDeletion && isSame(version, content) : version.isDeletion
}

function isSame(one: Pick<Content, 'value' | 'flags'>, other: Pick<Content, 'value' | 'flags'>): boolean {
  if (one.flags !== other.flags) return false
  return one.value && other.value ? one.value.equals(other.value) : one.value === other.value
}

function emptyLog(): ChangeLog {
  return { changes: [], times: [], authors: [], hashes: [], sizes: [], bytes: 0 }
}

function* editsOf(
  { changes, times, authors }: ChangeLog,
  length: number,
  perKey: number,
): Generator<KeyEdit> {
  const counts = new Map<string, number>()
  for (let at = length - 1; at >= 0; at--) {
    const { key, index, before, after, wasHeld } = changes[at] as ContentChange
    const count = counts.get(key) ?? 0
    if (count >= perKey) continue
    counts.set(key, count + 1)
    const kind = !after ? 'deleted' : before ? 'changed' : 'created'
    yield { key, index, kind, before, after, wasHeld, writtenAt: times[at] as number, author: authors[at] }
  }
}

/** Rows point back at the previous change of their key if that wrote what they replace. */
function* rowsOf({ changes, times, authors }: ChangeLog, positions: Uint32Array): Generator<ChangeRow> {
  const latest = new Map<string, { readonly row: number; readonly index: number }>()
  for (const [row, at] of positions.entries()) {
    const { key, index, before, after, wasHeld } = changes[at] as ContentChange
    const previous = latest.get(key)
    const isLinked = before && before.modifyIndex === previous?.index
    yield {
      key,
      index,
      before: isLinked ? row - previous.row : before,
      after,
      wasHeld,
      writtenAt: times[at] as number,
      author: authors[at],
    }
    latest.set(key, { row, index })
  }
}

/** Returns the size of the change. */
function append(
  log: ChangeLog,
  change: ContentChange,
  writtenAt: number,
  author: Author | undefined,
): number {
  const { key, before, after } = change
  // One of the two is usually also the current value, or part of the next change.
  const size =
    overhead +
    key.length +
    (author?.length ?? 0) +
    Math.max(before?.value?.length ?? 0, after?.value?.length ?? 0)
  log.changes.push(change)
  log.times.push(writtenAt)
  // One token usually writes many keys in a row, which then share its string.
  const previous = log.authors.at(-1)
  log.authors.push(author === previous ? previous : author)
  log.hashes.push(hashOf(key))
  log.sizes.push(size)
  log.bytes += size
  return size
}

function picked<T>(list: readonly T[], positions: Uint32Array): T[] {
  const found: T[] = []
  for (const at of positions) found.push(list[at] as T)
  return found
}

/** Which of the first `length` changes to keep within these limits, oldest first, and their size. */
function needed(
  { changes, hashes, sizes }: ChangeLog,
  length: number,
  { perKey, bytes }: VersionLimits,
): { readonly positions: Uint32Array; readonly bytes: number } {
  // Most keys change rarely, which a count per hash reveals without comparing the keys.
  const slots = new Uint32Array(2 ** Math.ceil(Math.log2(length + 1)))
  const slotOf = (at: number): number => (hashes[at] as number) & (slots.length - 1)
  for (let at = 0; at < length; at++) slots[slotOf(at)]! += 1
  const later = new Map<string, number>()
  const isReplaced = (at: number): boolean => {
    if ((slots[slotOf(at)] as number) <= perKey) return false
    const { key } = changes[at] as ContentChange
    const count = later.get(key) ?? 0
    later.set(key, count + 1)
    return count >= perKey
  }
  const positions = new Uint32Array(length)
  let first = length
  let sum = 0
  for (let at = length - 1; at >= 0; at--) {
    if (isReplaced(at)) continue
    const size = sizes[at] as number
    if (sum + size > bytes) break
    sum += size
    positions[--first] = at
  }
  return { positions: positions.subarray(first), bytes: sum }
}

/** 30 bits, which V8 stores without an object. */
function hashOf(key: string): number {
  let hash = 0
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x9e3779b1)
  return (hash ^ (hash >>> 15)) & 0x3fff_ffff
}

/** Returns the versions, with the time since which the current record has been locked. */
export function withLock(
  versions: readonly KeyVersion[],
  current: KvRecord | undefined,
): readonly KeyVersion[] {
  const [newest, ...earlier] = versions
  const lockedAt = current?.lockedAt
  return newest && lockedAt !== undefined ? [{ ...newest, lockedAt }, ...earlier] : versions
}
