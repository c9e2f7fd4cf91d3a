import { expect, test } from 'vitest'
import { BoundedMap } from '../../src/base/bounded-map.ts'

test('a full map drops the entry that was set longest ago', () => {
  const map = new BoundedMap<string, number>({ countMax: 2 })
  map.set('a', 1).set('b', 2).set('a', 3).set('c', 4)
  expect([...map]).toEqual([
    ['a', 3],
    ['c', 4],
  ])
})

test('the bytes follow each replacement and removal, and stay within their limit', () => {
  const map = new BoundedMap<string, string>({
    memory: { bytesOf: (_, text) => text.length, bytesMax: () => 5 },
  })
  map.set('a', 'xx').set('b', 'xxx').set('b', 'x')
  expect([map.bytes, [...map.keys()]]).toEqual([3, ['a', 'b']])
  map.set('c', 'xxxx').delete('b')
  expect([map.bytes, [...map.keys()]]).toEqual([4, ['c']])
})

test('entries that a lookup inserts count towards the limits', () => {
  const map = new BoundedMap<string, string>({
    memory: { bytesOf: (_, text) => text.length, bytesMax: () => 5 },
  })
  expect(map.getOrInsert('a', 'xxx')).toBe('xxx')
  expect(map.getOrInsertComputed('a', () => 'other')).toBe('xxx')
  expect(map.getOrInsertComputed('b', (key) => key.repeat(4))).toBe('bbbb')
  expect([map.bytes, [...map.keys()]]).toEqual([4, ['b']])
})

test('a stored undefined is not computed again', () => {
  const map = new BoundedMap<string, string | undefined>({ countMax: 2 }).set('a', undefined)
  expect(map.getOrInsertComputed('a', () => 'other')).toBeUndefined()
})
