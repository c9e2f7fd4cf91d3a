import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { openArchive } from '../../src/archive/read-archive.ts'
import { writeArchive } from '../../src/archive/write-archive.ts'

const meta = { Version: 1, ID: '1-1-1', Index: 1, Term: 1, Configuration: { Servers: [] } }
const archiveOf = (state: Iterable<Buffer>): Promise<Buffer> =>
  buffer(writeArchive({ meta, state, nowMs: 0 }))

test('an upload that fails before the state is read reports its cause', async () => {
  const archive = await archiveOf([randomBytes(200_000)])
  const broken = Promise.withResolvers<never>()
  async function* upload(): AsyncGenerator<Buffer> {
    yield archive.subarray(0, 2_000)
    await broken.promise
  }
  const { state } = await openArchive(upload())
  broken.reject(new Error('connection reset'))
  await nextTurn()
  await expect(buffer(state)).rejects.toThrow('failed to read or write snapshot data: connection reset')
})

test('a state is read even if it is larger than the limit for padding', async () => {
  const { state } = await openArchive([await archiveOf([Buffer.alloc(2 ** 22)])])
  expect((await buffer(state)).length).toBe(2 ** 22)
})

test('a reader that stops early closes the upload', async () => {
  const archive = await archiveOf([randomBytes(2 ** 21)])
  const closed = Promise.withResolvers<number>()
  function* upload(): Generator<Buffer> {
    let at = 0
    try {
      for (; at < archive.length; at += 16_384) yield archive.subarray(at, at + 16_384)
    } finally {
      closed.resolve(at)
    }
  }
  const { state } = await openArchive(upload())
  const chunks = state[Symbol.asyncIterator]()
  await chunks.next()
  await chunks.return?.()
  expect(await closed.promise).toBeLessThan(archive.length)
})

test('an error while the state is written ends the archive with that error', async () => {
  let passes = 0
  const state = {
    *[Symbol.iterator](): Generator<Buffer> {
      yield Buffer.from('record')
      if (++passes === 2) throw new Error('the state is gone')
    },
  }
  await expect(archiveOf(state)).rejects.toThrow('the state is gone')
})
