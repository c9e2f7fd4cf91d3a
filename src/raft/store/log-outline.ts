import { decodeConfiguration } from '../core/membership.ts'
import { EntryType, type Configuration, type HardState, type LogIndex, type Term } from '../core/types.ts'
import type { StoredLog } from '../ports.ts'
import type { LogRecord, Position } from './log-record.ts'

/** Where a record is stored. */
export interface RecordOffset {
  /** Number of the file. */
  readonly file: number
  readonly at: number
  readonly end: number
}

/** Records in one file with the entries from `first` on, up to those of the next block. */
export interface Block {
  readonly first: LogIndex
  readonly file: number
  readonly at: number
  end: number
}

/** Reading an entry means reading its whole block. Shorter ones would take more memory. */
const blockBytes = 65_536
const noServers: Configuration = { servers: [] }

/** What the log contains and where, without the data of its entries. The same records always lead to the same outline. */
export class LogOutline {
  hard: HardState = { term: 0, votedFor: undefined }
  commit: LogIndex = 0
  start: Position = { index: 0, term: 0 }
  lastIndex: LogIndex = 0
  #blocks: Block[] = []
  /** Where terms begin, oldest first. */
  #terms: Position[] = [{ index: 0, term: 0 }]
  #configurations: { readonly index: LogIndex; readonly configuration: Configuration }[] = []
  #isFirst = true
  /** Entries after the last one were replaced, so the next ones need a block of their own. */
  #isCut = false

  /** Returns what is wrong with a record that cannot follow the others. */
  add(record: LogRecord, place: RecordOffset): string | undefined {
    const { hard, commit, start, previous, entries } = record
    const isNewLog = this.#isFirst || previous.index === start.index
    if (previous.index > this.lastIndex && !isNewLog) {
      return `entry ${previous.index + 1} follows entry ${this.lastIndex}`
    }
    // A snapshot may end with the last entry, but in another term.
    const isNext = previous.index === this.lastIndex && previous.term === this.term(previous.index)
    if (!isNext || this.#isFirst) this.#continueAfter(previous)
    this.#isFirst = false
    for (const { index, term, type, data } of entries) {
      const before = this.#terms.at(-1) as Position
      if (term < before.term)
        return `entry ${index} of term ${term} follows entry ${index - 1} of term ${before.term}`
      if (term > before.term) this.#terms.push({ index, term })
      if (type !== EntryType.configuration) continue
      const configuration = decodeConfiguration(data)
      if (!configuration) return `entry ${index} is not a valid list of servers`
      this.#configurations.push({ index, configuration })
    }
    if (entries.length > 0) this.#locate(previous.index + 1, place)
    this.lastIndex = previous.index + entries.length
    this.hard = hard
    this.commit = commit
    if (start.index !== this.start.index) this.#startAfter(start)
    return undefined
  }

  /** The first entry in the files. It follows `start` unless older files are missing. */
  get firstStored(): LogIndex {
    return this.#blocks[0]?.first ?? this.lastIndex + 1
  }

  /** Called after the last stored record was added. Returns what is wrong. */
  check(): string | undefined {
    const { start, commit, lastIndex, firstStored: first } = this
    if (first > start.index + 1)
      return `it begins at entry ${first}, but entry ${start.index + 1} was written`
    return commit > lastIndex ? `it ends at entry ${lastIndex}, but entry ${commit} was written` : undefined
  }

  term(index: LogIndex): Term {
    if (index === this.start.index) return this.start.term
    if (index < this.start.index || index > this.lastIndex) return 0
    return this.#terms.findLast((each) => each.index <= index)?.term ?? 0
  }

  /** The block that contains this entry, and the first entry after it. */
  blockOf(index: LogIndex): { readonly block: Block; readonly next: LogIndex } | undefined {
    if (index <= this.start.index || index > this.lastIndex) return undefined
    let [low, high] = [0, this.#blocks.length]
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if ((this.#blocks[middle] as Block).first <= index) low = middle
      else high = middle
    }
    const block = this.#blocks[low]
    return block && { block, next: this.#blocks[high]?.first ?? this.lastIndex + 1 }
  }

  stored(): StoredLog {
    const { hard, commit, start, lastIndex } = this
    const [configuration = noServers, previousConfiguration = noServers] = this.#configurations
      .slice(-2)
      .toReversed()
      .map((each) => each.configuration)
    const range = { firstIndex: start.index + 1, lastIndex, beforeTerm: start.term }
    return { hard, commit, ...range, configuration, previousConfiguration }
  }

  /** Forgets everything after this entry. */
  #continueAfter({ index, term }: Position): void {
    const isKept = (each: { readonly index: LogIndex }): boolean => each.index <= index
    // A snapshot may have ended the log after its last entry, or with another term.
    const isJoined = index <= this.lastIndex && this.term(index) === term
    this.#blocks = isJoined ? this.#blocks.filter(({ first }) => first <= index) : []
    this.#terms = isJoined ? this.#terms.filter(isKept) : []
    // The first file that is left may begin after this entry.
    if (this.#terms.length === 0) this.#terms.push({ index, term })
    this.#configurations = isJoined ? this.#configurations.filter(isKept) : []
    this.#isCut = true
  }

  #locate(first: LogIndex, { file, at, end }: RecordOffset): void {
    const last = this.#blocks.at(-1)
    if (!last || this.#isCut || last.file !== file || last.end - last.at >= blockBytes) {
      this.#blocks.push({ first, file, at, end })
    } else last.end = end
    this.#isCut = false
  }

  #startAfter(start: Position): void {
    this.start = start
    const kept = this.#blocks.findLastIndex(({ first }) => first <= start.index + 1)
    this.#blocks.splice(0, start.index >= this.lastIndex ? this.#blocks.length : Math.max(0, kept))
    this.#configurations = this.#configurations.filter(({ index }) => index > start.index)
  }
}
