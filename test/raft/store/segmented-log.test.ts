import { cpSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { open as openFile, type FileHandle } from 'node:fs/promises'
import { constants } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { explained } from '../../../src/raft/store/log-errors.ts'
import { LogFiles } from '../../../src/raft/store/log-files.ts'
import { SegmentedLog } from '../../../src/raft/store/segmented-log.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { isFull } from '../../support/full.ts'
import { batchOf, entriesFrom } from './log-entries.ts'

let home: string
beforeEach(() => {
  home = memoryFolder('raft-log-')
})
afterEach(() => rmSync(home, { recursive: true, force: true }))

const logIn = (folder: string, fileBytes?: number) => new SegmentedLog(join(home, folder), fileBytes)

test('the group of the data directory can read the files for a backup, others cannot', async () => {
  const log = logIn('log')
  await log.open()
  const { mode } = statSync(join(home, 'log/entries/0000000001.log'))
  // The umask of the process may take the permission of the group away, but never gives one to others.
  expect(mode & 0o777).toBe(0o640 & ~process.umask())
  await log.close()
})

describe('damage', () => {
  const entries = entriesFrom(1, [1, 1, 1, 2, 2, 3], 40)
  const file = () => join(home, 'log/entries/0000000001.log')

  /** Small, because it is read and written for each byte of the log. */
  const fileBytes = 4_096

  /** Returns where each write ends. */
  async function written(): Promise<readonly number[]> {
    const log = logIn('log', fileBytes)
    await log.open()
    const ends = []
    for (const batch of [
      batchOf(entries.slice(0, 3)),
      batchOf(entries.slice(3, 5), { commit: 3 }),
      batchOf(entries.slice(5), { commit: 5 }),
    ]) {
      await log.persist(batch)
      ends.push(readFileSync(file()).findLastIndex((byte) => byte !== 0) + 1)
    }
    await log.close()
    return ends
  }

  test('a single wrong bit is refused, with the file and a remedy, unless it changes nothing', async () => {
    const end = (await written()).at(-1) as number
    const bytes = readFileSync(file())
    let refused = 0
    // Every field of four bytes is hit either way.
    const stride = isFull ? 1 : 3
    for (let at = 0; at < end; at += stride) {
      const wrong = Buffer.from(bytes)
      wrong.writeUInt8(wrong.readUInt8(at) ^ (1 << (at % 8)), at)
      writeFileSync(file(), wrong)
      const log = logIn('log')
      const outcome = await log.open().catch((error: Error) => error.message)
      if (typeof outcome === 'string') {
        refused += 1
        expect(outcome).toMatch(/0000000001\.log.*; if the other servers have a leader/)
      } else expect(await log.read(1, Infinity)).toEqual(entries)
      await log.close()
    }
    // Only the bytes that fill up a record are not covered.
    expect(refused).toBeGreaterThan((end - 3 * 32) / stride)
  })

  test('a last write that lacks a sector was never acknowledged and is dropped', async () => {
    const [, before = 0, end = 0] = await written()
    const bytes = readFileSync(file())
    writeFileSync(file(), bytes.fill(0, before, end))
    const log = logIn('log')
    expect(await log.open()).toMatchObject({ lastIndex: 5, commit: 3 })
    await log.close()
  })

  test('a missing sector is damage if another write follows', async () => {
    const log = logIn('log')
    await log.open()
    for (const index of [1, 2]) await log.persist(batchOf(entriesFrom(index, [1], 2_000)))
    await log.close()
    writeFileSync(file(), readFileSync(file()).fill(0, 1_024, 1_536))
    await expect(logIn('log').open()).rejects.toThrow(/0000000001\.log is damaged at byte 0;/)
  })

  test('the end of the log in an earlier file must not be missing', async () => {
    const log = logIn('log')
    await log.open()
    for (let index = 1; index <= 30; index++) await log.persist(batchOf(entriesFrom(index, [1], 100_000)))
    await log.close()
    expect(readdirSync(join(home, 'log/entries')).length).toBeGreaterThan(1)
    const bytes = readFileSync(file())
    writeFileSync(file(), bytes.fill(0, bytes.length / 2))
    await expect(logIn('log').open()).rejects.toThrow(/write \d+ follows write \d+ in 0000000002\.log/)
  })
})

test('what a crash left of a write does not follow the next one', async () => {
  const log = logIn('log')
  await log.open()
  await log.persist(batchOf(entriesFrom(1, [1])))
  cpSync(join(home, 'log'), join(home, 'before'), { recursive: true })
  await log.persist(batchOf(entriesFrom(2, [1, 1, 1], 2_000)))
  await log.close()
  const name = 'entries/0000000001.log'
  const [before, after] = ['before', 'log'].map((folder) => readFileSync(join(home, folder, name))) as [
    Buffer,
    Buffer,
  ]
  // All sectors but the last of the write reached the disk.
  const last = Math.floor(after.findLastIndex((byte) => byte !== 0) / 512) * 512
  before.copy(after, last, last, last + 512)
  writeFileSync(join(home, 'log', name), after)

  const next = logIn('log')
  expect(await next.open()).toMatchObject({ lastIndex: 1 })
  await next.persist(batchOf(entriesFrom(2, [2])))
  await next.close()
  const again = logIn('log')
  expect(await again.open()).toMatchObject({ lastIndex: 2 })
  expect(await again.read(1, Infinity)).toEqual([...entriesFrom(1, [1]), ...entriesFrom(2, [2])])
  await again.close()
})

test('after a snapshot, entries may be replaced whose file is the first one left', async () => {
  const open = () => logIn('log', 2_048)
  const log = open()
  await log.open()
  await log.reset(10, 1, { term: 1, votedFor: undefined })
  for (const index of [11, 13]) {
    await log.persist(batchOf(entriesFrom(index, [1, 1], 900), { commit: 10 }))
  }
  const next = entriesFrom(11, [2, 2])
  await log.persist(batchOf(next, { truncateFrom: 11, commit: 12 }))
  await log.compact(11)
  await log.close()
  expect(readdirSync(join(home, 'log/entries'))).not.toContain('0000000001.log')
  const again = open()
  expect(await again.open()).toMatchObject({ firstIndex: 12, lastIndex: 12, beforeTerm: 2 })
  expect(await again.read(12, Infinity)).toEqual(next.slice(1))
  await again.close()
})

test('a write that a killed process left in the cache is durable once the log is open', async () => {
  const log = logIn('log')
  await log.open()
  await log.persist(batchOf(entriesFrom(1, [1])))
  await log.close()
  const handle = await openFile(join(home, 'log/entries/0000000001.log'))
  const synced = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'datasync')
  await handle.close()
  const next = logIn('log')
  await next.open()
  expect(synced).toHaveBeenCalledOnce()
  synced.mockRestore()
  await next.close()
})

