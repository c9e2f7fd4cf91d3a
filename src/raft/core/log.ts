import { invariant } from '../../base/invariant.ts'
import { OwnBlocks } from '../../base/own-bytes.ts'
import type { CoreStart, Entry, LogIndex, Term } from './types.ts'

/** Memory used by an entry besides its data. */
const entryOverheadBytes = 64

export interface SliceLimits {
  readonly bytesMax: number
  readonly entriesMax: number
  /** Last index to return. */
  readonly upTo: LogIndex
}

export interface Batch {
  /** Set if the store must discard its log and start again after this entry. */
  readonly reset: { readonly index: LogIndex; readonly term: Term } | undefined
  readonly truncateFrom: LogIndex | undefined
  readonly entries: readonly Entry[]
}

/**
 * The newest part of the log, kept in memory. These marks divide it, in ascending order:
 *
 *     before … commit … last          how far a quorum has stored it
 *     durable ≤ handed ≤ last         how far this server's disk has it, and how far it was given to the disk
 *
 * Only entries that are both committed and durable leave memory. So whatever can still change or still has to
 * be written is always here. `durable` is less than `before` only while a snapshot replaces the log.
 */
export class Log {
  /** Entries (beforeIndex, lastIndex]. */
  readonly #entries: Entry[]
  readonly #blocks = new OwnBlocks()
  #beforeIndex: LogIndex
  #beforeTerm: Term
  #commit: LogIndex
  #durable: LogIndex
  #handed: LogIndex
  #truncateFrom: LogIndex | undefined
  #bytes = 0
  #uncommittedBytes = 0

  constructor(start: Pick<CoreStart, 'beforeIndex' | 'beforeTerm' | 'tail' | 'commit'>) {
    this.#entries = []
    this.#beforeIndex = start.beforeIndex
    this.#beforeTerm = start.beforeTerm
    this.#commit = start.beforeIndex
    for (const entry of start.tail) this.append(entry)
    this.#durable = this.#handed = this.lastIndex
    invariant(start.commit >= start.beforeIndex, 'uncommitted entries stay in memory', {
      commit: start.commit,
      beforeIndex: start.beforeIndex,
    })
    this.commitTo(start.commit)
  }

  get lastIndex(): LogIndex {
    return this.#beforeIndex + this.#entries.length
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#beforeTerm
  }

  get commit(): LogIndex {
    return this.#commit
  }

  /** Entries up to here survive a crash. */
  get durable(): LogIndex {
    return this.#durable
  }

  /** Entries up to here are committed, and only in the store. */
  get beforeIndex(): LogIndex {
    return this.#beforeIndex
  }

  get uncommittedBytes(): number {
    return this.#uncommittedBytes
  }

