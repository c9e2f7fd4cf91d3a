import { invariant } from '../../base/invariant.ts'
import { decodeConfiguration } from '../core/membership.ts'
import {
  EntryType,
  type Configuration,
  type Entry,
  type HardState,
  type LogIndex,
  type Term,
} from '../core/types.ts'
import type { LogNotes, LogStore, StoredLog } from '../ports.ts'

const noServers: Configuration = { servers: [] }

/** Stores the log in memory, for `-dev`, tests and the simulator's disks. */
export class MemoryLogStore implements LogStore {
  /** The entry before the log. Entry n is at position n - 1 - before.index. */
  #before: { readonly index: LogIndex; readonly term: Term } = { index: 0, term: 0 }
  #entries: Entry[] = []
  #hard: HardState = { term: 0, votedFor: undefined }
  #commit: LogIndex = 0
  #notes: LogNotes | undefined

  async open(): Promise<StoredLog> {
    const configurations = this.#entries.filter(({ type }) => type === EntryType.configuration)
    const [configuration = noServers, previousConfiguration = noServers] = configurations
      .slice(-2)
      .reverse()
      .map(({ data }) => decodeConfiguration(data) ?? noServers)
    return {
      hard: this.#hard,
      notes: this.#notes,
      commit: this.#commit,
      firstIndex: this.#before.index + 1,
      lastIndex: this.#lastIndex,
      beforeTerm: this.#before.term,
      configuration,
      previousConfiguration,
    }
  }

  async persist(batch: Parameters<LogStore['persist']>[0]): Promise<void> {
    const { hard, truncateFrom, entries, commit, notes } = batch
    if (truncateFrom !== undefined) this.#entries.length = truncateFrom - 1 - this.#before.index
    for (const entry of entries) {
      invariant(entry.index === this.#lastIndex + 1, 'the log has no gaps', { index: entry.index })
      this.#entries.push(entry)
    }
    this.#hard = hard
    this.#commit = commit
    this.#notes = notes ?? this.#notes
  }

  async read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]> {
    const first = from - 1 - this.#before.index
    if (first < 0) return []
    let next = first
    let bytes = 0
    for (; next < this.#entries.length; next++) {
      bytes += (this.#entries[next] as Entry).data.length
      if (bytes > bytesMax && next > first) break
    }
    return this.#entries.slice(first, next)
  }

  async term(index: LogIndex): Promise<Term> {
    return this.#term(index)
  }

  async compact(upTo: LogIndex): Promise<void> {
    if (upTo <= this.#before.index) return
    const before = { index: upTo, term: this.#term(upTo) }
    this.#entries = this.#entries.slice(upTo - this.#before.index)
    this.#before = before
  }

  async reset(index: LogIndex, term: Term, hard: HardState): Promise<void> {
    this.#entries = []
    this.#before = { index, term }
    this.#hard = hard
    this.#commit = index
  }

  async *verify(): AsyncIterable<number> {}

  async close(): Promise<void> {}

  #term(index: LogIndex): Term {
    if (index === this.#before.index) return this.#before.term
    return this.#entries[index - 1 - this.#before.index]?.term ?? 0
  }

  get #lastIndex(): LogIndex {
    return this.#before.index + this.#entries.length
  }
}
