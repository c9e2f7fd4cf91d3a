/** Many different large answers at once. */
import { Readable, Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { pump, type Exchange } from '../../src/api/http/exchange.ts'
import { MiB } from '../../src/formats/bytes.ts'
import { memory, type Release } from '../../src/system/memory.ts'
import { holdAnswer } from '../../src/system/unread-answers.ts'
import { encodeRows } from '../../src/consul-json/encode.ts'
import { exhaustMemory } from '../support/memory-account.ts'

test('without memory, lists are encoded one after the other, and short ones do not wait', async () => {
  exhaustMemory('lists')
  const [row, rows] = [`"${'x'.repeat(4_093)}"`, Array.from({ length: 2_048 }, () => 0)]
  let [held, most] = [0, 0]
  const rowText = (): string => {
    most = Math.max(most, (held += row.length + 1))
    return row
  }
  const encode = async (): Promise<number> => {
    const { length } = (await encodeRows(rows, rowText)) as Buffer
    held -= length - 1
    return length
  }
  const lengths = Promise.all(Array.from({ length: 5 }, encode))
  expect(encodeRows([1, 2], String)).toEqual(Buffer.from('[1,2]'))
  expect(new Set(await lengths)).toEqual(new Set([8 * MiB + 1]))
  expect(most).toBeLessThan(9 * MiB)
})

test('a body counts once, however many read it, and further readers of it are never refused', () => {
  const [body, before] = [Buffer.alloc(MiB), memory.heldBy('answers')]
  const first = holdAnswer('a', body) as Release
  const relieve = exhaustMemory('answers')
  const second = holdAnswer('a', body) as Release
  expect(holdAnswer('a', Buffer.alloc(MiB))).toMatchObject({ status: 429 })
  relieve()
  first()
  first()
  expect(memory.heldBy('answers')).toBe(before + MiB)
  second()
  expect(memory.heldBy('answers')).toBe(before)
})

test('slow clients do not lock out one that holds nothing', () => {
  const body = Buffer.alloc(MiB)
  const releases = [holdAnswer('slow', body) as Release]
  releases.push(memory.reserve('answers', Math.floor(0.8 * memory.totalBytes), true) as Release)
  const [ofSlow, ofOther] = [holdAnswer('slow', Buffer.alloc(MiB)), holdAnswer('other', Buffer.alloc(MiB))]
  for (const release of [...releases, ofOther as Release]) release()
  expect(ofSlow).toMatchObject({ status: 429 })
})

test('a piece of a stream counts while it waits, and gets little time if there is no memory', async () => {
  const stall = async (): Promise<readonly number[]> => {
    const before = memory.heldBy('answers')
    const seen = Promise.withResolvers<readonly number[]>()
    const setTimeout = (ms: number): void => seen.resolve([ms, memory.heldBy('answers') - before])
    const sink = Object.assign(new Writable({ write: () => {} }), { setTimeout })
    const pumped = pump({} as Exchange, sink, Readable.from([Buffer.alloc(MiB)]), 60_000)
    const during = await seen.promise
    sink.destroy()
    await pumped
    return [...during, memory.heldBy('answers') - before]
  }
  expect(await stall()).toEqual([60_000, 2 * MiB, 0])
  exhaustMemory('answers')
  expect(await stall()).toEqual([2_000, 2 * MiB, 0])
})
