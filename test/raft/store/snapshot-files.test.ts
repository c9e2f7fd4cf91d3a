import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Chunks, SnapshotMeta } from '../../../src/raft/ports.ts'
import { encodeMeta } from '../../../src/raft/snapshot-meta.ts'
import { FileSnapshotStore, reservedForLog } from '../../../src/raft/store/snapshot-files.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { serversOf } from './log-entries.ts'

let folder: string
let lines: string[]
const note = (sentence: string) => void lines.push(sentence)
const log = { ...silentLogger, info: note, error: note }
const storeHere = () => new FileSnapshotStore(folder, log)

beforeEach(() => {
  folder = memoryFolder('raft-snapshots-')
  lines = []
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

function metaAt(index: number): SnapshotMeta {
  return { index, term: 3, configuration: serversOf('a', 'b'), configurationIndex: 2 }
}

async function* chunksOf(...texts: string[]): Chunks {
  for (const text of texts) yield Buffer.from(text)
}

async function textOf(chunks: Chunks): Promise<string> {
  const parts: Buffer[] = []
  for await (const chunk of chunks) parts.push(chunk)
  return Buffer.concat(parts).toString()
}

test('a new store has none', async () => {
  expect(await storeHere().newest()).toBeUndefined()
})

test('a snapshot survives a restart, with its metadata', async () => {
  const written = await storeHere().write(metaAt(70), chunksOf('one', '', 'two'))
  expect(written).toEqual({ ...metaAt(70), size: 6 })
  const store = storeHere()
  expect(await store.newest()).toEqual(written)
  expect(await textOf(store.read(written))).toBe('onetwo')
})

test('the two newest are kept, whatever the length of their indexes', async () => {
  const store = storeHere()
  for (const index of [8, 9, 10, 11]) await store.write(metaAt(index), chunksOf(`${index}`))
  expect(readdirSync(folder)).toHaveLength(2)
  expect(await store.newest()).toMatchObject({ index: 11 })
  expect(await textOf(store.read(metaAt(10)))).toBe('10')
})

test('a local snapshot and one from the leader may complete at the same time', async () => {
  const store = storeHere()
  for (let index = 1; index < 100; index += 4) {
    const writes = [0, 1, 2, 3].map((more) => store.write(metaAt(index + more), chunksOf('state')))
    await Promise.all(writes)
  }
  expect(readdirSync(folder)).toHaveLength(2)
})

test('a snapshot being read stays readable, however many are written meanwhile', async () => {
  const store = storeHere()
  await store.write(metaAt(1), chunksOf('a', 'b', 'c'))
  const reader = store.read(metaAt(1))[Symbol.asyncIterator]()
  await reader.next()
  for (const index of [2, 3, 4]) await store.write(metaAt(index), chunksOf('x'))
  expect(`${(await reader.next()).value}${(await reader.next()).value}`).toBe('bc')
  expect((await reader.next()).done).toBe(true)
})

test('incomplete content leaves no files', async () => {
  const store = storeHere()
  await store.write(metaAt(1), chunksOf('good'))
  async function* broken(): Chunks {
    yield Buffer.from('half')
    throw new Error('the sender disconnected')
  }
  await expect(store.write(metaAt(2), broken())).rejects.toThrow('the sender disconnected')
  expect(readdirSync(folder)).toHaveLength(1)
  expect(await store.newest()).toMatchObject({ index: 1 })
})

test('an incomplete snapshot left by a crash is removed and logged', async () => {
  await storeHere().write(metaAt(1), chunksOf('good'))
  writeFileSync(join(folder, '7.partial'), 'half')
  expect(await storeHere().newest()).toMatchObject({ index: 1 })
  expect(readdirSync(folder)).toHaveLength(1)
  expect(lines).toEqual(['removed an incomplete snapshot'])
})

test('a single wrong or missing byte is detected, and the previous snapshot is used', async () => {
  const store = storeHere()
  await store.write(metaAt(1), chunksOf('older'))
  await store.write(metaAt(2), chunksOf('some', 'content'))
  const path = join(folder, readdirSync(folder).toSorted().at(-1) as string)
  const bytes = readFileSync(path)
  for (let at = 0; at < bytes.length; at++) {
    const wrong = Buffer.from(bytes)
    wrong.writeUInt8(wrong.readUInt8(at) ^ (1 << (at % 8)), at)
    for (const content of [wrong, bytes.subarray(0, at)]) {
      writeFileSync(path, content)
      expect(await storeHere().newest()).toMatchObject({ index: 1 })
    }
  }
  expect(new Set(lines)).toEqual(new Set(['moved a damaged snapshot aside; check the disk']))
  expect(readdirSync(folder)).toHaveLength(2)
})

test('a snapshot of a later version is kept, and the error says what to do', async () => {
  const { size: _, ...meta } = await storeHere().write(metaAt(2), chunksOf('content'))
  const file = join(folder, readdirSync(folder)[0] as string)
  // Later versions use the same frames: a checksum (CRC32), a length and the data.
  const first = Buffer.concat([Buffer.from('proconsul snapshot 2\n'), encodeMeta(meta)])
  const head = Buffer.alloc(8)
  head.writeUInt32BE(first.length, 4)
  head.writeUInt32BE(crc32(first, crc32(head.subarray(4))))
  const newer = Buffer.concat([head, first])
  writeFileSync(file, newer)
  await expect(storeHere().newest()).rejects.toThrow(`the snapshot ${file} was written by a newer version`)
  expect(readFileSync(file).equals(newer)).toBe(true)
})

test('later damage is detected by the next reader, and then the file is moved aside', async () => {
  const store = storeHere()
  const stored = await store.write(metaAt(2), chunksOf('content'))
  const path = join(folder, readdirSync(folder)[0] as string)
  writeFileSync(path, readFileSync(path).subarray(0, -1))
  await expect(textOf(store.read(stored))).rejects.toThrow(/damaged or truncated near byte \d+/)
  expect(await store.newest()).toBeUndefined()
})

const MiB = 1_048_576
test.each([
  ['a disk of 1 GiB with enough space', { bsize: 4_096, blocks: 1_024 * 256, bavail: 65 * 256 }, undefined],
  ['the same disk with less space', { bsize: 4_096, blocks: 1_024 * 256, bavail: 63 * 256 }, 64 * MiB],
  ['a volume of 40 MiB', { bsize: 4_096, blocks: 40 * 256, bavail: 11 * 256 }, undefined],
  ['the same volume, nearly full', { bsize: 4_096, blocks: 40 * 256, bavail: 9 * 256 }, 10 * MiB],
  [
    'large blocks with small fragments',
    { bsize: MiB, frsize: 4_096, blocks: 262_144, bavail: 63 * 256 },
    64 * MiB,
  ],
])('space is reserved for the log on %s', (_, space, expected) => {
  expect(reservedForLog(space)).toBe(expected)
})
