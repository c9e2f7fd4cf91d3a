import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { isDeepStrictEqual } from 'node:util'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { SegmentedLog } from '../../../src/raft/store/segmented-log.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { batchOf, configurationEntry, entriesFrom, serversOf } from './log-entries.ts'
import { logStoreContract } from './log-store-contract.ts'
import { logOfFormat, type LogFormat } from './old-log.ts'

const identity = { node: 'server-a', cluster: 'dc1' }
let home: string
beforeEach(() => {
  home = memoryFolder('raft-log-')
})
afterEach(() => rmSync(home, { recursive: true, force: true }))

const storeIn = (folder: string, format: LogFormat = 2) =>
  new logOfFormat[format](join(home, folder), identity)

logStoreContract('format 2', {
  create: () => storeIn('log'),
  reopen: async (store) => {
    await store.close()
    return storeIn('log')
  },
  remove: () => {},
})

test('a log of format 1 is kept until the cluster can do without it, and then converted completely', async () => {
  const group = serversOf('a', 'b')
  const entries = [
    ...entriesFrom(1, [1, 1, 2, 2]),
    configurationEntry(5, group),
    ...entriesFrom(6, [3, 3], 700_000),
  ]
  const hard = { term: 4, votedFor: 'server-b' }
  const first = storeIn('log', 1)
  await first.open()
  await first.persist(batchOf(entries.map((each) => ({ ...each, term: Math.max(each.term, 2) }))))
  await first.persist(batchOf([], { hard, commit: 6 }))
  await first.compact(2)
  const expected = await first.open()
  const content = await first.read(3, Infinity)
  await first.close()

  const second = storeIn('log')
  expect(await second.open()).toEqual(expected)
  expect(existsSync(join(home, 'log/entries'))).toBe(false)
  await second.forgetOldReleases()
  await second.close()

  for (const start of ['converted', 'opened again']) {
    const log = storeIn('log', 1)
    expect(await log.open(), start).toEqual(expected)
    // `toEqual` would take half a minute for such long entries.
    expect(isDeepStrictEqual(await log.read(3, Infinity), content), start).toBe(true)
    expect(await log.term(2)).toBe(2)
    expect(existsSync(join(home, 'log/entries'))).toBe(true)
    await log.close()
  }
})

test('a log that cannot be converted, because the disk is full, stays as it is', async () => {
  const entries = entriesFrom(1, [1, 1, 2])
  const old = storeIn('log', 1)
  await old.open()
  await old.persist(batchOf(entries))
  await old.forgetOldReleases()
  await old.close()

  const full = vi.spyOn(SegmentedLog.prototype, 'persist').mockRejectedValueOnce(new Error('ENOSPC'))
  const log = storeIn('log')
  expect(await log.open()).toMatchObject({ lastIndex: 3 })
  full.mockRestore()
  expect(existsSync(join(home, 'log/entries'))).toBe(false)
  await log.persist(batchOf(entriesFrom(4, [2])))
  await log.close()

  const next = storeIn('log')
  expect(await next.open()).toMatchObject({ lastIndex: 4 })
  expect(await next.read(1, Infinity)).toEqual([...entries, ...entriesFrom(4, [2])])
  expect(existsSync(join(home, 'log/entries'))).toBe(true)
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
