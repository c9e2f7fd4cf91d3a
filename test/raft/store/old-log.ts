/** Writes a log of format 1, as releases 0.1.0 and 0.2.0 did. `../formats.test.ts` pins the bytes. */
import { entryHeadBytes } from '../../../src/raft/bytes.ts'
import type { Entry, HardState } from '../../../src/raft/core/types.ts'
import { blockKey } from '../../../src/raft/store/level-log.ts'
import { openDatabase } from '../../../src/raft/store/leveldb/database.ts'
import type { Position } from '../../../src/raft/store/log-record.ts'
import { begin, encodeIdentity, seal, type StateRecord } from '../../../src/raft/store/record.ts'

/** Encodes the index of the first entry, then all entries. There must be at least one. */
export function encodeBlock(entries: readonly Entry[]): Buffer {
  const size = entries.reduce((sum, { data }) => sum + entryHeadBytes + data.length, 12)
  const writer = begin(size)
  writer.integer((entries[0] as Entry).index)
  for (const entry of entries) writer.entry(entry)
  return seal(writer)
}

export function encodeState({ hard, commit, lastIndex }: StateRecord): Buffer {
  const votedFor = hard.votedFor ?? ''
  const writer = begin(32 + Buffer.byteLength(votedFor))
  writer.integer(hard.term)
  writer.integer(commit)
  writer.integer(lastIndex)
  writer.text(votedFor)
  return seal(writer)
}

export function encodeStart({ index, term }: Position): Buffer {
  const writer = begin(20)
  writer.integer(index)
  writer.integer(term)
  return seal(writer)
}

interface OldLog {
  readonly node?: string
  readonly cluster?: string
  readonly hard?: HardState
  /** Each is a synced write. The entries of the earlier ones are committed. */
  readonly blocks: readonly (readonly Entry[])[]
  /** Where a compaction has moved the start. It also moves all writes from the journal into tables. */
  readonly start?: Position
}

/** The newest writes stay in LevelDB's journal, as after a crash. */
export async function writeOldLog(folder: string, log: OldLog): Promise<void> {
  const { node = 'server-a', cluster = 'dc1', hard = { term: 1, votedFor: undefined }, blocks, start } = log
  const database = await openDatabase(folder)
  const write = (...pairs: (readonly [key: string | Buffer, value: Buffer])[]) =>
    database.batch(
      pairs.map(([key, value]) => ({ type: 'put', key: Buffer.from(key), value })),
      { sync: true },
    )
  await write(
    ['i', encodeIdentity({ format: 1, node, cluster })],
    ['s', encodeState({ hard, commit: 0, lastIndex: 0 })],
  )
  for (const block of blocks) {
    const { index } = block[0] as Entry
    const state = encodeState({ hard, commit: index - 1, lastIndex: index + block.length - 1 })
    await write([blockKey(index), encodeBlock(block)], ['s', state])
  }
  if (start) {
    await write(['a', encodeStart(start)])
    await database.compactRange(Buffer.alloc(0), Buffer.from([0xff]))
  }
  await database.close()
}
