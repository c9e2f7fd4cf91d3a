import { expect, test } from 'vitest'
import { inAlternatingSlices } from '../../bench/equal-work.ts'
import { judgePuts, readHeapTraffic } from '../../bench/gc-trace.ts'
import { cellOf } from '../../bench/requests.ts'
import type { Run } from '../../bench/slice.ts'
import { seededRandom } from '../../src/base/random.ts'

const run = (perSecond: number, failed = 0): Run => ({
  requests: 1_000,
  perSecond,
  failed,
  medianMs: 1,
  p99Ms: 2,
  processorUs: 30,
  mainThreadUs: 4,
  residentMb: 100,
})

test('products get the same slices in a changing order; slow ones count, and those of the warm-up do not', async () => {
  const orders = ['', '', '', '']
  const work = { warmUpSlices: 1, slices: 3, random: seededRandom(1) }
  const totals = await inAlternatingSlices(['a', 'b', 'c'], work, async (product, slice) => {
    orders[slice] += product
    return { a: run([1, 1_000, 250, 1_000][slice] as number), b: run(1_000) }[product]
  })
  expect(totals.map((total) => total && [total.requests, total.perSecond])).toEqual([
    [3_000, 500],
    [3_000, 1_000],
    undefined,
  ])
  expect(new Set(orders).size).toBeGreaterThan(1)
})

test('a cell has the range of the ratios of all starts, unless requests of either product have failed', () => {
  const first = [run(3_000)]
  expect([
    cellOf(first, first, true),
    cellOf([run(2_000)], first, false),
    cellOf([run(1_000), run(3_000)], [run(2_000), run(4_500)], false),
    cellOf([run(2_000, 7)], first, false),
    cellOf([run(2_000)], [run(3_000, 7)], false),
    cellOf([], first, false),
  ]).toEqual([
    '3,000/s, p99 2.0 ms, 30 µs (main thread 4.0)',
    '2,000/s, p99 2.0 ms, 30 µs: **1.50**',
    '1,500/s, p99 2.0 ms, 30 µs: **1.50–2.00**',
    '2,000/s, p99 2.0 ms, 30 µs, 7 FAILED',
    '2,000/s, p99 2.0 ms, 30 µs',
    '',
  ])
})

test('a client agent may promote 300 bytes for a put, and an unreadable trace is no pass', () => {
  const traffic = readHeapTraffic(
    'gc=s allocated=8000 promoted=1000 nodes_promoted=7\n{"allocated":500,"promoted":2000}',
  )
  expect(traffic).toEqual({ collections: 2, allocatedBytes: 8_500, promotedBytes: 3_000 })
  expect(judgePuts(traffic, 10)).toBeUndefined()
  expect(judgePuts(traffic, 9)).toContain('promotes 333 bytes')
  expect(judgePuts(readHeapTraffic('Scavenge'), 10)).toContain('no collection')
})
