import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Log } from '../../../src/raft/core/log.ts'
import { entry, logOf } from './a-core.ts'
import type { Entry } from '../../../src/raft/core/types.ts'

function emptyLog(): Log {
  return new Log({ beforeIndex: 0, beforeTerm: 0, tail: [], commit: 0 })
}

test('after any order of writes, truncations and trims, the disk has the same log', async () => {
  const acts = fc.constantFrom('append', 'append', 'truncate', 'commit', 'take', 'written', 'trim')
  await fc.assert(
    fc.property(fc.array(fc.tuple(acts, fc.nat(5)), { maxLength: 60 }), (steps) => {
      const log = emptyLog()
      const model: Entry[] = []
      const disk: Entry[] = []
      let term = 1
      let inFlight: ReturnType<Log['takeBatch']>
      const write = (): void => {
        if (inFlight === undefined) return
        if (inFlight.truncateFrom !== undefined) disk.length = inFlight.truncateFrom - 1
        disk.push(...inFlight.entries)
        log.written()
        inFlight = undefined
      }
      for (const [act, amount] of steps) {
        if (act === 'append') {
          const next = entry(model.length + 1, term)
          model.push(next)
          log.append(next)
        } else if (act === 'truncate' && log.lastIndex - amount > log.commit) {
          model.length -= amount + 1
          log.truncate(model.length + 1)
          term += 1
        } else if (act === 'commit') log.commitTo(Math.min(log.lastIndex, log.commit + amount))
        else if (act === 'take') inFlight ??= log.takeBatch()
        else if (act === 'written') write()
        else if (act === 'trim') log.trim(amount, 1_000_000)
        expect(log.lastIndex).toBe(model.length)
        expect(disk.slice(0, log.durable)).toEqual(model.slice(0, log.durable))
      }
      write()
      inFlight = log.takeBatch()
      write()
      expect(disk).toEqual(model)
      expect(log.durable).toBe(model.length)
      const inMemory = { bytesMax: Infinity, entriesMax: Infinity, upTo: log.lastIndex }
      expect(log.slice(log.beforeIndex + 1, inMemory)).toEqual(model.slice(log.beforeIndex))
    }),
    { seed: 1, numRuns: 1_000 },
  )
})

test('short entries do not keep the memory of other buffers alive', () => {
  const log = emptyLog()
  for (const { index, term, type } of logOf(...Array<number>(1_000).fill(1))) {
    const block = Buffer.alloc(65_536)
    const data = block.subarray(0, 100).fill(index)
    log.append({ index, term, type, data })
  }
  const entries = log.slice(1, { bytesMax: Infinity, entriesMax: Infinity, upTo: 1_000 }) ?? []
  expect(entries.map(({ data }) => data[99])).toEqual(entries.map(({ index }) => index % 256))
  const blocks = new Set(entries.map(({ data }) => data.buffer))
  expect([...blocks].reduce((sum, { byteLength }) => sum + byteLength, 0)).toBe(2 * 65_536)
})

test('uncommitted bytes are those of the entries after the commit index', () => {
  const log = emptyLog()
  for (const each of logOf(1, 1, 1, 1)) log.append(each)
  const { uncommittedBytes } = log
  log.commitTo(1)
  log.truncate(4)
  expect(log.uncommittedBytes).toBe(uncommittedBytes / 2)
  log.commitTo(3)
  expect(log.uncommittedBytes).toBe(0)
})

test('a slice respects its limits but is never empty', () => {
  const log = emptyLog()
  for (const each of logOf(1, 1, 1, 1)) log.append(each)
  const count = (limits: Partial<Parameters<Log['slice']>[1]>): number | undefined =>
    log.slice(2, { bytesMax: 1_000, entriesMax: 100, upTo: 4, ...limits })?.length
  expect(count({})).toBe(3)
  expect(count({ entriesMax: 2 })).toBe(2)
  expect(count({ upTo: 2 })).toBe(1)
  expect(count({ bytesMax: 1 })).toBe(1)
  expect(log.slice(5, { bytesMax: 1, entriesMax: 1, upTo: 4 })).toEqual([])
})

test('only entries that are committed and durable leave memory', () => {
  const log = emptyLog()
  for (const each of logOf(1, 1, 1, 1, 1, 1)) log.append(each)
  log.commitTo(6)
  log.trim(2, 1_000_000)
  expect(log.beforeIndex).toBe(0)
  log.takeBatch()
  log.written()
  log.trim(2, 1_000_000)
  expect(log.beforeIndex).toBeGreaterThanOrEqual(4)
  expect([log.term(0), log.term(1), log.term(log.beforeIndex)]).toEqual([0, undefined, 1])
})

test.each([
  ['a gap', (log: Log) => log.append(entry(5, 2)), 'entries are contiguous'],
  ['a decreasing term', (log: Log) => log.append(entry(3, 1)), 'entries are contiguous'],
  ['removing committed entries', (log: Log) => log.truncate(1), 'committed entries are never removed'],
  ['committing missing entries', (log: Log) => log.commitTo(3), 'only entries in the log can be committed'],
  ['moving the commit index back', (log: Log) => log.commitTo(0), 'the commit index never decreases'],
])('the log stops the process at %s', (_what, act, rule) => {
  const log = emptyLog()
  for (const each of logOf(1, 2)) log.append(each)
  log.commitTo(1)
  expect(() => act(log)).toThrow(rule)
})
