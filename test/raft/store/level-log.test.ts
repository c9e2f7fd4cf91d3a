import {
  chmodSync,
  cpSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Entry, EntryType } from '../../../src/raft/core/types.ts'
import { DiskLog } from '../../../src/raft/store/disk-log.ts'
import { encodeIdentity } from '../../../src/raft/store/record.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { entriesFrom } from './log-entries.ts'
import { writeOldLog } from './old-log.ts'

const identity = { node: 'server-a', cluster: 'dc1' }
let home: string
beforeEach(() => {
  home = memoryFolder('raft-log-')
})
afterEach(() => rmSync(home, { recursive: true, force: true }))

const storeIn = (folder: string) => new DiskLog(join(home, folder), identity)

/** The error with which a store refuses to open. */
async function refusalOf(store: DiskLog): Promise<string> {
  return store.open().then(
    () => 'opened',
    (error: Error) => error.message,
  )
}

test('only the owner and the group can read the log, also one that others could read before', async () => {
  const folder = join(home, 'log')
  mkdirSync(folder, { mode: 0o775 })
  chmodSync(folder, 0o775)
  const store = storeIn('log')
  await store.open()
  await store.close()
  expect(statSync(folder).mode & 0o777).toBe(0o770)
})

describe('an unusable folder is refused', () => {
  test('while another process uses it', async () => {
    const holder = storeIn('log')
    await holder.open()
    expect(await refusalOf(storeIn('log'))).toMatch(
      /raft-log-.*another process is using it; stop that process/,
    )
    await holder.close()
  })

  test('when a later version wrote it, without changing anything in it', async () => {
    const [entry] = entriesFrom(1, [1])
    await writeOldLog(join(home, 'log'), { blocks: [[{ ...entry, type: 9 as EntryType } as Entry]] })
    const unknown =
      'it contains entries of a type that this version does not support; use the version that wrote it'
    expect(await refusalOf(storeIn('log'))).toContain(unknown)

    const database = new Level<Buffer, Buffer>(join(home, 'log'), {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
      compression: false,
    } as object)
    await database.put(Buffer.from('i'), encodeIdentity({ format: 3, ...identity }))
    await database.close()
    const other = 'it has format 3, but this version reads formats up to 2; use the version that wrote it'
    expect(await refusalOf(storeIn('log'))).toContain(other)
  })

  test.each([
    { node: 'server-b', cluster: 'dc1', remedy: 'choose the data directory of this server, or a new one' },
    {
      node: 'server-a',
      cluster: 'dc2',
      remedy: /"snapshot save".* new .* as dc2, then "snapshot restore"/,
    },
  ])('when it belongs to another server: $node of $cluster', async ({ remedy, ...other }) => {
    const owner = storeIn('log')
    await owner.open()
    await owner.close()
    const refusal = await refusalOf(new DiskLog(join(home, 'log'), other))
    expect(refusal).toContain(
      `it belongs to server server-a of dc1, but this is server ${other.node} of ${other.cluster}`,
    )
    expect(refusal).toMatch(remedy)
    const again = storeIn('log')
    await again.open()
    await again.close()
  })
})

function withWrongBit(bytes: Buffer, at: number): Buffer {
  const wrong = Buffer.from(bytes)
  wrong.writeUInt8(wrong.readUInt8(at) ^ (1 << (at % 8)), at)
  return wrong
}

describe('damage in a log of format 1 is detected', () => {
  const entries = entriesFrom(1, [1, 1, 1, 2, 2, 3], 40)

  /** A copy of a log as a crash leaves it: the newest writes are in LevelDB's journal. */
  async function written(start?: { index: number; term: number }): Promise<string> {
    const blocks = [entries.slice(0, 3), entries.slice(3, 5), entries.slice(5)]
    await writeOldLog(join(home, 'log'), { blocks, ...(start && { start }) })
    cpSync(join(home, 'log'), join(home, 'crashed'), { recursive: true })
    const journal = readdirSync(join(home, 'crashed')).find((name) => name.endsWith('.log'))
    return join(home, 'crashed', journal as string)
  }

  test('a log left by a crash opens with the same content', async () => {
    await written()
    const store = storeIn('crashed')
    expect(await store.open()).toMatchObject({ lastIndex: 6, commit: 5 })
    expect(await store.read(1, 10_000)).toEqual(entries)
    await store.close()
  })

  test('a single wrong bit in the newest writes is refused, with the file and a remedy', async () => {
    const journal = await written()
    const bytes = readFileSync(journal)
    for (let at = 0; at < bytes.length; at++) {
      writeFileSync(journal, withWrongBit(bytes, at))
      expect(await refusalOf(storeIn('crashed'))).toMatch(
        /\d+\.log is damaged at byte \d+; if the other servers have a leader/,
      )
    }
  })

  test('a last write that a crash cut short is dropped, and everything before it is kept', async () => {
    const journal = await written()
    writeFileSync(journal, readFileSync(journal).subarray(0, -20))
    const store = storeIn('crashed')
    expect(await store.open()).toMatchObject({ lastIndex: 5, commit: 3 })
    expect(await store.read(1, 10_000)).toEqual(entries.slice(0, 5))
    await store.close()
  })

  test.each([
    { lost: 6, refusal: 'it ends at entry 5, but entry 6 was written' },
    { lost: 4, refusal: 'entry 6 of term 3 follows entry 3 of term 1' },
  ])('a log that lost entry $lost is refused', async ({ lost, refusal }) => {
    await written()
    const database = new Level<Buffer, Buffer>(join(home, 'log'), {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
    })
    const keys = await database.keys().all()
    await database.del(keys.find((key) => key.length === 9 && key.at(-1) === lost) as Buffer)
    await database.close()
    expect(await refusalOf(storeIn('log'))).toContain(refusal)
  })

  test('a single wrong bit in older entries or their index is harmless or refused', async () => {
    // Leaves an empty journal, so that no later record can reveal a loss.
    await written({ index: 2, term: 1 })
    const files = readdirSync(join(home, 'crashed')).filter((name) => /ldb|MANIFEST|CURRENT/.test(name))
    expect(files.length).toBeGreaterThan(2)
    for (const name of files) {
      const bytes = readFileSync(join(home, 'crashed', name))
      for (let at = 0; at < bytes.length; at++) {
        cpSync(join(home, 'crashed'), join(home, 'copy'), { recursive: true })
        writeFileSync(join(home, 'copy', name), withWrongBit(bytes, at))
        const copy = storeIn('copy')
        const refusal = await refusalOf(copy)
        if (refusal === 'opened') expect(await copy.read(3, 10_000)).toEqual(entries.slice(2))
        else expect(refusal).toContain('cannot be used')
        await copy.close()
        rmSync(join(home, 'copy'), { recursive: true })
      }
    }
  })
})
