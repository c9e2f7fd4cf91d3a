import { invariant } from '../../base/invariant.ts'
import { ByteWriter } from '../bytes.ts'
import { decodeConfiguration } from '../core/membership.ts'
import {
  EntryType,
  type Configuration,
  type Entry,
  type HardState,
  type LogIndex,
  type Term,
} from '../core/types.ts'
import type { LogStore, StoredLog } from '../ports.ts'
import type { Database, Operation } from './leveldb/database.ts'
import { damaged, explained, unknownEntryType } from './log-errors.ts'
import type { Position } from './log-record.ts'
import {
  blocksOf,
  decodeBlock,
  decodeStart,
  decodeState,
  encodeBlock,
  encodeStart,
  encodeState,
  isIntact,
  type StateRecord,
} from './record.ts'

const stateKey = Buffer.from('s')
/** Holds the position where the log begins. Missing until entries are compacted. */
const startKey = Buffer.from('a')
/** Each block is stored under the index of its first entry, so blocks are in order. */
const blockPrefix = 'b'.charCodeAt(0)
const allBlocks: BlockRange = { gte: blockKey(0), lt: Buffer.from([blockPrefix + 1]) }

interface BlockRange {
  readonly gte: Buffer
  readonly lt: Buffer
}

const noServers: Configuration = { servers: [] }
const emptyStart: Position = { index: 0, term: 0 }
/** Number of blocks removed per write. Writes that wait behind it are delayed by a few milliseconds. */
const removedBlocksMax = 4_096

/** Stores the log in LevelDB: format 1, which 0.1.0 and 0.2.0 created. */
export class LevelLog implements LogStore {
  readonly #folder: string
  readonly #db: Database
  #lastIndex: LogIndex = 0
  /** Where the log begins. Blocks may still contain older entries, which are ignored. */
  #start: Position = emptyStart
  #startMoved: Promise<void> = Promise.resolve()

  constructor(folder: string, database: Database) {
    this.#folder = folder
    this.#db = database
  }

