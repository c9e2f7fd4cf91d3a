/**
 * Does to a log and its snapshots what a server does, in the folder given as argument. After each step it
 * prints a `Mark`, which describes what must survive from now on.
 */
import { writeSync } from 'node:fs'
import { join } from 'node:path'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Entry, HardState } from '../../../src/raft/core/types.ts'
import type { Chunks } from '../../../src/raft/ports.ts'
import { DiskLog } from '../../../src/raft/store/disk-log.ts'
import { FileSnapshotStore } from '../../../src/raft/store/snapshot-files.ts'
import { batchOf, entriesFrom, serversOf } from '../store/log-entries.ts'

export interface Mark {
  readonly hard: HardState
  readonly firstIndex: number
  /** Terms of the entries from `firstIndex` on. */
  readonly terms: readonly number[]
  /** Index of the newest snapshot; 0 if there is none. */
  readonly snapshot: number
}

export const identity = { node: 'server-a', cluster: 'dc1' }
/** Large enough that a few writes fill a file. */
export const entryBytes = 700

export function storesIn(folder: string): { log: DiskLog; snapshots: FileSnapshotStore } {
  return {
    // Small enough that some writes begin a new file.
    log: new DiskLog(join(folder, 'raft'), identity, { fileBytes: 8_192 }),
    snapshots: new FileSnapshotStore(join(folder, 'raft/snapshots'), silentLogger),
  }
}

async function* stateAt(index: number): Chunks {
  for (let part = 0; part < 5; part++) yield Buffer.alloc(3_000, `${index}/${part} `)
}

async function run(folder: string): Promise<void> {
  let { log, snapshots } = storesIn(folder)
  let mark: Mark = { hard: { term: 0, votedFor: undefined }, firstIndex: 1, terms: [], snapshot: 0 }
  const lastIndex = () => mark.firstIndex + mark.terms.length - 1
  const reached = (change: Partial<Mark>) => {
    mark = { ...mark, ...change }
    writeSync(1, `${JSON.stringify(mark)}\n`)
  }

  const append = (count: number, term: number, from = lastIndex() + 1) => {
    const kept = mark.terms.slice(0, from - mark.firstIndex)
    const entries: Entry[] = entriesFrom(from, Array<number>(count).fill(term), entryBytes)
    const hard = { term, votedFor: term % 2 ? 'server-b' : undefined }
    const truncateFrom = from <= lastIndex() ? from : undefined
    const written = log.persist(batchOf(entries, { hard, truncateFrom, commit: from - 1 }))
    return written.then(() => ({ hard, terms: [...kept, ...entries.map((entry) => entry.term)] }))
  }
  const snapshot = async (index: number) => {
    const meta = { index, term: 1, configuration: serversOf('a'), configurationIndex: 1 }
    await snapshots.write(meta, stateAt(index))
    reached({ snapshot: index })
  }
  const forgotten = (upTo: number) => ({
    firstIndex: upTo + 1,
    terms: mark.terms.slice(upTo + 1 - mark.firstIndex),
  })

  await log.open()
  reached({})
  for (const count of [1, 3, 60, 2]) reached(await append(count, 1))
  reached(await append(3, 2, 64))
  await snapshot(60)
  await log.compact(50)
  reached(forgotten(50))
  for (const count of [5, 1]) reached(await append(count, 2))
  await snapshot(70)
  const [tail] = await Promise.all([append(4, 3), log.compact(65)])
  reached({ ...tail, firstIndex: 66, terms: tail.terms.slice(66 - mark.firstIndex) })
  await log.close()
  ;({ log, snapshots } = storesIn(folder))
  await log.open()
  reached(await append(2, 3))
  await snapshot(200)
  await log.reset(200, 3, mark.hard)
  reached({ firstIndex: 201, terms: [] })
  for (const count of [2, 50, 1]) reached(await append(count, 4))
  await log.close()
}

if (import.meta.main) await run(process.argv[2] as string)