test('after a burst, compaction removes the files that are no longer needed', async () => {
  const count = (): number => readdirSync(join(home, 'log/entries')).length
  const log = logIn('log')
  await log.open()
  for (let index = 1; index <= 80; index += 4) {
    await log.persist(batchOf(entriesFrom(index, [1, 1, 1, 1], 250_000)))
  }
  expect(count()).toBeGreaterThan(4)
  await log.compact(79)
  // The current file, and perhaps the next one.
  expect(count()).toBeLessThanOrEqual(2)
  expect((await log.read(80, Infinity)).length).toBe(1)
  await log.close()
})

/** Node.js has no name for this error. */
const overQuota = Object.assign(new Error('Unknown system error -122, write'), {
  errno: -constants.errno.EDQUOT,
})

test.each([
  ['disk', Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })],
  ['quota', overQuota],
])('if the %s is nearly used up, the log goes on in smaller files', async (_, full) => {
  const log = logIn('log')
  await log.open()
  const file = await openFile(join(home, 'log/entries/0000000001.log'))
  const everyFile = Object.getPrototypeOf(file) as FileHandle
  await file.close()
  const { write } = everyFile
  const spy = vi.spyOn(everyFile, 'write').mockImplementation(function (
    this: FileHandle,
    ...args: unknown[]
  ) {
    return (args[3] as number) + (args[2] as number) > 262_144
      ? Promise.reject(full)
      : Reflect.apply(write, this, args)
  } as typeof write)
  const entries = entriesFrom(
    1,
    Array.from({ length: 20 }, () => 1),
    100_000,
  )
  for (const entry of entries) await log.persist(batchOf([entry]))
  spy.mockRestore()
  const sizes = readdirSync(join(home, 'log/entries')).map(
    (name) => statSync(join(home, 'log/entries', name)).size,
  )
  expect(sizes.length).toBeGreaterThan(5)
  expect(new Set(sizes.slice(1))).toEqual(new Set([262_144]))
  await log.close()
  const next = logIn('log')
  await next.open()
  expect(await next.read(1, Infinity)).toEqual(entries)
  await next.close()
})

test.each([
  ['ENOSPC', 'disk-full'],
  ['EMFILE', 'out-of-files'],
])('a write that fails with %s can be repeated', async (code, shortage) => {
  const log = logIn('log', 4_096)
  await log.open()
  const entries = entriesFrom(1, [1, 1], 5_000)
  const failing = vi
    .spyOn(LogFiles.prototype, 'create')
    .mockRejectedValue(Object.assign(new Error(code), { code }))
  await expect(log.persist(batchOf(entries))).rejects.toMatchObject({ shortage })
  failing.mockRestore()
  await log.persist(batchOf(entries))
  expect(await log.read(1, Infinity)).toEqual(entries)
  await log.close()
})

test('after a failed sync, nothing more is written', async () => {
  const log = logIn('log', 4_096)
  await log.open()
  const error = Object.assign(new Error('EIO'), { code: 'EIO' })
  const failing = vi.spyOn(LogFiles.prototype, 'create').mockRejectedValue(error)
  await expect(log.persist(batchOf(entriesFrom(1, [1], 5_000)))).rejects.not.toHaveProperty('shortage')
  failing.mockRestore()
  await expect(log.persist(batchOf(entriesFrom(1, [1])))).rejects.toThrow('EIO')
  await log.close()
})

test('a write waits for a few syncs at most, even if it needs a new file', async () => {
  const log = logIn('log', 4 * 1_048_576)
  await log.open()
  const handle = await openFile(join(home, 'log/entries/0000000001.log'))
  const synced = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'datasync')
  await handle.close()
  await log.persist(batchOf(entriesFrom(1, Array<number>(12).fill(1), 250_000)))
  await log.persist(batchOf(entriesFrom(13, Array<number>(40).fill(1), 250_000)))
  expect(synced.mock.calls.length).toBeLessThanOrEqual(3)
  synced.mockRestore()
  await log.close()
})

test('an exceeded quota is explained like a full disk', () => {
  expect(explained('/data/raft', overQuota).message).toMatch(
    /: the disk quota is exhausted; free some disk space/,
  )
})
