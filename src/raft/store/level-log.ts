import { ByteWriter } from '../bytes.ts'
import { decodeConfiguration } from '../core/membership.ts'
import { EntryType, type Configuration, type Entry, type LogIndex } from '../core/types.ts'
import type { StoredLog } from '../ports.ts'
import type { Database } from './leveldb/database.ts'
import { damaged, unknownEntryType } from './log-errors.ts'
import type { Position } from './log-record.ts'
import { decodeBlock, decodeStart, decodeState, isIntact, type StateRecord } from './record.ts'

const stateKey = Buffer.from('s')
/** Holds the position where the log begins. Missing until entries are compacted. Blocks may still contain older entries. */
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

/** Reads a log of format 1, which 0.1.0 and 0.2.0 created in LevelDB, so that it can be converted. */
export class LevelLog {
  readonly #folder: string
  readonly #db: Database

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
    const [configuration = noServers, previousConfiguration = noServers] = configurations
    const { hard, commit, lastIndex } = state
    const range = { firstIndex: start.index + 1, lastIndex, beforeTerm: start.term }
    return { hard, commit, ...range, configuration, previousConfiguration }
  }

  /** Call after `open`, which checks them. Yields the entries from this index on, a block at a time. */
  async *entriesFrom(from: LogIndex): AsyncGenerator<readonly Entry[]> {
    for await (const [key, value] of this.#db.iterator(await this.#blocksFrom(from)))
      yield this.#block(key, value).filter(({ index }) => index >= from)
  }

  /** The range of blocks from the one that contains this index. */
  async #blocksFrom(index: LogIndex): Promise<BlockRange> {
    const upTo = { gte: allBlocks.gte, lte: blockKey(index), reverse: true, limit: 1 }
    const [first] = await this.#db.keys(upTo).all()
    return first ? { gte: first, lt: allBlocks.lt } : allBlocks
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

export function blockKey(index: LogIndex): Buffer {
  const key = new ByteWriter(9)
  key.byte(blockPrefix)
  key.integer(index)
  return key.buffer
}
