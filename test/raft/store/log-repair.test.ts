import { existsSync, readFileSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import type { HardState } from '../../../src/raft/core/types.ts'
import type { StoredLog } from '../../../src/raft/ports.ts'
import { DiskLog } from '../../../src/raft/store/disk-log.ts'
import { openDatabase } from '../../../src/raft/store/leveldb/database.ts'
import { manifestIn } from '../../../src/raft/store/leveldb/journal.ts'
import { Metadata } from '../../../src/raft/store/metadata.ts'
import { decodeIdentity } from '../../../src/raft/store/record.ts'
import { SegmentedLog } from '../../../src/raft/store/segmented-log.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { batchOf, entriesFrom, serversOf } from './log-entries.ts'
import { writeOldLog } from './old-log.ts'

let home: string
beforeEach(() => {
  home = memoryFolder('raft-repair-')
})
afterEach(() => rmSync(home, { recursive: true, force: true }))

interface Choices {
  readonly node?: string
  readonly snapshotIndex?: number
  readonly acceptsLoss?: boolean
}

function logHere({ node = 'a', snapshotIndex: index, acceptsLoss = false }: Choices = {}): DiskLog {
  const meta = { term: 2, configuration: serversOf('a', 'b'), configurationIndex: 1, size: 1 }
  const snapshots = { newest: async () => (index === undefined ? undefined : { ...meta, index }) }
  const repair = { log: silentLogger, snapshots, acceptsLoss }
  return new DiskLog(home, { node, cluster: 'dc1' }, { fileBytes: 4_096, repair })
}

async function opened(choices?: Choices): Promise<StoredLog> {
  const log = logHere(choices)
  return log.open().finally(() => log.close())
}

const hard: HardState = { term: 3, votedFor: 'b' }
const entries = entriesFrom(1, Array<number>(20).fill(2), 900)
const endUnknown = { index: Number.MAX_SAFE_INTEGER, term: 3 }
const endKnown = { index: 20, term: 2 }

/** Twenty writes in three files. Only the last write has the newest term and vote. */
async function fill({
  isOnlyVoter = false,
  ...choices
}: Choices & { isOnlyVoter?: boolean } = {}): Promise<DiskLog> {
  const log = logHere(choices)
  await log.open()
  for (const entry of entries) {
    const batch = batchOf([entry], { commit: entry.index - 1, ...(entry.index === 20 && { hard }) })
    await log.persist({ ...batch, notes: { isCatchingUp: false, isOnlyVoter } })
  }
  return log
}

const written = async (choices?: Parameters<typeof fill>[0]): Promise<void> => (await fill(choices)).close()
const file = (number: number): string => join(home, `entries/000000000${number}.log`)
const usedBytes = (path: string): number => readFileSync(path).findLastIndex((byte) => byte !== 0) + 1
const zero = (path: string, from: number): void => writeFileSync(path, readFileSync(path).fill(0, from))

function flip(path: string, at: number): void {
  const bytes = readFileSync(path)
  bytes.writeUInt8(bytes.readUInt8(at) ^ 4, at)
  writeFileSync(path, bytes)
}

/** As a clean-up job does. It hits the journal of LevelDB too. */
function removeAllLogs(): void {
  for (const name of readdirSync(home, { recursive: true, encoding: 'utf8' })) {
    if (name.endsWith('.log')) rmSync(join(home, name))
  }
}

/** Does what release 0.3.0 does, which knows no metadata. Returns the format that it sees. */
async function asOlderRelease(
  use: (log: SegmentedLog) => Promise<void> = async () => {},
): Promise<number | undefined> {
  const database = await openDatabase(home)
  const format = decodeIdentity((await database.get(Buffer.from('i'))) as Buffer)?.format
  const log = new SegmentedLog(home)
  if (format === 2) await log.open().then(() => use(log))
  await Promise.all([log.close(), database.close()])
  return format
}

describe('at the start', () => {
  test.each([
    ['the newest file is cut within a record', () => truncateSync(file(3), 1_500), endUnknown],
    [
      'the newest file is cut between two records',
      () => truncateSync(file(3), usedBytes(file(3)) / 2),
      endUnknown,
    ],
    ['the newest file is empty', () => truncateSync(file(3), 0), endUnknown],
    ['the newest file is missing', () => rmSync(file(3)), endUnknown],
    ['the second half of the newest file is zeros', () => zero(file(3), usedBytes(file(3)) / 2), endUnknown],
    ['the last write lacks a sector', () => zero(file(3), usedBytes(file(3)) - 600), endUnknown],
    ['a bit of the last write is wrong', () => flip(file(3), usedBytes(file(3)) - 100), endUnknown],
    ['all files are missing', () => rmSync(join(home, 'entries'), { recursive: true }), endUnknown],
    ['everything named *.log is missing', removeAllLogs, endUnknown],
    ['a bit earlier in the newest file is wrong', () => flip(file(3), 1_500), endKnown],
    ['a bit of the first record is wrong', () => flip(file(1), 3), endKnown],
    ['a file in the middle is cut', () => truncateSync(file(2), 2_000), endKnown],
    ['a file in the middle is missing', () => rmSync(file(2)), endKnown],
  ])('if %s, the log keeps its vote and what is intact, and records the loss', async (_, damage, loss) => {
    await written()
    damage()
    for (const start of ['first start', 'second start']) {
      const log = logHere()
      const stored = await log.open()
      expect(stored.hard, start).toMatchObject({ ...hard, loss })
      expect(stored.lastIndex).toBeLessThan(20)
      expect(await log.read(1, Infinity)).toEqual(entries.slice(0, stored.lastIndex))
      await log.close()
    }
  })

  test('older releases refuse the log until the repair has ended', async () => {
    await written()
    flip(file(2), 1_500)
    await opened()
    expect(readdirSync(join(home, 'damaged'))).toEqual(
      expect.arrayContaining(['0000000002.log', '0000000003.log']),
    )
    expect(await asOlderRelease()).toBeGreaterThan(2)
    const log = logHere()
    const { lastIndex, hard: marked } = await log.open()
    await log.persist(batchOf(entries.slice(lastIndex), { hard: marked }))
    await log.persist(batchOf([], { hard, commit: 20 }))
    await log.close()
    expect(await opened()).toMatchObject({ lastIndex: 20, hard })
    expect((await opened()).hard.loss).toBeUndefined()
    expect(await asOlderRelease()).toBe(2)
  })

  test('the newest file is missed even after a crash that no checkpoint preceded', async () => {
    const log = logHere()
    await log.open()
    for (const entry of entries.slice(0, 5)) await log.persist(batchOf([entry]))
    const metadata = readFileSync(join(home, 'metadata')).fill(0, 8_192)
    await log.close()
    writeFileSync(join(home, 'metadata'), metadata)
    rmSync(file(2))
    expect((await opened()).hard.loss?.reason).toContain('0000000002.log is missing')
  })

  test.each([
    ['damaged', () => flip(file(1), 1_500)],
    ['missing', () => rmSync(file(1))],
  ])('a %s file that the snapshot covers costs nothing, not even on a single server', async (_, damage) => {
    await written({ isOnlyVoter: true })
    damage()
    const stored = await opened({ snapshotIndex: 10 })
    expect([stored.firstIndex, stored.lastIndex, stored.hard]).toEqual([5, 20, hard])
  })

  test.each([
    ['the metadata is missing', () => rmSync(join(home, 'metadata'))],
    ['the metadata is zeros', () => zero(join(home, 'metadata'), 0)],
    [
      'the manifest of LevelDB is damaged',
      () => flip(join(home, readFileSync(join(home, 'CURRENT'), 'utf8').trim()), 9),
    ],
    [
      'the manifest of LevelDB is missing',
      () => rmSync(join(home, readFileSync(join(home, 'CURRENT'), 'utf8').trim())),
    ],
  ])('nothing is lost if only %s', async (_, damage) => {
    await written()
    damage()
    const stored = await opened()
    expect([stored.lastIndex, stored.hard]).toEqual([20, hard])
  })

  test('one damaged copy of the metadata does no harm', async () => {
    await written()
    flip(join(home, 'metadata'), 20)
    rmSync(file(3))
    expect((await opened()).hard).toMatchObject({ ...hard, loss: endUnknown })
  })

  test('a single server stops and leaves its files alone, until an operator accepts the loss', async () => {
    await written({ isOnlyVoter: true })
    truncateSync(file(3), 1_500)
    const before = readFileSync(file(3))
    await expect(opened()).rejects.toThrow(
      /0000000003\.log has 1500 of.*no other server has this data.*peers\.json/,
    )
    expect(readFileSync(file(3))).toEqual(before)
    expect((await opened({ acceptsLoss: true })).lastIndex).toBe(13)
  })

  test('a damaged log of format 1 begins anew, with its vote', async () => {
    await writeOldLog(home, { node: 'a', hard, blocks: [entries] })
    const metadata = new Metadata(home)
    await metadata.save({ node: 'a', format: 1, manifest: await manifestIn(home), hard })
    await metadata.close()
    removeAllLogs()
    expect(await opened()).toMatchObject({ lastIndex: 0, hard: { ...hard, loss: endUnknown } })
  })
})

describe('after an older release has used the log', () => {
  const later = { term: 7, votedFor: 'c' }
  const goOn = async (log: SegmentedLog): Promise<void> => {
    for (const entry of entriesFrom(21, Array<number>(30).fill(7), 900))
      await log.persist(batchOf([entry], { hard: later }))
    await log.compact(45)
  }

  test('the metadata raises no alarm, and its vote is outdated', async () => {
    await written()
    await asOlderRelease(goOn)
    expect(existsSync(file(3))).toBe(false)
    const stored = await opened()
    expect([stored.lastIndex, stored.hard, stored.notes]).toEqual([50, later, undefined])
  })

  test.each([
    ['it', () => asOlderRelease(goOn).then(() => truncateSync(file(4), 1_500))],
    [
      'a lost metadata file',
      async () => {
        rmSync(join(home, 'metadata'))
        truncateSync(file(3), 1_500)
      },
    ],
  ])(
    'a lost tail after %s leaves the vote unknown, so only a new node may use the log',
    async (_, damage) => {
      await written()
      await damage()
      for (const start of ['first start', 'second start']) {
        await expect(opened(), start).rejects.toMatchObject({ code: 'raft.identity-lost' })
      }
      expect((await opened({ node: 'new' })).hard.loss).toMatchObject({ index: 0, term: 0 })
      await expect(opened()).rejects.toThrow('it belongs to server new')
    },
  )
})

describe('while the log is open', () => {
  async function verify(log: DiskLog): Promise<readonly number[]> {
    const steps = []
    for await (const bytes of log.verify()) steps.push(bytes)
    return steps
  }

  test.each([
    ['a wrong bit in an old file', () => flip(file(1), 1_500)],
    ['a wrong bit in the current file', () => flip(file(3), 1_500)],
    ['a cut file', () => truncateSync(file(2), usedBytes(file(2)) - 1)],
    ['a missing file', () => rmSync(file(3))],
  ])('verification finds %s, and compaction removes it', async (_, damage) => {
    const log = await fill()
    await log.persist(batchOf([], { hard, commit: 20 }))
    await log.persist(batchOf(entriesFrom(21, [3]), { hard, commit: 20 }))
    expect(await verify(log)).toHaveLength(3)
    damage()
    await expect(verify(log)).rejects.toMatchObject({ damage: expect.stringMatching(/entries\/\d+\.log: /) })
    await log.compact(21)
    await verify(log)
    await log.close()
    const stored = await opened()
    expect([stored.firstIndex, stored.hard]).toEqual([22, hard])
  })

  test('a missing file is damage to a reader, and not a compaction', async () => {
    const log = await fill()
    rmSync(file(1))
    await expect(log.read(1, Infinity)).rejects.toHaveProperty('damage')
    await log.close()
  })

  test('verification writes the metadata again if it is gone', async () => {
    const log = await fill()
    rmSync(join(home, 'metadata'))
    await verify(log)
    await log.close()
    rmSync(file(3))
    expect((await opened()).hard).toMatchObject({ ...hard, loss: endUnknown })
  })
})
