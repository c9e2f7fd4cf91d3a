import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { Receipts } from '../../../src/server/receipts/receipts.ts'
import {
  authorOf,
  decodeCommand,
  encodeCommand,
  stampOf,
  timeOf,
  withAuthor,
} from '../../../src/state/index.ts'

const keyOf = (number: number) => hash('md5', String(number), 'binary')

test.each([2, 3, 8, 33])('a ring of %i has exactly the receipts above its floor', (capacity) => {
  const receipts = new Receipts(capacity)
  const numbers = Array.from({ length: 150 }, (_, at) => at + 1)
  for (const newest of numbers) {
    receipts.add({ key: keyOf(newest), recordId: '' }, 2 * newest, { done: newest % 3 === 0 })
    expect(receipts.floor).toBe(2 * Math.max(0, newest - capacity))
    expect(numbers.flatMap((number) => receipts.find(keyOf(number)) ?? [])).toEqual(
      numbers
        .slice(receipts.floor / 2, newest)
        .map((number) => ({ position: 2 * number, result: { done: number % 3 === 0 }, recordId: '' })),
    )
  }
})

test('the oldest details make room for new ones, and their receipts stay', () => {
  const receipts = new Receipts(100)
  for (let number = 1; number <= 100; number++)
    receipts.add({ key: keyOf(number), recordId: `r${number}` }, number, { done: true })
  expect(receipts.find(keyOf(1))).toEqual({ position: 1 })
  expect(receipts.find(keyOf(100))).toMatchObject({ recordId: 'r100' })
})

test('the layout of a stamped log entry never changes', () => {
  const command = { type: 'reap-tombstones', upTo: 1, atMost: 1 } as const
  const stamp = { key: '\u00ff'.repeat(16), recordId: 'id' }
  const entry = withAuthor(encodeCommand(command, 7, undefined, stamp), 'a')
  expect(entry.toString('hex', 0, 30)).toBe(`0b000000075d0001615e${'ff'.repeat(16)}02696405`)
  expect([timeOf(entry), authorOf(entry), stampOf(entry), decodeCommand(entry)]).toEqual([
    7,
    'a',
    stamp,
    command,
  ])
})

test('a receipt does not keep the tree of a transaction in memory', () => {
  const receipts = new Receipts(100)
  receipts.add({ key: keyOf(1), recordId: '' }, 1, { done: true, outcome: { rows: [{ tree: {} } as never] } })
  expect(receipts.find(keyOf(1))).toEqual({ position: 1 })
})

test.each([5, 8])('in a ring of %i, the midpoint has the newer half of the receipts above it', (capacity) => {
  const receipts = new Receipts(capacity)
  for (let number = 1; number <= 20; number++) {
    receipts.add({ key: keyOf(number), recordId: '' }, number, { done: true })
    expect(receipts.midpoint).toBe(Math.max(0, number - Math.floor(capacity / 2)))
  }
})

test('neither a new receipt nor an older snapshot lowers the floor', () => {
  const receipts = new Receipts(8)
  receipts.skipTo(50)
  receipts.add({ key: keyOf(1), recordId: '' }, 51, { done: true })
  receipts.skipTo(40)
  expect([receipts.floor, receipts.midpoint]).toEqual([50, 50])
})

test('every byte of a key counts', () => {
  const [receipts, key] = [new Receipts(2), 'a'.repeat(16)]
  receipts.add({ key, recordId: '' }, 1, { done: true })
  for (let at = 0; at < key.length; at++)
    expect(receipts.find(`${key.slice(0, at)}b${key.slice(at + 1)}`)).toBeUndefined()
})

test('neither plain results nor long refusals take the room of other details', () => {
  const receipts = new Receipts(100)
  receipts.add({ key: keyOf(1), recordId: '' }, 1, { refused: 'no' })
  receipts.add({ key: keyOf(2), recordId: '' }, 2, { refused: 'no'.repeat(500) })
  for (let number = 3; number <= 100; number++)
    receipts.add({ key: keyOf(number), recordId: '' }, number, { done: true })
  expect(receipts.find(keyOf(1))).toMatchObject({ result: { refused: 'no' } })
  expect(receipts.find(keyOf(2))).toEqual({ position: 2 })
})

test('a lookup in a full ring compares only a few keys', () => {
  const receipts = new Receipts(4_096)
  for (let number = 1; number <= 4_096; number++)
    receipts.add({ key: keyOf(number), recordId: '' }, number, { done: true })
  let reads = 0
  const charCodeAt = (at: number): number => {
    reads += 1
    return keyOf(0).charCodeAt(at)
  }
  expect(receipts.find({ charCodeAt } as string)).toBeUndefined()
  expect(reads).toBeLessThan(20)
})