  async open(): Promise<StoredLog> {
    const state = decodeState((await this.#db.get(stateKey)) ?? Buffer.alloc(0))
    if (!state) throw this.#damaged('the record with term and vote is damaged')
    const startRecord = await this.#db.get(startKey)
    const start = startRecord ? decodeStart(startRecord) : emptyStart
    if (!start) throw this.#damaged('the record with the start of the log is damaged')
    const configurations = await this.#check(state, start)
    this.#lastIndex = state.lastIndex
    this.#start = start
    const [configuration = noServers, previousConfiguration = noServers] = configurations
    const { hard, commit, lastIndex } = state
    const range = { firstIndex: start.index + 1, lastIndex, beforeTerm: start.term }
    return { hard, commit, ...range, configuration, previousConfiguration }
  }

  async persist({ hard, truncateFrom, entries, commit }: Parameters<LogStore['persist']>[0]): Promise<void> {
    const operations: Operation[] = []
    let lastIndex = this.#lastIndex
    if (truncateFrom !== undefined && truncateFrom <= lastIndex) {
      operations.push(...(await this.#truncation(truncateFrom)))
      lastIndex = truncateFrom - 1
    }
    for (const block of blocksOf(entries)) {
      const { index } = block[0] as Entry
      invariant(index === lastIndex + 1, 'the log has no gaps', { index, lastIndex })
      operations.push(putBlock(block))
      lastIndex += block.length
    }
    invariant(commit <= lastIndex, 'committed entries are stored', { commit, lastIndex })
    operations.push({ type: 'put', key: stateKey, value: encodeState({ hard, commit, lastIndex }) })
    await this.#write(operations)
    this.#lastIndex = lastIndex
  }

  async read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]> {
    const found: Entry[] = []
    if (from <= this.#start.index || from > this.#lastIndex) return found
    let bytes = 0
    for await (const [key, value] of this.#db.iterator(await this.#blocksFrom(from))) {
      for (const entry of this.#block(key, value)) {
        if (entry.index < from) continue
        // The entry was compacted after this read began.
        if (found.length === 0 && entry.index > from) return found
        bytes += entry.data.length
        if (found.length > 0 && bytes > bytesMax) return found
        found.push(entry)
      }
    }
    return found
  }

  async term(index: LogIndex): Promise<Term> {
    if (index === this.#start.index) return this.#start.term
    const [entry] = await this.read(index, 0)
    return entry?.term ?? 0
  }

  compact(upTo: LogIndex): Promise<void> {
    return this.#moveStart(() => this.#removeUpTo(upTo))
  }

  reset(index: LogIndex, term: Term, hard: HardState): Promise<void> {
    return this.#moveStart(() => this.#replace({ index, term }, hard))
  }

  /** LevelDB may crash the process when it reads a damaged table, so its files are checked only at the start. */
  async *verify(): AsyncIterable<number> {}

  /** The database stays open. */
  async close(): Promise<void> {
    await Promise.allSettled([this.#startMoved])
  }

  /**
   * Runs these operations one after another, because LevelDB does not keep the order of concurrent writes.
   */
  #moveStart(run: () => Promise<void>): Promise<void> {
    this.#startMoved = this.#startMoved.then(run)
    return this.#startMoved
  }

  /**
   * First stores where the log begins, then removes the blocks before it. After a
   * crash in between, the next call removes them.
   */
  async #removeUpTo(upTo: LogIndex): Promise<void> {
    if (upTo <= this.#start.index) return
    const start = { index: upTo, term: await this.term(upTo) }
    await this.#write([{ type: 'put', key: startKey, value: encodeStart(start) }])
    this.#start = start
    const { gte: firstKept } = await this.#blocksFrom(upTo + 1)
    const old = await this.#db.keys({ gte: allBlocks.gte, lt: firstKept }).all()
    for (let at = 0; at < old.length; at += removedBlocksMax) {
      await this.#write(old.slice(at, at + removedBlocksMax).map(removeBlock))
    }
    // LevelDB frees disk space when it merges tables, and would not merge these for a long time.
    await this.#db.compactRange(allBlocks.gte, firstKept)
  }

  async #replace(start: Position, hard: HardState): Promise<void> {
    const old = await this.#db.keys(allBlocks).all()
    const { index } = start
    await this.#write([
      ...old.map(removeBlock),
      { type: 'put', key: startKey, value: encodeStart(start) },
      { type: 'put', key: stateKey, value: encodeState({ hard, commit: index, lastIndex: index }) },
    ])
    this.#start = start
    this.#lastIndex = index
  }

  /** Every write is synced. `journal.ts` relies on that. */
  async #write(operations: Operation[]): Promise<void> {
    try {
      await this.#db.batch(operations, { sync: true })
    } catch (error) {
      throw explained(this.#folder, error as Error)
    }
  }

  /** The range of blocks from the one that contains this index. */
  async #blocksFrom(index: LogIndex): Promise<BlockRange> {
    const upTo = { gte: allBlocks.gte, lte: blockKey(index), reverse: true, limit: 1 }
    const [first] = await this.#db.keys(upTo).all()
    return first ? { gte: first, lt: allBlocks.lt } : allBlocks
  }

  /** Removes whole blocks, and shortens the block that contains the cut. */
  async #truncation(from: LogIndex): Promise<Operation[]> {
    const operations: Operation[] = []
    for await (const [key, value] of this.#db.iterator(await this.#blocksFrom(from))) {
      const kept = this.#block(key, value).filter(({ index }) => index < from)
      operations.push(kept.length > 0 ? putBlock(kept) : { type: 'del', key })
    }
    return operations
  }

  /** Reads and checks every entry. Returns the two newest configurations, newest first. */
  async #check({ commit, lastIndex }: StateRecord, start: Position): Promise<Configuration[]> {
    const newest: Configuration[] = []
    let before = start
    for await (const [key, value] of this.#db.iterator(await this.#blocksFrom(start.index + 1))) {
      for (const entry of this.#block(key, value)) {
        if (entry.index <= start.index) continue
        if (entry.index !== before.index + 1 || entry.term < before.term) {
          const [here, there] = [entry, before].map(({ index, term }) => `${index} of term ${term}`)
          throw this.#damaged(`entry ${here} follows entry ${there}`)
        }
        if (entry.type === EntryType.configuration) newest.unshift(this.#configuration(entry))
        before = entry
      }
      newest.length = Math.min(newest.length, 2)
    }
    const written = Math.max(lastIndex, commit)
    if (before.index === written) return newest
    throw this.#damaged(`it ends at entry ${before.index}, but entry ${written} was written`)
  }

  #block(key: Buffer, value: Buffer): Entry[] {
    const entries = decodeBlock(value)
    if (entries && key.equals(blockKey((entries[0] as Entry).index))) return entries
    if (!entries && isIntact(value)) throw unknownEntryType(this.#folder)
    throw this.#damaged(`the block of entries at key ${key.toString('hex')} is damaged`)
  }

  #configuration({ index, data }: Entry): Configuration {
    const configuration = decodeConfiguration(data)
    if (configuration) return configuration
    throw this.#damaged(`entry ${index} is not a valid list of servers`)
  }

  #damaged(reason: string): Error {
    return damaged(this.#folder, reason)
  }
}

function blockKey(index: LogIndex): Buffer {
  const key = new ByteWriter(9)
  key.byte(blockPrefix)
  key.integer(index)
  return key.buffer
}

function removeBlock(key: Buffer): Operation {
  return { type: 'del', key }
}

function putBlock(entries: readonly Entry[]): Operation {
  return { type: 'put', key: blockKey((entries[0] as Entry).index), value: encodeBlock(entries) }
}
