import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { RecordTimers } from '../../../src/server/leader/record-timers.ts'
import { OrderedMap } from '../../../src/state/index.ts'

interface Item {
  readonly key: string
  readonly ms: number
}

test.each([1, 2, 3])('the timers agree with a pass over all records, seed %i', (seed) => {
  const { below } = seededRandom(seed)
  const timers = new RecordTimers<Item>({ msOf: ({ ms }) => ms })
  let table = new OrderedMap<Item>()
  let ends = new Map<Item, number>()
  for (let nowMs = 0; nowMs < 300; nowMs++) {
    // The tree grows to three levels and shrinks to nothing, so that shared nodes are split and merged.
    const isGrowing = nowMs % 100 < 40
    const keys = table.keysArray()
    for (let count = below(160); count > 0; count--) {
      const key = String(below(5_000))
      if (isGrowing) table.set(key, { key, ms: below(5) === 0 ? Infinity : below(60) })
      else table.delete(keys.splice(below(keys.length), 1)[0] ?? '')
    }
    // As after a restore, the same records are in a tree that shares no node.
    if (below(30) === 0) {
      const pairs = table.toArray()
      table = new OrderedMap()
      table.setPairs(pairs)
    }
    timers.follow(table.clone(), nowMs)
    ends = new Map(table.valuesArray().map((item) => [item, ends.get(item) ?? nowMs + item.ms]))

    const key = String(below(5_000))
    const item = table.get(key)
    const isAlive = item !== undefined && (ends.get(item) as number) > nowMs
    expect(timers.renew(key, nowMs)).toBe(isAlive ? item : undefined)
    if (isAlive) ends.set(item, nowMs + item.ms)

    const expiring = [...ends].filter(([, endMs]) => endMs < Infinity).toSorted((a, b) => a[1] - b[1])
    const due = expiring.filter(([, endMs]) => endMs <= nowMs).map(([each]) => each.key)
    const dueKeys = (countMax: number): string =>
      timers
        .due(nowMs, countMax)
        .map((each) => each.key)
        .join()
    expect([dueKeys(Infinity), dueKeys(3)]).toEqual([due.join(), due.slice(0, 3).join()])
    expect([timers.size, timers.next]).toEqual([expiring.length, expiring[0]?.[1] ?? Infinity])
  }
})

test('only the records that changed are read', () => {
  const read: number[] = []
  const timers = new RecordTimers<number>({ msOf: (item) => read.push(item) })
  const table = new OrderedMap<number>()
  for (let at = 0; at < 1_000; at++) table.set(String(at), at)
  timers.follow(table.clone(), 0)
  read.length = 0
  table.set('new', -1)
  table.delete('5')
  timers.follow(table.clone(), 1)
  expect([read, timers.size]).toEqual([[-1], 1_000])
})
