import { expect, test } from 'vitest'
import { ReaderTable, rememberedMs, type Read } from '../../../src/features/consumers/reader-table.ts'

const read = (name: string, address = '10.0.0.1'): Read => ({
  kind: 'service',
  name,
  via: 'dns',
  address,
  secret: '',
})
const namesIn = (table: ReaderTable, nowMs: number): string[] => table.recent(nowMs).map(({ name }) => name)

test('a flood of names and addresses displaces no earlier reader, and the table says that it lost some', () => {
  const table = new ReaderTable(100, () => {})
  table.note(read('steady'), 0)
  table.note(read('steady'), 20_000)
  table.note(read('once'), 20_000)
  expect(table.hasLost(20_000)).toBe(false)
  for (let at = 0; at < 10_000; at++) {
    const flood = at % 2 === 0 ? read(`name-${at}`) : read('steady', `address-${at}`)
    table.note(flood, 30_000 + at)
    table.note(flood, 30_000 + at)
  }
  expect(table.find(read('steady'))).toMatchObject({ lastMs: 20_000 })
  expect(table.find(read('once'))).toBeDefined()
  expect(table.find(read('name-5000'))).toBeUndefined()
  expect(table.recent(40_000)).toHaveLength(100)
  expect(table.hasLost(40_000)).toBe(true)
})

test('a steady reader takes the place of what a flood left behind', () => {
  const table = new ReaderTable(100, () => {})
  for (let at = 0; at < 1_000; at++) table.note(read(`early-${at}`), 0)
  table.note(read('steady'), 1_000)
  table.note(read('steady'), 20_000)
  for (let at = 0; at < 1_000; at++) table.note(read(`late-${at}`), 30_000)
  expect(namesIn(table, 30_000)).toContain('steady')
})

test('readers are forgotten after a day, and replacing them loses nothing', () => {
  const table = new ReaderTable(8, () => {})
  for (let at = 0; at < 8; at++) table.note(read(`old-${at}`), 0)
  expect(namesIn(table, rememberedMs)).toEqual([])
  for (let at = 0; at < 8; at++) table.note(read(`new-${at}`), rememberedMs)
  expect(namesIn(table, rememberedMs)).toHaveLength(8)
  expect(table.hasLost(rememberedMs)).toBe(false)
})