  /** Undefined if the entry has left memory or does not exist yet. */
  term(index: LogIndex): Term | undefined {
    if (index === this.#beforeIndex) return this.#beforeTerm
    if (index < this.#beforeIndex) return index === 0 ? 0 : undefined
    return this.#entries[index - this.#beforeIndex - 1]?.term
  }

  append(entry: Entry): void {
    if (entry.index !== this.lastIndex + 1 || entry.term < this.lastTerm) {
      invariant(false, 'entries are contiguous and their terms never decrease', {
        index: entry.index,
        term: entry.term,
        lastIndex: this.lastIndex,
        lastTerm: this.lastTerm,
      })
    }
    this.#entries.push({ ...entry, data: this.#blocks.keep(entry.data) })
    this.#bytes += sizeOf(entry)
    this.#uncommittedBytes += sizeOf(entry)
  }

  /** True if the log holds this entry, and therefore the same history up to it (§5.3). Older ones are committed. */
  has(index: LogIndex, term: Term, data?: Buffer): boolean {
    if (index < this.#beforeIndex) return true
    if (this.term(index) !== term) return false
    return data === undefined || (this.#entries[index - this.#beforeIndex - 1]?.data.equals(data) ?? true)
  }

  /** True if a log with this entry cannot contain our committed entries, as every leader's log must (§5.4). */
  contradicts(index: LogIndex, term: Term, data?: Buffer): boolean {
    if (index > this.#commit) return term < (this.term(this.#commit) as Term)
    return index < this.#beforeIndex ? term > this.#beforeTerm : !this.has(index, term, data)
  }

  /** Position of the first entry that the log does not have yet, or their count if it has them all. */
  firstNew(entries: readonly Entry[]): number {
    for (let at = 0; at < entries.length; at++) {
      const { index, term, data } = entries[at] as Entry
      if (!this.has(index, term, data)) return at
    }
    return entries.length
  }

  truncate(from: LogIndex): void {
    invariant(from > this.#commit, 'committed entries are never removed', { from, commit: this.#commit })
    for (const entry of this.#entries.splice(from - this.#beforeIndex - 1)) {
      this.#bytes -= sizeOf(entry)
      this.#uncommittedBytes -= sizeOf(entry)
    }
    if (from > this.#handed) return
    // A write in progress may still bring the removed entries to the disk. `handed` goes back, so that its
    // completion does not count for the entries that replace them.
    this.#truncateFrom = Math.min(from, this.#truncateFrom ?? from)
    this.#handed = from - 1
    this.#durable = Math.min(this.#durable, this.#handed)
  }

  /** A snapshot replaces everything up to here. The next batch makes the store discard its log. */
  replace(index: LogIndex, term: Term): void {
    invariant(index > this.#commit, 'a snapshot never moves the commit index back', {
      index,
      commit: this.#commit,
    })
    this.#entries.length = 0
    this.#bytes = this.#uncommittedBytes = 0
    this.#beforeIndex = this.#commit = index
    this.#beforeTerm = term
    this.#durable = this.#handed = 0
    this.#truncateFrom = undefined
  }

  commitTo(index: LogIndex): void {
    invariant(index <= this.lastIndex, 'only entries in the log can be committed', {
      index,
      lastIndex: this.lastIndex,
    })
    invariant(index >= this.#commit, 'the commit index never decreases', { index, commit: this.#commit })
    while (this.#commit < index) {
      this.#uncommittedBytes -= sizeOf(this.#entries[this.#commit - this.#beforeIndex] as Entry)
      this.#commit += 1
    }
  }

  /** Returns at least one entry if there is one, and undefined if `from` has left memory. */
  slice(from: LogIndex, limits: SliceLimits): readonly Entry[] | undefined {
    if (from <= this.#beforeIndex) return undefined
    const first = from - this.#beforeIndex - 1
    const end = Math.min(limits.upTo - this.#beforeIndex, first + limits.entriesMax)
    let next = first
    let bytes = 0
    while (next < end) {
      bytes += sizeOf(this.#entries[next] as Entry)
      if (bytes > limits.bytesMax && next > first) break
      next += 1
    }
    return this.#entries.slice(first, next)
  }

  /** Returns the changes since the last batch, or undefined if there are none. */
  takeBatch(): Batch | undefined {
    const truncateFrom = this.#truncateFrom
    if (truncateFrom === undefined && this.#handed === this.lastIndex) return undefined
    const isReplaced = this.#handed < this.#beforeIndex
    const reset = isReplaced ? { index: this.#beforeIndex, term: this.#beforeTerm } : undefined
    const entries = this.#entries.slice(Math.max(0, this.#handed - this.#beforeIndex))
    this.#truncateFrom = undefined
    this.#handed = this.lastIndex
    return { reset, truncateFrom, entries }
  }

  /** The last batch is on disk. */
  written(): void {
    this.#durable = this.#handed
  }

  /** Drops old entries, at least an eighth of them at a time, so that moving the rest stays cheap. */
  trim(entriesMax: number, bytesMax: number): void {
    const count = this.#entries.length
    if (count <= entriesMax && this.#bytes <= bytesMax) return
    const free = Math.min(this.#commit, this.#durable) - this.#beforeIndex
    if (free * 8 < count) return
    let drop = 0
    while (drop < free && (count - drop > entriesMax * 0.875 || this.#bytes > bytesMax * 0.875)) {
      this.#bytes -= sizeOf(this.#entries[drop] as Entry)
      drop += 1
    }
    this.#beforeTerm = (this.#entries[drop - 1] as Entry).term
    this.#beforeIndex += drop
    this.#entries.splice(0, drop)
  }
}

export function sizeOf(entry: Entry): number {
  return entry.data.length + entryOverheadBytes
}
