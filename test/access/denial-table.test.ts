import { expect, test } from 'vitest'
import { DenialTable, retentionMs, type DenialRow } from '../../src/access/denial-table.ts'

const row = (accessorId: string, name: string, host = 'web-1'): DenialRow => ({
  accessorId,
  result: 'refused',
  right: { resource: 'key', access: 'read', name },
  count: 1,
  ageMs: 0,
  hosts: [host],
})
const namesOf = (table: DenialTable, accessorId: string) =>
  table.rows().flatMap((each) => (each.accessorId === accessorId ? [each.right?.name] : []))

test('a token that asks for 100,000 names evicts only its own rows, the oldest first', () => {
  const table = new DenialTable(200, () => 0)
  table.add(row('shop', 'flags/beta'))
  for (let at = 0; at < 100_000; at++) {
    table.add(row('scanner', `key-${at}`))
    if (at % 10 === 0) table.add(row('scanner', 'often'))
  }
  expect(namesOf(table, 'shop')).toEqual(['flags/beta'])
  expect(namesOf(table, 'scanner')).toHaveLength(50)
  expect(namesOf(table, 'scanner')).toEqual(expect.arrayContaining(['often', 'key-99999']))
  expect(table.dropped).toBe(100_001 - 50)
})

test('a full table drops the row that was seen longest ago', () => {
  const table = new DenialTable(3, () => 0)
  for (const token of ['a', 'b', 'c', 'a', 'd']) table.add(row(token, 'x'))
  expect([table.rows().map(({ accessorId }) => accessorId), table.dropped]).toEqual([['c', 'a', 'd'], 1])
})

test('a repeated denial is one row, with its last five hosts', () => {
  let nowMs = 0
  const table = new DenialTable(3, () => nowMs)
  for (const host of 'abcdefb') table.add(row('shop', 'x', host))
  nowMs = 4_000
  table.add({ ...row('shop', 'x', 'e'), count: 10, ageMs: 9_000 })
  expect(table.rows()).toMatchObject([{ count: 17, ageMs: 4_000, hosts: ['b', 'f', 'e', 'd', 'c'] }])
})

test('a row ends a day after its last denial, and does not count as dropped', () => {
  let nowMs = 0
  const table = new DenialTable(2, () => nowMs)
  for (const name of ['old', 'again']) table.add(row('shop', name))
  nowMs = retentionMs
  for (const name of ['again', 'new']) table.add(row('shop', name))
  expect([table.rows(), table.dropped]).toMatchObject([[{ count: 1 }, { count: 1 }], 0])
  nowMs += retentionMs
  expect(table.rows()).toEqual([])
})
