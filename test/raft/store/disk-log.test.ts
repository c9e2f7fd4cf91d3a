import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { isDeepStrictEqual } from 'node:util'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { DiskLog } from '../../../src/raft/store/disk-log.ts'
import { SegmentedLog } from '../../../src/raft/store/segmented-log.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { configurationEntry, entriesFrom, serversOf } from './log-entries.ts'
import { logStoreContract } from './log-store-contract.ts'
import { writeOldLog } from './old-log.ts'

const identity = { node: 'server-a', cluster: 'dc1' }
let home: string
beforeEach(() => {
  home = memoryFolder('raft-log-')
})
afterEach(() => rmSync(home, { recursive: true, force: true }))

const storeIn = (folder: string) => new DiskLog(join(home, folder), identity)

logStoreContract('format 2', {
  create: () => storeIn('log'),
  reopen: async (store) => {
    await store.close()
    return storeIn('log')
  },
  remove: () => {},
})

test('a log of format 1 is converted completely when it is opened', async () => {
  const group = serversOf('a', 'b')
  const blocks = [
    entriesFrom(1, [1]),
    [...entriesFrom(2, [1, 1, 1]), configurationEntry(5, group)],
    entriesFrom(6, [3, 3], 700_000),
    entriesFrom(8, [3]),
  ]
  const hard = { term: 4, votedFor: 'server-b' }
  await writeOldLog(join(home, 'log'), { hard, blocks, start: { index: 2, term: 1 } })
  for (const start of ['converted', 'opened again']) {
    const log = storeIn('log')
    const expected = { hard, commit: 7, firstIndex: 3, lastIndex: 8, beforeTerm: 1, configuration: group }
    expect(await log.open(), start).toMatchObject(expected)
    // `toEqual` would take half a minute for such long entries.
    expect(isDeepStrictEqual(await log.read(3, Infinity), blocks.flat().slice(2)), start).toBe(true)
    expect(existsSync(join(home, 'log/entries'))).toBe(true)
    await log.close()
  }
})

test('a log of format 1 that the disk has no room to convert is refused, and stays whole', async () => {
  const entries = entriesFrom(1, [1, 1, 2])
  await writeOldLog(join(home, 'log'), { blocks: [entries] })
  const noSpace = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
  const full = vi.spyOn(SegmentedLog.prototype, 'persist').mockRejectedValueOnce(noSpace)
  await expect(storeIn('log').open()).rejects.toThrow(/no room for a converted copy; free as much space/)
  full.mockRestore()
  expect(existsSync(join(home, 'log/entries'))).toBe(false)

  const next = storeIn('log')
  await next.open()
  expect(await next.read(1, Infinity)).toEqual(entries)
  await next.close()
})

test('a log without its files is refused', async () => {
  const log = storeIn('log')
  await log.open()
  await log.close()
  rmSync(join(home, 'log/entries'), { recursive: true })
  await expect(storeIn('log').open()).rejects.toThrow(
    /its files are missing; if the other servers have a leader/,
  )
})

test('a writer killed with -9 loses nothing that it acknowledged', async () => {
  const writer = spawn(
    process.execPath,
    [join(import.meta.dirname, 'endless-writer.ts'), join(home, 'log')],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  let acknowledged = 0
  for await (const line of createInterface(writer.stdout)) {
    acknowledged = Number(line)
    if (acknowledged === 500) writer.kill('SIGKILL')
  }
  if (writer.signalCode === null) await once(writer, 'exit')
  const store = storeIn('log')
  const { lastIndex } = await store.open()
  expect(lastIndex).toBeGreaterThanOrEqual(acknowledged)
  expect(lastIndex % 5).toBe(0)
  const stored = await store.read(1, Number.MAX_SAFE_INTEGER)
  // There are thousands if this process was slow to read what the writer said.
  expect(isDeepStrictEqual(stored, entriesFrom(1, Array<number>(lastIndex).fill(1), 1_000))).toBe(true)
  await store.close()
})
